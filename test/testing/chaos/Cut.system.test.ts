/** The verdict of `chaos` on the data of all partitions. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Invariant } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"
import { Machine } from "../../../src/replicated/replica/core.ts"
import { suiteOf } from "../../../src/testing/campaign/services/Suite.ts"
import { Cut } from "../../../src/testing/chaos/Cut.ts"
import { checking } from "../../../src/testing/chaos/ServiceLoad.ts"
import { Account, accounts, first, fourth } from "../../partitions/fixture.ts"

const service = accounts()
const total = Invariant.make(
  "total",
  [service],
  ({ actors }) => [...actors].reduce((sum, { value }) => sum + value, 0) === 0,
)
const suite = suiteOf(service, undefined, { services: [service], invariants: [total], application: {} })

it.effect("an invariant sees the actors of all partitions together", () => {
  const [cut, lines] = [new Cut(), new Array<string>()]
  return Effect.gen(function* () {
    // The client has yet to hear of the second partition.
    expect((yield* cut.judge(suite)).violations).toEqual([])
    expect(new Set(lines.flatMap((line) => JSON.parse(line).from ?? []))).toEqual(new Set([0, 128]))
    const account = yield* Account.client
    yield* account(fourth).Add({ amount: 5 })
    expect((yield* cut.judge(suite)).violations).toEqual(['over all partitions, the invariant "total" is broken'])
    yield* Effect.all([account(first).Add({ amount: -5 }), account(first).Tell({ to: fourth, text: "hello" })])
    yield* Effect.sleep("1 second")
    expect(yield* cut.judge(suite)).toMatchObject({
      violations: [],
      holds: [
        "each row is only at its owner",
        'the invariant "total", at the end',
        "the partitions agree on the messages that Account has sent",
      ],
    })
  }).pipe(
    Effect.provide(TestCluster.layer({ services: [service], partitions: 2 })),
    Effect.provideService(
      Machine,
      checking([], (line) => {
        lines.push(line)
        cut.hear(line)
      }),
    ),
  )
})
