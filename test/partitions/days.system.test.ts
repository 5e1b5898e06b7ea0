/** Simulated days of partitions pass, and each of their checks can fail. */
import { afterEach, expect, it, vi } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Internal, Invariant, KeyValue, Migration } from "@synod/synod"
import { services } from "../../examples/chat/main.ts"
import { Session } from "../../src/client/Sessions.ts"
import { IdempotencyCache } from "../../src/replicated/machine/sessions/IdempotencyCache.ts"
import { Evaluator } from "../../src/replicated/machine/Evaluator.ts"
import { Router } from "../../src/partitions/client/Router.ts"
import { singletonsOf } from "../../src/serve/services.ts"
import { Day, ofService, Plan, type Subject, type Verdict, withNodeCount } from "../../src/testing/campaign/mod.ts"
import { onPartitions } from "../../src/testing/campaign/partitions/subject.ts"
import { ProgramUnderTest, suiteOf } from "../../src/testing/campaign/services/Suite.ts"

afterEach(() => void vi.restoreAllMocks())

/** A cheap day: it is short, has clusters of one node, and has tiny pages no more often than other tiny parts. */
const live = (subject: Subject, seed: number) =>
  withNodeCount({ ...subject, favouredKnobs: [] }, 1).pipe(
    Effect.flatMap((single) => Plan.plan(single, seed, { small: true, durationMs: 3000 })),
    Effect.flatMap((plan) => Day.live(plan, { endsAtViolation: true })),
    Effect.map(({ verdict }) => verdict),
  )

/** The first day that fails, or that is as wanted. */
const search = Effect.fnUntraced(function* (subject: Subject, isWanted = (_: Verdict.Verdict) => false) {
  for (let seed = 0; seed < 40; seed++) {
    const verdict = yield* live(subject, seed)
    if (verdict.violations.length > 0 || isWanted(verdict)) return verdict
  }
  return yield* Effect.die("there was no such day")
})

const hasJudged = (what: string) => ({ judged }: Verdict.Verdict) => Number(judged?.[what]) > 0

it.live("the chat passes, a day repeats, and it says what it has left out", () =>
  Effect.gen(function* () {
    // The days of a room call the other actors too.
    const chat = onPartitions(services.filter(({ name }) => name === "Room").map((service) => ofService(service)))
    const verdict = yield* search(chat, hasJudged("that an answer of Room is linearizable"))
    expect(verdict.violations).toEqual([])
    expect(Object.entries({ ...verdict.judged })).toContainEqual([expect.stringContaining("backups, deploys"), 0])
    expect(yield* live(chat, verdict.seed)).toEqual(verdict)
  }).pipe(Effect.provideService(ProgramUnderTest, { services, invariants: [], application: {} })))

it("the nodes of a test run no workers of the program's jobs", () => {
  const { deployed } = suiteOf(KeyValue, undefined, { services, invariants: [], application: {} })
  expect(singletonsOf(services, undefined)).toHaveProperty(["job/Deliver"])
  expect(singletonsOf(deployed, undefined)).toBeUndefined()
})

const Purse = Actor.make("Purse", {
  key: Schema.String,
  rpcs: RpcGroup.make(Rpc.make("Pay", { payload: { to: Schema.String } }), Rpc.make("Take").annotate(Internal, true)),
})
const purses = Actor.implement(Purse, {
  state: Schema.Struct({ coins: Schema.Int }),
  initial: { coins: 0 },
  handlers: {
    Pay: ({ to }, self) => Effect.andThen(self.update(({ coins }) => ({ coins: coins - 1 })), Purse.send(to).Take()),
    Take: (_, self) => Effect.asVoid(self.update(({ coins }) => ({ coins: coins + 1 }))),
  },
})

const withTotal = (holds: (total: number) => boolean) => {
  const total = Invariant.make(
    "total",
    [purses, KeyValue],
    ({ actors }) => holds([...actors].reduce((sum, { coins }) => sum + coins, 0)),
  )
  return onPartitions([ofService(purses, { invariants: [total] })])
}

