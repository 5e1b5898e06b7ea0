/** When the search of actors raises an alarm about endless work or an invariant at rest, and when it gives up. */
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Random, Result, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Invariant, Job, ReplicatedService, Table } from "../../../src/mod.ts"
import { settle } from "../../../src/testing/stories/search/rest.ts"
import { Exhaustive } from "../../../src/testing/stories/search/Exhaustive.ts"
import { provenBy } from "../../../src/testing/stories/search/Verdict.ts"
import type { Call } from "../../../src/testing/stories/Step.ts"
import { Rules } from "../../../src/testing/stories/world/Rules.ts"

const Debt = Actor.make("Debt", {
  key: Schema.Int,
  rpcs: RpcGroup.make(Rpc.make("Owe"), Rpc.make("Step"), Rpc.make("Forgive"), Rpc.make("Nothing")),
})

const State = Schema.Struct({ owed: Schema.Int, paid: Schema.Int })
type Self = Actor.Self<typeof Debt, typeof State.Type>

const Poll = Job.make("Poll", { payload: Schema.Finite, success: Schema.Boolean, run: () => Effect.succeed(true) })
const Doomed = Job.make("Doomed", { payload: Schema.Null, run: () => Effect.void })
const Echo = Job.make("Echo", { payload: Schema.Null, run: () => Effect.void })
const Shaky = Job.make("Shaky", { payload: Schema.Int, run: () => Effect.void })
const Draw = Job.make("Draw", { payload: Schema.Null, run: () => Effect.void })
const isLucky = Effect.map(Random.next, (drawn) => drawn < 1e-6)
const standIns = [
  Job.standIn(Shaky, (needed, { attempt }) => attempt < needed ? Effect.fail("no") : Effect.void),
  Job.standIn(Echo, () => Effect.void),
  Job.standIn(Draw, () => Effect.flatMap(isLucky, (wins) => wins ? Effect.void : Effect.fail("no"))),
  Job.standIn(
    Poll,
    (dateMs) => Effect.map(Effect.delay(Clock.currentTimeMillis, "2 seconds"), (nowMs) => nowMs >= dateMs),
  ),
  Job.standIn(Doomed, () => Effect.fail("no")),
]

const change = (debt: Self, owed: number, paid: number) =>
  Effect.asVoid(debt.update((state) => ({ owed: state.owed + owed, paid: state.paid + paid })))

const forgive = (debt: Self) => Effect.asVoid(debt.set({ owed: 0, paid: 0 }))

const forgiveIf = (debt: Self, condition: Effect.Effect<boolean>) => Effect.when(forgive(debt), condition)

const parts = {
  again: (debt: Self) => Debt.send(debt.key).Step(),
  tick: (debt: Self) => debt.timer("tick", { every: "1 day" }).Step(),
  forgiveIn3Years: (debt: Self) => debt.timer("forgive", { after: "1095 days" }).Forgive(),
  forgiveIn30Years: (debt: Self) => debt.timer("forgive", { after: "11000 days" }).Forgive(),
  pay: (debt: Self) => change(debt, 0, 1),
  reduce: (debt: Self) => change(debt, -1, 0),
  fanOut: () => Effect.forEach(Array.from({ length: 250 }), () => Debt.send(2).Nothing()),
  manyTimers: () =>
    Effect.forEach(Array.from({ length: 50 }), (_, key) => Debt.send(key + 2, { after: "1 minute" }).Nothing()),
  forgive,
  pollBriefly: (debt: Self) => Effect.flatMap(debt.date, (dateMs) => Poll.enqueue(dateMs + 10_000)),
  pollLong: (debt: Self) => Effect.flatMap(debt.date, (dateMs) => Poll.enqueue(dateMs + 86_400_000)),
  doom: () => Doomed.enqueue(null),
  hourly: (debt: Self) => debt.timer("tick", { every: "1 hour" }).Step(),
  quarterly: (debt: Self) => debt.timer("tick", { every: "91 days" }).Step(),
  forgiveAt5000: (debt: Self) => Effect.flatMap(debt.state, ({ paid }) => paid === 5000 ? forgive(debt) : Effect.void),
  forgiveBeyond: (debt: Self) =>
    Effect.flatMap(debt.state, ({ paid }) => paid > 123_456_789 ? forgive(debt) : Effect.void),
  forgiveAt7: (debt: Self) =>
    forgiveIf(debt, Effect.map(Clock.currentTimeMillis, (nowMs) => new Date(nowMs).getUTCHours() === 7)),
  forgiveByLuck: (debt: Self) => forgiveIf(debt, isLucky),
  forgiveBehindMany: (debt: Self) =>
    Effect.andThen(Effect.replicateEffect(Debt.send(debt.key).Step(), 250), Debt.send(debt.key).Forgive()),
  try7Times: () => Shaky.enqueue(7),
  try20Times: () => Shaky.enqueue(20),
  echo: () => Echo.enqueue(null),
  draw: () => Draw.enqueue(null),
}
type Parts = ReadonlyArray<keyof typeof parts>

