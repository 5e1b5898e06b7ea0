/** The workloads of chaos on clusters in this process, with one mistake in each run. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Random, Stream } from "effect"
import { OutcomeUnknown, Unavailable } from "../../../src/replicated/client/errors.ts"
import { ReplicatedClient, type ReplicatedClientService } from "../../../src/replicated/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { notExclusive } from "../../../src/testing/builtin/workloads/holders.ts"
import type { Start } from "../../../src/testing/chaos/Load.ts"
import { startKeyValue, startLocks } from "../../../src/testing/chaos/workloads.ts"
import { TestCluster } from "../../../src/testing/mod.ts"

/** Replaces parts of the client for an address. */
type Mistake = (own: ReplicatedClientService, url?: string) => Partial<ReplicatedClientService>

/** Lets clients work for a moment of virtual time, and returns the verdict. */
const judged = (start: Start, mistake: Mistake = () => ({})) =>
  Effect.gen(function* () {
    const own = yield* ReplicatedClient
    yield* (yield* KeyValue.client).Put({ key: "of the program", value: "its own" })
    const violations: Array<string> = []
    const load = yield* start({
      clients: 2,
      connect: ([url]) => Layer.succeed(ReplicatedClient, { ...own, ...mistake(own, url) }),
      urlsOf: (name) => ({ all: [name], correct: [name, `${name} 2`], alone: [] }),
      limits: { withinMs: 10_000, maxMs: 10_000, overloadedMs: () => 0 },
      violated: (violation) => violations.push(violation),
    })
    yield* Effect.andThen(Effect.sleep(500), load.stop)
    const verdict = yield* load.judge
    return { ...verdict, violations: [...violations, ...verdict.violations] }
  }).pipe(Effect.scoped, Random.withSeed(1), Effect.provide(TestCluster.layer()))

type Call = ReturnType<ReplicatedClientService["call"]>

/** Changes the first call of a procedure that has no idempotency key. */
const once = (procedure: string, change: (call: Call) => Call): Mistake => {
  let count = 0
  return ({ call }) => ({
    call: (one) =>
      one.procedure === procedure && !one.idempotencyKey && count++ === 0
        ? change(Effect.suspend(() => call(one)))
        : call(one),
  })
}

const withField = (field: string, value: unknown) => <A>(answer: A): A =>
  JSON.parse(JSON.stringify(answer, (key, old) => key === field ? value : old))

const [refused, unknown] = [
  new Unavailable({ problem: "gone" }),
  new OutcomeUnknown({ service: "", procedure: "", problem: "" }),
]

describe("The verdict on a key-value store", () => {
  it.effect.each<readonly [string, Mistake]>([
    ["took effect", once("Put", Effect.andThen(Effect.fail(unknown)))],
    ["had no effect", once("Put", () => Effect.fail(unknown))],
  ])(
    "passes a run in which an unknown write %s",
    ([, mistake]) =>
      Effect.map(judged(startKeyValue, mistake), ({ holds, undecided, violations }) => {
        expect([violations, undecided, holds.length]).toEqual([[], [], 5])
      }),
  )

  const blind: Mistake = ({ query }) => ({ query: (...asked) => Effect.map(query(...asked), withField("entries", [])) })

  it.effect.each<readonly [string, Mistake, string]>([
    ["a write that took effect twice", once("Put", (put) => Effect.andThen(put, put)), "no call explains"],
    ["a refused write that took effect", once("Put", Effect.andThen(Effect.fail(refused))), "no call explains"],
    ["a wrong revision", once("Put", Effect.map(withField("revision", 99))), "not linearizable"],
    ["acknowledged writes that are gone", blind, "not linearizable"],
    ["nodes with different data", (own, url) => url === "synod 2" ? blind(own) : {}, "hold different data"],
  ])(
    "reports %s",
    ([, mistake, words]) =>
      Effect.map(judged(startKeyValue, mistake), ({ violations }) => expect(violations.join()).toContain(words)),
  )

  it.effect("claims nothing about answers if no watch works", () =>
    Effect.map(
      judged(startKeyValue, () => ({ watch: () => Stream.fail(refused) })),
      (verdict) =>
        expect(verdict).toEqual({
          holds: ["all nodes hold the same data"],
          undecided: [expect.stringContaining("gone")],
          violations: [expect.stringContaining("did not succeed")],
        }),
    ))
})

describe("The verdict on locks", () => {
  it.effect("passes a correct run", () =>
    Effect.map(judged(startLocks), ({ holds, undecided, violations }) => {
      expect([violations, undecided, holds.length]).toEqual([[], [], 2])
    }))

  it.effect("reports a server that grants every claim at once", () =>
    Effect.map(
      judged(startLocks, ({ call }) => ({ call: (one) => Effect.map(call(one), withField("token", 1)) })),
      ({ violations }) => expect(violations.join()).toMatch(/exclusion: .+tokens: /),
    ))

  it("reports a holder that outlasts its lease, although nobody else took the lock", () => {
    const held = { lock: "a", owner: "o", token: 1, askedMs: 0, fromMs: 5, expiryMs: 100 }
    expect([100, 101].map((toMs) => notExclusive([{ ...held, toMs }]).length)).toEqual([0, 1])
  })
})