it.live("an invariant sees all partitions in one state, in which no coin arrives before it has left", () =>
  Effect.gen(function* () {
    const crossed = hasJudged("that a message of Purse to another partition arrives once and in order")
    const verdict = yield* search(withTotal((total) => total <= 0), crossed)
    expect(verdict.violations).toEqual([])
    expect(verdict).toSatisfy(hasJudged('the invariant "total"'))
    const { violations } = yield* search(withTotal((total) => total === 0))
    expect(violations[0]?.what).toBe('over all partitions, the invariant "total" is broken')
  }))

it.live("actors with a migration pass, on one cluster and on several", () =>
  Effect.gen(function* () {
    const state = Schema.Struct({ coins: Schema.Int })
    const convert = ({ coins }: typeof state.Type) => ({ coins: 100 * coins })
    const migrated = ofService(Actor.implement(Purse, {
      state,
      initial: { coins: 0 },
      migrations: [Migration.rows("cents", { table: "state.actors", from: state, to: state, convert })],
      handlers: { Pay: ({ to }) => Purse.send(to).Take(), Take: (_, self) => self.set({ coins: 1 }) },
    }))
    for (const subject of [migrated, onPartitions([migrated])]) {
      const { judged, violations } = yield* live(subject, 1)
      expect(violations).toEqual([])
      expect(Object.entries({ ...judged })).toContainEqual([expect.stringContaining("the migrations of Purse"), 0])
    }
  }))

it.live("a day says why it leaves out actors that could not split", () => {
  const Local = Actor.make("Local", {
    key: Schema.String,
    rpcs: RpcGroup.make(Rpc.make("Ping")),
    partitionKey: () => Deno.pid,
  })
  const subject = onPartitions([ofService(Actor.implement(Local, { handlers: { Ping: () => Effect.void } }))])
  return Effect.map(live(subject, 1), ({ judged, violations }) => {
    expect(violations).toEqual([])
    expect(Object.entries({ ...judged })).toContainEqual([expect.stringContaining('it uses "Deno"'), 0])
  })
})

const [{ evaluate }, { send }] = [Evaluator.prototype, Router.prototype]

/** Changes the text of a procedure's calls, as a leader evaluates them. */
const garbling = (procedure: string, from: RegExp, to: string) => () =>
  vi.spyOn(Evaluator.prototype, "evaluate").mockImplementation(function (this: Evaluator, batch, ...rest) {
    const entries = batch.entries.map((entry) =>
      entry._tag === "Call" && entry.procedure === procedure
        ? JSON.parse(JSON.stringify(entry).replace(from, to))
        : entry
    )
    return evaluate.call(this, { ...batch, entries }, ...rest)
  })

const breakages: ReadonlyArray<readonly [what: string, finding: RegExp, plant: () => void]> = [
  ["a row that a split has changed", /has SynodCanary.* as /, garbling("Receive", / of k/, " of K")],
  ["two owners", /bucket 0 has 2 owners/, garbling("Join", /"from":\d+/g, '"from":0')],
  ["a message that nobody sent", /handled .* was next/, garbling("~letters.Accept", /echo/, "ECHO")],
  ["forgotten keys", /took effect twice/, () => vi.spyOn(IdempotencyCache.prototype, "keep").mockReturnValue()],
  ["a page that gives all its calls one number", /./, () => vi.spyOn(Session.prototype, "begin").mockReturnValue(0)],
]

for (const [what, finding, plant] of breakages) {
  it.live(`a day finds ${what}`, () => {
    plant()
    return Effect.map(search(onPartitions([])), ({ violations }) => expect(violations[0]?.what).toMatch(finding))
  })
}

it.live("a day finds a call of a user's actor that took effect twice", () => {
  vi.spyOn(Router.prototype, "send").mockImplementation(function (this: Router, request, ask, hints) {
    const once = Effect.suspend(() => send.call(this, request, ask, hints))
    return request.service === "Purse" && hints === undefined ? Effect.andThen(once, once) : once
  })
  const found = search(onPartitions([ofService(purses)]))
  return Effect.map(found, ({ violations }) => expect(violations[0]?.what).toContain("not linearizable"))
})
