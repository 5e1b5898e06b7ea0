/** Processes around one replica, in virtual time. Each has a line to the replica that a test can disturb. */
import { it } from "@effect/vitest"
import { Effect, Exit, Latch, Layer, Option, Schema, Scope, Stream } from "effect"
import { ProcessGroup, ReplicatedClient } from "../../../src/mod.ts"
import type { ReplicatedClientService } from "../../../src/replicated/client/ReplicatedClientService.ts"
import { Simulation } from "../../../src/testing/simulation/mod.ts"
import * as LocalReplica from "../LocalReplica.ts"

/** Declares a test, which fails if it waits for ever. */
export const test = (name: string, body: () => Effect.gen.Return<void, unknown, ReplicatedClient | Scope.Scope>) =>
  it.effect(name, () =>
    Effect.gen(function* () {
      const program = LocalReplica.run([ProcessGroup.service], () => Effect.scoped(Effect.gen(body)))
      const { exit } = yield* Simulation.runExit(program, { seed: 1, duration: 60_000 })
      yield* Effect.fromOption(yield* exit, () => new Error("the test hangs"))
    }))

export type Tamper = (client: ReplicatedClientService) => Partial<ReplicatedClientService>

/** Starts a process whose lease lasts two seconds. */
export const start = Effect.fnUntraced(function* (tamper: Tamper = () => ({})) {
  const real = yield* ReplicatedClient
  const own = { ...real, ...tamper(real) }
  const [speaks, hears] = [yield* Latch.make(true), yield* Latch.make(true)]
  const client: ReplicatedClientService = {
    ...own,
    call: (procedure) => speaks.whenOpen(own.call(procedure)),
    watch: (...asked) => Stream.tap(own.watch(...asked), () => hears.await),
  }
  const layer = Layer.provide(ProcessGroup.layer({ timeToLive: "2 seconds" }), Layer.succeed(ReplicatedClient, client))
  const context = yield* Layer.build(layer)
  const scope = yield* Scope.fork(yield* Effect.scope)
  return {
    run: <A, E>(effect: Effect.Effect<A, E, ProcessGroup.Process | Scope.Scope>) =>
      Scope.provide(Effect.provideContext(effect, context), scope),
    /** Its members leave. */
    leave: Scope.close(scope, Exit.void),
    /** Whether its calls get through, and whether its watch does. */
    speaks,
    hears,
    crash: Effect.andThen(speaks.close, hears.close),
  }
})

/** Starts a process, and joins a group. */
export const member = <A, E>(join: Effect.Effect<A, E, ProcessGroup.Process | Scope.Scope>, tamper?: Tamper) =>
  Effect.flatMap(start(tamper), (process) => Effect.map(process.run(join), (joined) => ({ ...process, ...joined })))

/** An event in words, such as `[a b]` or `a: hello`. */
export const show = (event: ProcessGroup.Event<unknown>): string =>
  event._tag === "View"
    ? `[${event.members.map(({ name }) => name).join(" ")}]`
    : `${event.from.name}: ${event.message}`

/** The next events of a member. */
export const next = <E>({ events }: { events: Stream.Stream<ProcessGroup.Event<unknown>, E> }, count: number) =>
  Stream.runCollect(Stream.map(Stream.take(events, count), show))

export const Chat = ProcessGroup.make("chat", { message: Schema.String })

/** Its state is all its messages in a row. */
export const Text = ProcessGroup.make("text", {
  message: Schema.String,
  state: { schema: Schema.String, initial: "", apply: (text, more) => text + more },
  question: Schema.String,
  answer: Schema.String,
})

export const inheritedBy = <State>({ inherited }: { inherited: Option.Option<State> }) =>
  Option.getOrUndefined(inherited)

/** Starts an effect, and lets it run for a moment. */
export const later = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.tap(Effect.forkChild(effect), Effect.sleep(10))
