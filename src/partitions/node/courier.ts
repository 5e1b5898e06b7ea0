/**
 * Carries the letters of one type of actor to one other partition. Every step is safe to repeat, so two leaders do no harm.
 *
 * @module
 */
import { Clock, Effect, Stream } from "effect"
import { knobs } from "../../internal/knobs.ts"
import { ownerOf, type Partition, type Range } from "../../model/Partition.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Channel, contractOf, Counter, Held } from "../letters.ts"
import { clientAt, type Duty } from "./duty.ts"

/** How long a partition may refuse letters before a warning, and how often that is repeated. */
const refusalMs = 10_000
const reminderMs = 60_000

/** Makes a function that hears after each round whether letters were refused. */
const warnerOf = (type: string, to: Partition): (wereRefused: boolean) => Effect.Effect<void> => {
  let warnAtMs: number | undefined
  return Effect.fnUntraced(function* (wereRefused) {
    const nowMs = yield* Clock.currentTimeMillis
    warnAtMs = wereRefused ? warnAtMs ?? nowMs + refusalMs : undefined
    if (warnAtMs === undefined || nowMs < warnAtMs) return
    warnAtMs = nowMs + reminderMs
    yield* Effect.logWarning(
      `partition ${to.number} has no room for some messages from the actors "${type}", so they wait here; ` +
        '"synod messages list" shows what is stuck there. They also wait while its nodes give their receivers another partitionKey',
    )
  })
}

const isRefused = (letter: Counter, received: ReadonlyArray<Counter>): boolean =>
  received.some(({ number, source, target }) =>
    source === letter.source && target === letter.target && number < letter.number
  )

type Actor = ReturnType<typeof contractOf>

/** Goes round the channels, so one whose receiver has no room holds up no others. */
const passLetters = Effect.fnUntraced(
  function* (duty: Duty, { client, live, name }: Actor, to: Partition, range: Range) {
    const warn = warnerOf(name, to)
    const [here, there] = [yield* client, yield* clientAt(duty, to, client)]
    const { directory, from } = duty.local.ownership.state
    const sender = { from, id: ownerOf(directory, from).id }
    const round = Effect.gen(function* () {
      let dropped = 0
      let wereRefused = false
      for (let after: Channel | null = null;;) {
        const letters: Effect.Success<ReturnType<typeof read>> = yield* read(after)
        const last = letters.at(-1)
        if (last === undefined) return { dropped, wereRefused }
        const received = yield* there["~letters.Accept"]({ sender, letters })
        wereRefused ||= letters.some((letter) => isRefused(letter, received))
        dropped += yield* here["~letters.Drop"]({ received })
        after = { source: last.source, target: last.target }
      }
    })
    const read = (after: Channel | null) => here["~letters.Waiting"]({ range, after, limit: knobs.lettersPerCall })
    const first = live["~letters.Waiting"]({ range, after: null, limit: 1 })
    while (true) {
      yield* Stream.runHead(Stream.filter(first, ({ length }) => length > 0))
      const { dropped, wereRefused } = yield* round
      yield* warn(wereRefused)
      if (dropped === 0) yield* Effect.sleep("250 millis")
    }
  },
)

/** While the receiver has holds on channels, asks it every second which of them are over. */
const liftHolds = Effect.fnUntraced(function* (duty: Duty, { client, live }: Actor, to: Partition, range: Range) {
  const [here, there] = [yield* client, yield* clientAt(duty, to, client)]
  // A partition that has gone back to an older version refuses letters instead.
  const overAmong = (held: ReadonlyArray<Held>) =>
    Effect.catchTag(
      there["~letters.Over"]({ held }),
      "Rejected",
      (error) => error.code === "NoProcedure" ? Effect.succeed(held) : Effect.fail(error),
    )
  const first = live["~letters.Held"]({ range, after: null })
  while (true) {
    yield* Stream.runHead(Stream.filter(first, ({ length }) => length > 0))
    for (let after: Channel | null = null;;) {
      const held: ReadonlyArray<Held> = yield* here["~letters.Held"]({ range, after })
      const last = held.at(-1)
      if (last === undefined) break
      const over = yield* overAmong(held)
      if (over.length > 0) yield* here["~letters.Lift"]({ over })
      after = { source: last.source, target: last.target }
    }
    yield* Effect.sleep("1 second")
  }
})

/** Runs until a call fails. */
export const carry = (duty: Duty, actor: Actor, to: Partition, range: Range): Effect.Effect<never, Error> =>
  Effect.raceFirst(passLetters(duty, actor, to, range), liftHolds(duty, actor, to, range)).pipe(
    Effect.provideService(ReplicatedClient, duty.partitions.home),
  )