/** `Owe` makes a debt and runs `first`. `Step` runs `then` while something is owed. */
const rulesOf = (owed: number, first: Parts, then: Parts) => {
  const all = (names: Parts, debt: Self) =>
    Effect.gen(function* () {
      for (const name of names) yield* parts[name](debt)
    })
  const Server = Actor.implement(Debt, {
    state: State,
    initial: { owed: 0, paid: 0 },
    uses: [Poll, Doomed, Draw, Echo, Shaky],
    handlers: {
      Owe: (_, debt) => Effect.andThen(change(debt, owed, 0), all(first, debt)),
      Step: (_, debt) => Effect.flatMap(debt.state, ({ owed, paid }) => owed === paid ? Effect.void : all(then, debt)),
      Forgive: (_, debt) => forgive(debt),
      Nothing: () => Effect.void,
    },
    onResult: {
      Shaky: ({ payload, result }, debt) => Result.isSuccess(result) ? forgive(debt) : Shaky.enqueue(payload),
      Echo: () => Echo.enqueue(null),
      Draw: ({ result }, debt) => Result.isSuccess(result) ? forgive(debt) : Draw.enqueue(null),
      Poll: ({ payload, result }, debt) => Result.getOrElse(result, () => true) ? forgive(debt) : Poll.enqueue(payload),
    },
  })
  const isPaid = Invariant.atRest(
    "all is paid",
    [Server],
    ({ actors }) => [...actors].every(({ owed, paid }) => owed === paid),
  )
  return Effect.runSync(Rules.make({ services: [Server], invariants: [isPaid], standIns }))
}

const owe: Call = { _tag: "Call", to: ["Debt", 1], procedure: "Owe", payload: null }

const outcomeOf = (rules: Rules, call: Call): string => {
  const world = rules.take(rules.start(0), call)
  expect.assert(world !== undefined)
  const { problem } = settle(rules, world, { steps: 100, timers: 100, isTrial: false })
  return problem?.kind ?? (rules.unjudged.size > 0 ? "not judged" : "holds")
}

