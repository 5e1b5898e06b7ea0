/**
 * Simulated days of live queries. `Twin` asks every question again with each write, and keeps the answers, so a client can
 * compare them with its live ones.
 */
import { Effect, Random, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Live, ReadOnly, ReplicatedService } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { type MakeWorkload, ofService, TestCluster } from "@synod/synod/testing"
import { Board, Card, collect, listOf, Mirror, type Question, timeless } from "./Board.ts"

const questions = timeless.flatMap((kind) => kind === "many" ? [] : [2, 7].map((n) => ({ kind, n })))

const Twin = ReplicatedService.make("Twin", {
  rpcs: RpcGroup.make(
    Rpc.make("Write", { payload: { choice: Schema.Int, card: Card } }),
    Rpc.make("Expected", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
  ),
  state: Schema.Array(Schema.String),
  initial: [],
  uses: [Board, Mirror],
  handlers: {
    *Write(_, { card, choice }) {
      const { Ask, Clear, Paint, Remove, Rename } = Board.local
      const others = [
        Clear(),
        Rename({ title: card.text }),
        Paint({ theme: card.text }),
        ...Array(4).fill(Remove(card)),
      ]
      yield* (others[choice] as Effect.Effect<void>) ?? Board.local.Set(card)
      return [yield* Effect.forEach(questions, (one) => Effect.map(Ask(one), (it) => JSON.stringify(it))), undefined]
    },
    Expected: (answers) => Effect.succeed([answers, answers]),
  },
})

const below = (end: number) => Random.nextIntBetween(0, end, { halfOpen: true })

const write = Effect.gen(function* () {
  const [id, list, rank, text] = [
    yield* below(10),
    listOf(yield* below(3)),
    yield* below(10),
    "x".repeat(yield* below(99)),
  ]
  yield* (yield* Twin.client).Write({ choice: yield* below(24), card: { id, list, rank, text } })
})

/** Follows some questions during some writes. Returns how an answer has differed from the twin's, if one has. */
const compare = Effect.fnUntraced(function* (chosen: ReadonlyArray<Question>, writes: number) {
  yield* write
  const live = Object.fromEntries(chosen.map((one, at) => [at, (at % 3 === 0 ? Mirror : Board).live.Ask(one)]))
  const seen = yield* collect(Live.all({ ...live, expected: Twin.live.Expected() }))
  // `caughtUp` waits only for open queries, and a write may end before their fiber has opened them.
  yield* Effect.sleep(1)
  for (let step = 0; step < writes; step++) {
    yield* Effect.andThen(write, Effect.timeout(Live.caughtUp, "5 seconds"))
    const { expected, ...answers } = seen.at(-1) as { expected: ReadonlyArray<string>; [at: number]: unknown }
    for (const [at, question] of chosen.entries()) {
      const [shown, right] = [JSON.stringify(answers[at]), expected[questions.findIndex((one) => one === question)]]
      if (shown !== right) return `${JSON.stringify(question)} shows ${shown}, and its twin ${right}`
    }
  }
})

const workload: MakeWorkload = ({ violated }) => {
  const act = Effect.fnUntraced(function* () {
    const problem = yield* compare([...yield* Random.shuffle(questions)].slice(0, 8), 3)
    if (problem !== undefined) violated(`the live query ${problem}`)
  })
  return { act, look: act, verdict: () => [] }
}

export const subject = { ...ofService(Twin, { workload }), name: "live-queries" }

/** Compares live queries with their twin, without faults. It shows the harm of a slip. */
export const witness = compare(questions, 150).pipe(
  Effect.scoped,
  Random.withSeed(1),
  Effect.provide(TestCluster.layer({ services: [Board, Mirror, Twin] })),
)

if (import.meta.main) main({ services: [Board, Mirror, Twin], subjects: [subject] })
