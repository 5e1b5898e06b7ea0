/**
 * A script on one day: its workload, and all that judges it.
 *
 * @module
 */
import { Clock, Effect, Random } from "effect"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type { StateMachine } from "../../../replicated/machine/StateMachine.ts"
import type { Stage, Trial } from "../Subject.ts"
import { Audit } from "./audit/Audit.ts"
import { Calls } from "./audit/Calls.ts"
import { Journal, writingTo } from "./audit/Journal.ts"
import { drawInputs, RandomCaller, type Variety } from "./RandomCaller.ts"
import { randomCalls } from "./randomCalls.ts"
import type { Script } from "./Script.ts"
import type { Workload } from "./Workload.ts"

/** A script on one day. */
export interface Play extends Pick<Workload, "act" | "look"> {
  /** The state machine for the nodes. */
  readonly machine: typeof StateMachine
  /** Records the calls of a client under this name. */
  readonly recording: (own: ReplicatedClientService, client: string) => ReplicatedClientService
  readonly judges: Pick<Trial, "judged" | "told" | "verdict">
}

/** Clients have few payloads, so that their calls meet on the same objects. The calls without a cluster are many more. */
const [ofClients, ofMachine] = [{ count: 6, size: 2 }, { count: 24, size: 4 }]

/** A caller has random numbers of its own, so that the faults of the day do not change them. */
const drawCaller = Effect.fnUntraced(function* ({ called }: Script, variety: Variety) {
  const inputs = yield* Effect.forEach(called, (service) => drawInputs(service, variety))
  return new RandomCaller(inputs.flat(), yield* Random.withSeed(Effect.service(Random.Random), yield* Random.nextInt))
})

const workloadOf = (script: Script, stage: Stage): Effect.Effect<readonly [Workload, RandomCaller | undefined]> =>
  script.workload === undefined
    ? Effect.zipWith(
      drawCaller(script, ofClients),
      drawCaller(script, ofMachine),
      (clients, alone) => [randomCalls(clients), alone],
    )
    : Effect.succeed([script.workload(stage), undefined])

/** Begins a day. */
export const begin: (script: Script, stage: Stage) => Effect.Effect<Play> = Effect.fnUntraced(
  function* (script, stage) {
    const [{ act, look, told, verdict }, caller] = yield* workloadOf(script, stage)
    // The journal knows the services only once a node has started.
    let made: Audit | undefined
    const makeAudit = (): Audit => new Audit({ script, journal, calls, caller }, stage)
    const audit = () => made ??= makeAudit()
    // A defect may end the day, so its audit cannot wait.
    const explain = (where: string): boolean => {
      if (made !== undefined || journal.position === 0) return false
      const early = makeAudit()
      early.replayLog()
      if (early.hasFailed) made = early
      return early.hasExplained(where)
    }
    const journal = new Journal(stage, yield* Clock.Clock, explain)
    const calls = new Calls(journal)
    return {
      act,
      look,
      machine: writingTo(journal),
      recording: (own, client) => calls.recording(own, client),
      judges: {
        verdict: Effect.sync(() => {
          audit().run()
          return verdict()
        }),
        judged: () => ({
          ...script.workload && { "the workload's own checks": 1 },
          ...audit().judged,
          ...Object.fromEntries(script.omitted.map((what) => [what, 0])),
        }),
        told: told ?? (() => audit().told),
      },
    }
  },
)
