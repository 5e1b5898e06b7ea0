/**
 * A simulated process of an application. It can be killed, stalled, and cut off from its group.
 *
 * @module
 */
import { type Duration, Effect, Latch, Layer, Random, type Scope, Stream } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import { ReplicatedClient, Unavailable } from "../../../replicated/mod.ts"
import { oneOf } from "../../campaign/chance.ts"
import type { Stage } from "../../campaign/Subject.ts"
import { Cluster } from "../../simulation/mod.ts"
import { type Fault, faults } from "./situations.ts"

export interface Process<R> {
  /** Runs an effect in the process. Fails if the process dies first. */
  readonly run: <A, E>(effect: Effect.Effect<A, E, R>) => Effect.Effect<A, E | Cluster.NodeDown>
  /** Like `kill -9`: the finalizers of the process no longer reach the group. */
  readonly kill: Effect.Effect<void>
  readonly stall: (duration: Duration.Input) => Effect.Effect<void>
  /** Holds back all calls and answers. */
  readonly cutOff: (duration: Duration.Input) => Effect.Effect<void>
}

const name = NodeId.make("application")

/** Starts a process that builds a layer. It stops in good order when the scope closes. */
export const spawn: <R>(
  layer: Layer.Layer<R, never, ReplicatedClient>,
) => Effect.Effect<Process<R>, never, ReplicatedClient | Scope.Scope> = Effect.fnUntraced(function* (layer) {
  const client = yield* ReplicatedClient
  const link = yield* Latch.make(true)
  let isDead = false
  // Yielding hands the fiber to the scheduler of the process, which holds it during a stall.
  const pass = Effect.andThen(
    link.whenOpen(Effect.yieldNow),
    Effect.suspend(() => isDead ? new Unavailable({ problem: "the process is dead" }) : Effect.void),
  )
  const across = <A, E>(call: Effect.Effect<A, E>) =>
    Effect.flatten(Effect.tap(Effect.andThen(pass, Effect.exit(call)), pass))
  const linked = Layer.succeed(ReplicatedClient, {
    ...client,
    call: (procedure) => across(client.call(procedure)),
    query: (...asked) => across(client.query(...asked)),
    watch: (...asked) => Stream.tap(client.watch(...asked), () => pass),
  })
  const machine = yield* Effect.orDie(Cluster.make({ nodes: [name], layer: () => Layer.provide(layer, linked) }))
  const scope = yield* Effect.scope
  return {
    run: machine.on(name),
    kill: Effect.suspend(() => {
      isDead = true
      return Effect.asVoid(Effect.forkIn(machine.crash(name), scope, { startImmediately: true }))
    }),
    stall: (duration) =>
      Effect.acquireUseRelease(Effect.sync(machine.hardware(name).pause), () => Effect.sleep(duration), Effect.sync),
    cutOff: (duration) => Effect.acquireUseRelease(link.close, () => Effect.sleep(duration), () => link.open),
  }
})

/** Lets a process live for up to a lease, and then injects a fault for up to two. `onFault` hears of that first. */
export const injectFault = Effect.fnUntraced(
  function* <R>(process: Process<R>, leaseMs: number, onFault: (fault: Fault) => void) {
    yield* Effect.sleep(yield* Random.nextBetween(0, leaseMs))
    const fault = yield* oneOf(...faults)
    onFault(fault)
    if (fault === "a runner that was killed") return yield* process.kill
    const durationMs = yield* Random.nextBetween(0, 2 * leaseMs)
    yield* fault === "a runner that stalled" ? process.stall(durationMs) : process.cutOff(durationMs)
    yield* Effect.sleep(leaseMs / 3)
  },
)

/** Notes facts that all processes must see alike, such as a result. Reports a violation if one was different before. */
export const factsOf = ({ violated }: Stage): (fact: string, value: string) => void => {
  const known = new Map<string, string>()
  return (fact, value) => {
    const first = known.get(fact) ?? value
    known.set(fact, first)
    if (first !== value) violated(`${fact} was ${first}, and is now ${value}`)
  }
}
