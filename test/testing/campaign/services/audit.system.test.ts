/** What the days of an author's service find, and what they say that they have judged. */
import assert from "node:assert/strict"
import { expect, it } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Option, Random, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Invariant, ReadOnly, type ReplicatedClient, ReplicatedService, Table } from "@synod/synod"
import {
  Finding,
  ofService,
  Plan,
  type ServiceOptions,
  Verdict,
  withNodeCount,
} from "../../../../src/testing/campaign/mod.ts"
import { Trace } from "../../../../src/trace/mod.ts"

/** A short day of one node without faults: its verdict, the words of its first violation, and the calls in its trace. */
const dayOf = Effect.fnUntraced(function* (service: ReplicatedService.Any, options?: ServiceOptions) {
  const subject = yield* withNodeCount(ofService(service, options), 1)
  const [verdict, text] = yield* Finding.trace(yield* Plan.plan(subject, 1, { schedule: { faulty: [], strikes: [] } }))
  const { operations = [] } = yield* Schema.decodeEffect(Schema.fromJsonString(Trace.Trace))(text)
  return { ...verdict, said: verdict.violations[0]?.what, calls: operations.map(({ label }) => label) }
})

class Unknown extends Schema.TaggedError<Unknown>()("Unknown", {}) {}

const Tickets = Table.schema(Schema.Struct({ id: Schema.String, until: Schema.Int }), {
  key: ({ id }) => id,
  due: ({ until }) => until,
})

const Till = ReplicatedService.make("Till", {
  rpcs: RpcGroup.make(Rpc.make("Ring")),
  state: Schema.Int,
  initial: 0,
  handlers: {
    *Ring(sales) {
      return [sales + 1, undefined]
    },
  },
})

/** Its tickets have random ids, and expire after an hour. Its mistake: a ticket can be punched again. */
const cloakroom = (onExpiry: () => void = () => {}) =>
  ReplicatedService.make("Cloakroom", {
    uses: [Till],
    rpcs: RpcGroup.make(
      Rpc.make("Issue", { success: Schema.String }),
      Rpc.make("Punch", { payload: { ticket: Schema.String }, error: Unknown }),
      Rpc.make("Close", { error: Unknown }),
      Rpc.make("Luck", { success: Schema.Array(Schema.Finite) }).annotate(ReadOnly, true),
    ),
    state: Schema.Struct({ tickets: Tickets, punched: Schema.Array(Schema.String) }),
    initial: { tickets: Table.empty(Tickets), punched: [] },
    changes: Schema.String,
    handlers: {
      *Issue(state, _, { index }) {
        const id = `${index}-${yield* Random.nextIntBetween(1000, 9999)}`
        const until = (yield* Clock.currentTimeMillis) + 3_600_000
        return [{ ...state, tickets: Table.set(state.tickets, { id, until }) }, id, [id]]
      },
      *Punch(state, { ticket }) {
        if (Option.isNone(Table.get(state.tickets, ticket))) return yield* new Unknown()
        yield* Till.local.Ring()
        return [{ ...state, punched: [...state.punched, ticket] }, undefined]
      },
      *Close() {
        return yield* new Unknown()
      },
      *Luck(state) {
        return [state, [yield* Random.next, yield* Clock.currentTimeMillis]]
      },
    },
    onDue: {
      *tickets(state, { id }) {
        onExpiry()
        return [{ ...state, tickets: Table.remove(state.tickets, id) }]
      },
    },
  })
const Cloakroom = cloakroom()

const repeating = (act: Effect.Effect<unknown, unknown, ReplicatedClient>): ServiceOptions => ({
  workload: () => ({ act: () => act, look: () => act, verdict: () => [] }),
})
const issue = Effect.flatMap(Cloakroom.client, ({ Issue }) => Issue())

