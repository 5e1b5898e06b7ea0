/**
 * Runs a scenario on partitions that split while faults strike, beside the canaries of the simulated days.
 *
 * @module
 */
import { Array as Arr, Context, Effect, Layer, Random, Record } from "effect"
import { ReplicatedClient } from "../../replicated/mod.ts"
import { Canaries, CanaryServer, ofCanaries } from "../campaign/partitions/canaries.ts"
import { splitAll } from "../campaign/partitions/splits.ts"
import { Dice } from "../faults/Dice.ts"
import * as Load from "./Load.ts"

/** `withinMs` is the time in which the splits begin. */
export const onPartitions = (scenario: Load.Scenario, count: number, withinMs: number): Load.Scenario => {
  const clusters = Arr.makeBy(count, (number) => number === 0 ? Load.onlyCluster : `partition-${number}`)
  const start: Load.Start = Effect.fnUntraced(function* (options) {
    const [{ connect, limits, urlsOf }, violations] = [options, new Set<string>()]
    const violated = (what: string) => void violations.add(what)
    const [load, canaries] = [yield* scenario.start(options), new Canaries(new Dice(yield* Random.Random), violated)]
    const connected = yield* Effect.forEach(clusters, (name) => Layer.build(connect(urlsOf(name).all, "10 seconds")))
    const [clients, atFirst] = [connected.map(Context.get(ReplicatedClient)), Effect.provideContext(connected[0])]
    const splitting = yield* Effect.forkScoped(splitAll(clients, canaries, withinMs))
    yield* Effect.forkScoped(atFirst(canaries.follow))
    const act = Effect.map(Effect.exit(canaries.act), (exit) => Load.outcomeOf(exit, violated))
    const workers = yield* Load.startWorkers({ ...options, clients: 3 }, urlsOf(Load.onlyCluster).all, [], () => act)
    return {
      counts: () => Record.map(load.counts(), (count, outcome) => count + workers.counts()[outcome]),
      progress: () => [...load.progress(), ...workers.progress()],
      stop: Effect.all([load.stop, workers.stop], { concurrency: 2, discard: true }),
      seen: () => ({ load: load.seen(), canaries: canaries.all }),
      judge: Effect.gen(function* () {
        const lacking = Effect.suspend(() =>
          splitting.pollUnsafe() === undefined ? Effect.succeed(["a split has not ended"]) : atFirst(canaries.lacking)
        )
        const left = yield* Load.waitUntil(lacking, limits)
        return Load.combineVerdicts([
          yield* load.judge,
          Load.holdsUnless([...violations, ...left], "every split has ended", ofCanaries),
          Load.undecided("owners, rows and messages of your actors, and faults between partitions: simulate has those"),
        ])
      }),
    }
  })
  return { command: ["chaos-service", CanaryServer.name], ...scenario, clusters, start }
}
