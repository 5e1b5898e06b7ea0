/**
 * Process groups. A tally survives k crashed members with k + 1, and k wrong ones with 2k + 1. Then a coordinator hands out
 * work, crashes, and is replaced. Run it with `deno run examples/groups.ts`.
 *
 * @module
 */
import { Console, Effect, Fiber, Layer, Schema, Stream } from "effect"
import { ProcessGroup, ReplicatedClient } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

const k = 2

/** Starts a process with a lease of its own. After its crash, nothing that it says reaches the cluster. */
const startProcess = Effect.gen(function* () {
  const client = yield* ReplicatedClient
  let isDown = false
  const mortal = Layer.succeed(ReplicatedClient, {
    ...client,
    call: (call) => Effect.suspend(() => isDown ? Effect.never : client.call(call)),
  })
  const context = yield* Layer.build(Layer.provide(ProcessGroup.layer({ timeToLive: "2 seconds" }), mortal))
  return { run: Effect.provideContext(context), crash: Effect.sync(() => isDown = true) }
})

const Tally = ProcessGroup.make("tally", {
  message: Schema.Int,
  state: { schema: Schema.Int, initial: 0, apply: (sum, more) => sum + more },
  question: Schema.Literal("sum"),
  answer: Schema.Int,
})

const watch = Effect.gen(function* () {
  const member = yield* Tally.join({ name: "Ada" })
  yield* member.send(40)
  yield* Stream.runForEach(
    Stream.take(member.events, 2),
    (event) =>
      event._tag === "View"
        ? Console.log(`view: ${event.members.map(({ name }) => name).join(", ")}`)
        : Console.log(`${event.from.name} adds ${event.message}`),
  )
  return member
})

/** Starts a member that inherits the sum. A wrong one adds an error to its answers. */
const replica = (error: number) =>
  Effect.tap(startProcess, ({ run }) => run(Tally.enlist({ answer: (_, { state }) => Effect.succeed(state + error) })))

const flat = Effect.gen(function* () {
  const ada = yield* watch
  const doomed = yield* Effect.replicateEffect(replica(0), k)
  yield* replica(0)
  yield* ada.send(2)
  yield* Effect.forEach(doomed, ({ crash }) => crash)
  yield* Console.log(`${k} of ${k + 1} members crash, and the first answer is ${yield* ada.askFirst("sum")}`)
  yield* Console.log(`after their leases, ${(yield* ada.askAll("sum")).length} is left`)

  yield* Effect.replicateEffect(replica(0), k)
  yield* Effect.replicateEffect(replica(1000), k)
  const answers = (yield* ada.askAll("sum")).map(({ answer }) => answer)
  yield* Console.log(`${k} of ${2 * k + 1} members are wrong: ${answers.join(", ")}`)
  yield* Console.log(`the majority says ${yield* ada.askMajority("sum")}`)
})

/** The state has the squares that are done, so a new coordinator knows where to go on. */
const Squares = ProcessGroup.make("squares", {
  message: Schema.Int,
  state: { schema: Schema.Array(Schema.Int), initial: [], apply: (done, square) => [...done, square] },
  question: Schema.Int,
  answer: Schema.Int,
})

const square = (number: number) => Effect.delay(Effect.succeed(number ** 2), "1 second")

const lead = (name: string) =>
  Squares.coordinate(({ assign, send, state, token }) =>
    Effect.gen(function* () {
      const { length } = yield* state
      yield* Console.log(`${name} coordinates with token ${token}, and finds ${length} done`)
      for (let number = length + 1; number <= 5; number++) yield* send(yield* assign(number))
      return yield* state
    }), { name, answer: square })

const hierarchical = Effect.gen(function* () {
  const [first, second] = [yield* startProcess, yield* startProcess]
  yield* Effect.forkChild(Effect.catchTag(first.run(lead("Grace")), "Expelled", () => Console.log("Grace is expelled")))
  yield* Effect.sleep("100 millis")
  const successor = yield* Effect.forkChild(second.run(lead("Edsger")))
  yield* Squares.enlist({ answer: square })
  yield* Effect.delay(first.crash, "2500 millis")
  yield* Console.log(`the squares are ${(yield* Fiber.join(successor)).join(", ")}`)
})

await Effect.andThen(flat, hierarchical).pipe(
  Effect.scoped,
  Effect.provide(Layer.provideMerge(ProcessGroup.layer(), TestCluster.layer())),
  Effect.runPromise,
)