it.effect("a service that uses time, randomness and another service passes, and the day says what it has judged", () =>
  Effect.gen(function* () {
    const paid = Invariant.make("punches are paid", [Cloakroom, Till], ({ punched }, sales) => punched.length <= sales)
    const { calls, judged = {}, violations } = yield* dayOf(Cloakroom, { invariants: [paid] })
    expect(violations).toEqual([])
    expect(Object.keys(judged).filter((what) => judged[what] === 0)).toEqual(["a successful call of Cloakroom.Close"])
    expect(Object.keys(judged)).toEqual(expect.arrayContaining([
      "an answer to a client, against the log and the handlers",
      `the invariant "punches are paid"`,
      "a successful call of Cloakroom.Punch",
      "a successful call of Till.Ring",
      "due work of Cloakroom",
    ]))
    expect(calls).toContain("Cloakroom.Luck")
  }))

const once = Invariant.make(
  "a ticket is punched once",
  [Cloakroom, Till],
  ({ punched }) => new Set(punched).size === punched.length,
)
const fewest = new RegExp(
  `^the invariant "a ticket is punched once" is broken\\n3 of \\d+ calls are enough, without any fault:\\n` +
    `  at \\d+ ms: Cloakroom.Issue: ("1-\\d+")\\n(  at \\d+ ms: Cloakroom.Punch {ticket \\1}: ok\\n){2}` +
    `The state of Cloakroom is then .*punched \\[\\1, \\1\\]}\\nThe state of Till is then 2(\\nThe simulator took these steps.*)?$`,
)

it.effect("random calls pass on the ids that they get; a broken invariant shows the fewest calls and the states", () =>
  Effect.map(dayOf(Cloakroom, { invariants: [once] }), ({ calls, said, violations }) => {
    expect(said).toMatch(fewest)
    expect(violations).toMatchObject([{ needsNoFault: true }])
    expect(calls.at(-1)).toContain("Cloakroom.Punch")
  }))

it.effect("so it does under a workload, although an id changes once earlier calls are left out", () =>
  Effect.gen(function* () {
    const act = Effect.gen(function* () {
      const [ticket, { Punch }] = [yield* Effect.andThen(issue, issue), yield* Cloakroom.client]
      yield* Effect.replicateEffect(Punch({ ticket }), 2)
    })
    const { calls, said } = yield* dayOf(Cloakroom, { ...repeating(act), invariants: [once] })
    expect(said).toMatch(fewest)
    expect(calls).toContain("Cloakroom.Issue")
  }))

it.effect("an invariant is checked between the entries of one batch", () =>
  Effect.gen(function* () {
    const twice = Effect.flatMap(Till.client, ({ Ring }) => Effect.all([Ring(), Ring()], { concurrency: 2 }))
    const notOne = Invariant.make("not one", [Till], (sales) => sales !== 1)
    expect((yield* dayOf(Till, { ...repeating(twice), invariants: [notOne] })).said).toContain(
      "It takes 1 call, and no fault",
    )
  }))

it.effect.each<readonly [(sales: number) => boolean, string]>([
  [(sales) => sales > 0, "is broken\nIt needs no call and no fault.\nThe state of Till is then 0"],
  [
    (sales) => (assert.ok(sales < 2, "too many"), true),
    "threw AssertionError [ERR_ASSERTION]: too many\nIt was thrown at ",
  ],
  [() => Date.now() > 0, "; it may depend only on the states that it gets"],
  [() => JSON.parse("1"), "returned neither true nor false"],
])(
  "an invariant may fail at the start, throw, or return nonsense: %#",
  ([holds, words]) =>
    Effect.map(
      dayOf(Till, { invariants: [Invariant.make("x", [Till], holds)] }),
      ({ said }) => expect(said).toContain(words),
    ),
)

it.effect("a defect in work that is due long after the day fails it", () =>
  Effect.map(
    dayOf(cloakroom(() => assert.fail("no hook")), repeating(issue)),
    ({ said }) =>
      expect(said).toMatch(
        /^a defect in Cloakroom.*no hook\nIt was thrown at .*audit.system.test.ts.*:\d+:\d+\n1 of \d+ calls is enough.*\n.*Issue.*\n.*the work that is due runs: Cloakroom.onDue.tickets for the row "1-\d+"\n[^]*skipped the waits/,
      ),
  ))

it.effect("a defect in a workload fails the day", () =>
  Effect.map(
    dayOf(Till, repeating(Effect.die(new Error("a typo")))),
    ({ said }) => expect(said).toMatch(/^client c\d died: a typo$/),
  ))