it.each<[string, string, number, Parts, Parts]>([
  ["a loop that changes nothing, beside a large number", "endless", 9000, ["again"], ["again"]],
  ["a job whose result enqueues it again", "endless", 1, ["echo"], []],
  ["a loop that doubles its messages", "endless", 1, ["again"], ["again", "again"]],
  ["a loop that only counts", "endless", -1, ["again"], ["pay", "again"]],
  ["a loop that counts beyond a number in its code", "not judged", -1, ["again"], ["pay", "forgiveBeyond", "again"]],
  ["a loop that counts up to a number in its code", "not judged", -1, ["again"], ["pay", "forgiveAt5000", "again"]],
  ["a loop that ends by luck", "not judged", 1, ["again"], ["forgiveByLuck", "again"]],
  ["a loop of jobs that ends by luck", "not judged", 1, ["draw"], []],
  ["a loop that a message far back in its lane ends", "not judged", 1, ["forgiveBehindMany"], ["again"]],
  ["a loop that counts up to a large number", "not judged", 9000, ["again"], ["pay", "again"]],
  ["a loop that counts down", "not judged", 9000, ["again"], ["reduce", "again"]],
  ["a loop that a timer ends", "not judged", 1, ["again", "forgiveIn3Years"], ["again"]],
  ["more messages at once than the limit of steps", "holds", 1, ["fanOut", "forgive"], []],
  ["a job that polls for ten seconds", "holds", 1, ["pollBriefly"], []],
  ["a job that polls for a day", "not judged", 1, ["pollLong"], []],
  ["a job that succeeds at its seventh attempt", "holds", 1, ["try7Times"], []],
  ["a job that needs more attempts than the search makes", "not judged", 1, ["try20Times"], []],
  ["a job that is set aside", "not judged", 1, ["doom"], []],
  ["a timer that changes nothing", "rest", 1, ["tick"], []],
  ["a timer that counts up to a number in its code", "not judged", -1, ["tick"], ["pay", "forgiveAt5000"]],
  ["a timer that only counts", "rest", -1, ["tick"], ["pay"]],
  ["a timer that has only counted for twenty years", "rest", -1, ["quarterly"], ["pay"]],
  ["a timer that acts only at 7 o'clock", "holds", 1, ["hourly"], ["forgiveAt7"]],
  ["a timer that acts by luck", "not judged", 1, ["tick"], ["forgiveByLuck"]],
  ["a timer that counts up to a large number", "not judged", 9000, ["tick"], ["pay"]],
  ["a timer that counts down", "not judged", 9000, ["tick"], ["reduce"]],
  ["a timer in three years behind a daily one", "holds", 1, ["tick", "forgiveIn3Years"], []],
  ["a timer in thirty years behind a daily one", "holds", 1, ["tick", "forgiveIn30Years"], []],
  ["a timer behind fifty that change nothing", "holds", 1, ["manyTimers", "forgiveIn3Years"], []],
])("%s: %s", (_, outcome, owed, first, then) => {
  expect(outcomeOf(rulesOf(owed, first, then), owe)).toBe(outcome)
})

it("an invariant that was not judged at rest is not proven", () => {
  const claimsOf = (rules: Rules) => {
    outcomeOf(rules, owe)
    const search = new Exhaustive(rules, [owe], 0)
    while (search.proven.calls < 1) search.next()
    return provenBy(search, rules)[0]?.[1]
  }
  expect(claimsOf(rulesOf(1, ["forgive"], []))).toBe("actors: no handler dies; all is paid")
  expect(claimsOf(rulesOf(1, ["doom"], []))).toBe("actors: no handler dies")
})

it.each([["holds", true], ["rest", false]])("the due rows of a plain service get their turn: %s", (outcome, lapses) => {
  const Holds = Table.schema(Schema.Struct({ seat: Schema.String, untilMs: Schema.Finite }), {
    key: "seat",
    due: "untilMs",
  })
  const Office = ReplicatedService.make("Office", {
    rpcs: RpcGroup.make(Rpc.make("Hold")),
    state: Holds,
    initial: Table.empty(Holds),
    handlers: {
      *Hold(holds) {
        const untilMs = (yield* Clock.currentTimeMillis) + (lapses ? 60_000 : 1e13)
        return [Table.set(holds, { seat: "a", untilMs }), undefined]
      },
    },
    onDue: (holds, { seat }) => Effect.succeed([Table.remove(holds, seat)] as const),
  })
  const invariants = [Invariant.atRest("no hold stays", [Office], Table.isEmpty)]
  const rules = Effect.runSync(Rules.make({ services: [Office], invariants }))
  expect(outcomeOf(rules, { _tag: "Call", to: ["Office", null], procedure: "Hold", payload: null })).toBe(outcome)
})
