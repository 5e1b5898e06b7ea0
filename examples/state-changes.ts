/**
 * A primary deals cards at random. If it sent its backups the command "deal", each would draw another card. So it draws
 * alone, and sends the change of state. Run it with `deno run examples/state-changes.ts`.
 *
 * @module
 */
import { Console, Effect, Option, Random, Schema, Stream } from "effect"
import { NodeId } from "@synod/synod"
import { PrimaryBackup, ReplicatedLog } from "@synod/synod/protocols"
import { Slot } from "@synod/synod/role"
import { Cluster, Simulation } from "@synod/synod/testing"

const deck = ["ace", "king", "queen", "jack", "ten", "nine", "eight", "seven"]

/** The cards dealt so far. */
type Hand = ReadonlyArray<string>

/** Not deterministic: two servers with the same hand draw different cards. */
const draw = (hand: Hand) => Random.choice(deck.filter((card) => !hand.includes(card)))

/** A change names the state that it was made from, by the number of cards. */
const Change = Schema.Struct({ after: Schema.Natural, card: Schema.String })

/** Deterministic. It ignores a change that was made from an earlier state, as one of a deposed primary may be. */
const apply = (hand: Hand, { after, card }: typeof Change.Type): Hand => after === hand.length ? [...hand, card] : hand

/** The current hand at this server. A real one would keep it, and apply each change as it arrives. */
const currentHand = Effect.gen(function* () {
  const log = yield* ReplicatedLog.over(Change)
  const end = yield* log.readIndex
  const slots = yield* Stream.runCollect(Stream.take(log.decidedSlots(Slot.Slot.make(0)), end))
  return slots.flatMap(({ commands }) => commands).reduce(apply, [])
})

/** The primary does the work, and answers once every backup has the result. */
const deal = Effect.gen(function* () {
  const [log, hand] = [yield* ReplicatedLog.over(Change), yield* currentHand]
  yield* log.propose({ after: hand.length, card: yield* draw(hand) })
  return (yield* currentHand)[hand.length]
})

const [a, b, c] = [NodeId.NodeId.make("a"), NodeId.NodeId.make("b"), NodeId.NodeId.make("c")]
const members = [a, b, c]

const program = Effect.gen(function* () {
  const group = yield* Cluster.make({
    nodes: members,
    layer: (id) => PrimaryBackup.primaryBackup.layer({ id, members }),
  })
  const dealAtPrimary = Effect.gen(function* () {
    yield* Effect.sleep("2 seconds")
    const primary = Option.getOrThrow(yield* group.on(c)(ReplicatedLog.use((log) => log.leader)))
    yield* Console.log(`${primary} deals the ${yield* group.on(primary)(deal)}`)
    return primary
  })

  yield* dealAtPrimary
  const first = yield* dealAtPrimary
  yield* Effect.andThen(group.crash(first), Console.log(`${first} dies`))
  yield* dealAtPrimary
  yield* Effect.andThen(group.restart(first), Effect.sleep("2 seconds"))
  for (const id of members) yield* Console.log(`${id} holds ${(yield* group.on(id)(currentHand)).join(", ")}`)
})

await Effect.runPromise(Simulation.run(program, { seed: 1 }))