it.effect("a day that a defect cuts short says that it has judged nothing", () =>
  Effect.gen(function* () {
    const { judged = {}, said } = yield* dayOf(Till, { workload: () => assert.fail("a typo") })
    expect(said).toContain("a typo")
    expect(Verdict.formatJudged(judged)).toEqual([expect.stringMatching(/NOT JUDGED .*cut short/)])
  }))

it.effect("a defect in the topics of a change fails the day, although no client sees it", () =>
  Effect.map(
    dayOf({ ...Cloakroom, topics: () => assert.fail("no topic") }),
    ({ said }) => expect(said).toMatch(/^a defect in Cloakroom.*no topic/),
  ))

it.effect("a handler that keeps something outside its state fails, with deadlines too", () =>
  Effect.gen(function* () {
    let visits = 0
    const Gate = ReplicatedService.make("Gate", {
      rpcs: RpcGroup.make(Rpc.make("Enter", { success: Schema.Int })),
      state: Schema.Null,
      initial: null,
      handlers: {
        *Enter() {
          return [null, ++visits]
        },
      },
      deadlines: { next: () => undefined, onDue: () => assert.fail("nothing is due") },
    })
    expect((yield* dayOf(Gate)).said).toMatch(/^Gate.Enter is not deterministic: .* the answers "\d+" and "\d+"/)
  }))

it.effect("due work that keeps something outside its state fails, although it runs only after the day", () =>
  Effect.gen(function* () {
    let serial = 0
    const Numbering = ReplicatedService.make("Numbering", {
      rpcs: RpcGroup.make(Rpc.make("Plan")),
      state: Schema.Struct({ dueMs: Schema.NullOr(Schema.Int), number: Schema.Int }),
      initial: { dueMs: null, number: 0 },
      handlers: {
        *Plan(state) {
          return [{ ...state, dueMs: (yield* Clock.currentTimeMillis) + 86_400_000 }, undefined]
        },
      },
      deadlines: {
        next: ({ dueMs }) => dueMs ?? undefined,
        *onDue() {
          return [{ dueMs: null, number: ++serial }]
        },
      },
    })
    expect((yield* dayOf(Numbering)).said).toMatch(
      /^due work is not deterministic.*Numbering.Plan: ok.*\nOn the second machine, the state of Numbering/s,
    )
  }))

it.effect("a handler that reads the real clock is reported once, with its line, the call and the state", () =>
  Effect.gen(function* () {
    const handlers = { Ring: () => Effect.succeed([Date.now(), undefined] as const) }
    const Late = ReplicatedService.make("Till", { rpcs: Till.rpcs, state: Schema.Int, initial: 0, handlers })
    expect((yield* dayOf(Late)).violations.map(({ what }) => what)).toEqual([
      expect.stringMatching(
        /^a defect in Till.Ring: .*Date.now .*audit.system.test.ts.*Till.Ring: dies: .*Till is then 0$/s,
      ),
    ])
  }))

const ringing = (sales: () => number) =>
  ReplicatedService.make("Till", {
    rpcs: Till.rpcs,
    state: Schema.Int,
    initial: 0,
    handlers: { Ring: () => Effect.succeed([sales(), undefined] as const) },
  })

it.effect.each<readonly [string, () => number]>([
  ["Date.now", () => Date.now()],
  ["Math.random", () => Math.round(Math.random())],
  ["crypto.randomUUID", () => crypto.randomUUID().length],
])(
  "a handler that depends on its machine is reported with the harm that it does: %#",
  ([what, sales]) =>
    Effect.map(
      dayOf(ringing(sales)),
      ({ said }) =>
        expect(said).toMatch(
          new RegExp(`${what} .*audit.system.test.ts.*spoils the seeds.*split a cluster under PBFT`),
        ),
    ),
)

it.effect.each<readonly [string, () => number]>([
  ["String.prototype.localeCompare", () => (1).toLocaleString("en-US").localeCompare("z")],
  ["Intl.NumberFormat", () => new Intl.NumberFormat().format(1000).length],
])(
  "a handler that uses the machine's locale passes, with a warning: %#",
  ([what, sales]) =>
    Effect.map(dayOf(ringing(sales)), ({ judged, said }) => {
      expect(said).toBeUndefined()
      expect(Object.keys(judged!).join()).toMatch(new RegExp(`locale in ${what} .*audit.system.test.ts.*under PBFT`))
    }),
)

class Caller extends Context.Service<Caller, string>()("Caller") {}
class Door extends RpcMiddleware.Service<Door, { provides: Caller }>()("Door", { error: Unknown }) {}

/** Its middleware denies every call. */
const Guestbook = ReplicatedService.make("Guestbook", {
  rpcs: RpcGroup.make(Rpc.make("Sign")).middleware(Door),
  provided: { Caller: Schema.String },
  state: Schema.Array(Schema.String),
  initial: [],
  handlers: {
    *Sign(names) {
      return [[...names.slice(-1), yield* Caller], undefined]
    },
  },
}).provide(Layer.succeed(Door, () => new Unknown()))

it.effect("random calls bypass middleware as random callers, and the day says so", () =>
  Effect.gen(function* () {
    const { judged = {}, violations } = yield* dayOf(Guestbook)
    expect(violations).toEqual([])
    expect(judged["an answer to a client, against the log and the handlers"]).toBeGreaterThan(0)
    expect(Object.keys(judged).filter((what) => judged[what] === 0)).toEqual([
      expect.stringContaining(`"Door": random calls bypass`),
    ])
    const fresh = Invariant.make("nobody signs twice", [Guestbook], (names) => new Set(names).size === names.length)
    expect((yield* dayOf(Guestbook, { invariants: [fresh] })).said).toMatch(
      /Sign with ({Caller .*}): ok\n.*Sign with \1: ok/,
    )
  }))

it.effect("if middleware denies every call of a workload, the day says that it has not judged the procedure", () =>
  Effect.gen(function* () {
    const sign = Effect.flatMap(Guestbook.client, ({ Sign }) => Effect.catchTag(Sign(), "Unknown", () => Effect.void))
    const { judged = {}, violations } = yield* dayOf(Guestbook, repeating(sign))
    expect(violations).toEqual([])
    expect(judged["a successful call of Guestbook.Sign"]).toBe(0)
    expect(judged["nothing of Guestbook.Sign, because middleware denied the call"]).toBeGreaterThan(0)
  }))

it.effect("a defect in a primary key, or in the answer of a full node, fails the day", () =>
  Effect.gen(function* () {
    const rpcs = RpcGroup.make(Rpc.make("Ring", { payload: {}, primaryKey: () => assert.fail("no key") }))
    expect((yield* dayOf({ ...Till, rpcs })).said).toContain("no key")
    expect((yield* dayOf({ ...Till, whenFull: { Ring: () => assert.fail("no room") } })).said).toContain("no room")
  }))

it.effect("random calls combine a name from the initial state, a bound of a Schema, and a literal", () =>
  Effect.gen(function* () {
    const grams = Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 987_654 }))
    const Scales = ReplicatedService.make("Scales", {
      rpcs: RpcGroup.make(Rpc.make("Weigh", { payload: { name: Schema.String, grams, pan: Schema.Literal("left") } })),
      state: Schema.Struct({ name: Schema.String }),
      initial: { name: "the old scales" },
      handlers: {
        *Weigh(state, { grams, name }) {
          assert.ok(name !== state.name || grams < 987_654, "too heavy")
          return [state, undefined]
        },
      },
    })
    expect((yield* dayOf(Scales)).said).toContain("too heavy")
  }))

it.effect("no day starts a service with middleware or primary keys on a release that had neither", () =>
  Effect.gen(function* () {
    const keyed = { ...Till, rpcs: RpcGroup.make(Rpc.make("Ring", { payload: {}, primaryKey: () => "key" })) }
    for (const service of [Till, Guestbook, keyed]) {
      const setups = yield* Random.withSeed(Effect.replicateEffect(ofService(service).draw, 200), 1)
      expect(JSON.stringify(setups.map(({ mix }) => mix)).includes("last release")).toBe(service === Till)
    }
  }))
