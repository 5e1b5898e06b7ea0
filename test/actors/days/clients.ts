/** Clients that give random orders, and read the diaries once all is done. */
import { Effect, Option, Random } from "effect"
import { type Table, Transaction } from "@synod/synod"
import * as Admin from "../../../src/actors/admin.ts"
import type { Entry } from "../../../src/actors/Outbox.ts"
import { mayBeDone } from "../../../src/testing/campaign/services/Workload.ts"
import { Dice } from "../../../src/testing/faults/Dice.ts"
import { Judge, type Request } from "./judge.ts"
import { actors, Diary, Failed, nameOf, type Note, type Order, type Place, Side, type Step } from "./program.ts"

/** With "plain", there are no jobs and no transactions, and no handler dies. */
export type Range = "plain" | "all"

/** The defects that are no bugs: a version cannot read its messages, or a delete takes more than one step. */
export const expectedDefects = /does not match (its|the) Schema|its rows are still being removed/

const places: ReadonlyArray<Place> = Side.literals.flatMap((side) => [0, 1, 10].map((key) => ({ side, key })))
const placeOf = (dice: Dice): Place => places[dice.below(places.length)]!

const drawStep = (dice: Dice, range: Range, id: string, depth: number): Step => {
  const [name, order] = [dice.oneOf("a", "ab", "b"), () => drawOrder(dice, range, id, depth - 1)]
  const afterMs = dice.oneOf(1, 30, 500, 3000)
  switch (dice.oneOf("Send", "Send", "Send", "Dated", "Timer", "Timer", "Every", "Cancel", "Job", "Job", "Fill")) {
    case "Dated":
      return { _tag: "Send", to: placeOf(dice), afterMs, order: order() }
    case "Timer":
      return { _tag: "Timer", name, afterMs, repeats: false, order: order() }
    case "Every":
      return { _tag: "Timer", name, afterMs: afterMs + 400, repeats: true, order: { id, steps: [], fails: false } }
    case "Cancel":
      return { _tag: range === "all" && dice.isDrawn(0.5) ? "CancelJobs" : "Cancel", name }
    case "Fill":
      return { _tag: "Fill", count: range === "all" ? dice.oneOf(5, 64, 140, 140) : 5 }
    case "Job": {
      const errand = {
        id,
        failures: dice.oneOf(0, 0, 1, 2),
        isDoomed: dice.isDrawn(0.1),
        takesMs: dice.oneOf(20, 20, 20, 800),
      }
      if (range === "all") return { _tag: "Enqueue", errand, orderBy: dice.oneOf(null, 0, 0, 1), name }
    }
  }
  return { _tag: "Send", to: placeOf(dice), afterMs: null, order: order() }
}

/** The order of a direct call makes none itself, since that would change its caller. */
const drawOrder = (dice: Dice, range: Range, id: string, depth: number, mayCall = true): Order => {
  const steps = Array.from(
    { length: depth * dice.below(2) + Math.sign(depth) },
    (_, at) => drawStep(dice, range, `${id}.${at}`, depth),
  )
  if (mayCall && depth > 0 && dice.isDrawn(0.2)) {
    steps.push({ _tag: "Call", order: drawOrder(dice, range, `${id}.call`, depth - 1, false) })
  }
  if (dice.isDrawn(0.08)) steps.push({ _tag: "Delete" })
  return { id, steps, fails: dice.isDrawn(0.08) }
}

const call = ({ order, to }: Request["calls"][number]) =>
  Effect.flatMap(actors[to.side].client, (at) => at(to.key).Do({ order }))

/** Fails unless the cluster has answered. */
const submit = (request: Request, aborts: boolean) => {
  const calls = Effect.forEach(request.calls, call)
  const end = (outcome: Request["outcome"]) => Effect.sync(() => request.outcome = outcome)
  const sent = request.calls.length === 1
    ? calls
    : Transaction.run(aborts ? Effect.andThen(calls, new Failed()) : calls)
  return Effect.andThen(sent, end("done")).pipe(
    Effect.catchTag("Failed", () => end("refused")),
    Effect.tapError((error) => mayBeDone(error) ? Effect.void : end("refused")),
    Effect.catchDefect((defect) => expectedDefects.test(String(defect)) ? end("refused") : Effect.die(defect)),
  )
}

const admins = Side.literals.map((side) => Admin.contractOf(side))

const readOutbox = Effect.gen(function* () {
  const entries: Array<Entry> = []
  for (const admin of admins) {
    const { _messages } = yield* admin.client
    let after: Table.Cursor | undefined
    do {
      const { next, rows } = yield* _messages({ limit: 1000, onlyFaulty: false, after })
      entries.push(...rows)
      after = Option.getOrUndefined(next)
    } while (after !== undefined)
  }
  return entries
})

const readDiary = Effect.fnUntraced(function* (name: string) {
  const [{ Read }, notes] = [(yield* Diary.client)(name), Array<Note>()]
  for (let more = yield* Read({ from: 0 }); more.length > 0; more = yield* Read({ from: notes.length })) {
    notes.push(...more)
  }
  return [name, notes] as const
})

const withoutRepeating = (outbox: ReadonlyArray<Entry>) => JSON.stringify(outbox.filter(({ everyMs }) => !everyMs))

/** Fails while something is still under way. */
const readEnding = Effect.gen(function* () {
  const [outbox, dateMs] = [yield* readOutbox, yield* (yield* Diary.client)("workers/0").Date()]
  const isAtRest = ({ dateMs: dueMs, everyMs, fault, kind }: Entry) =>
    kind === "failed" || (fault === undefined && dueMs !== null && dueMs > dateMs + (everyMs ? -1000 : 10_000))
  if (!outbox.every(isAtRest)) return yield* Effect.delay(Effect.fail("under way"), 500)
  const diaries = new Map(yield* Effect.forEach([...places.map(nameOf), "workers/0"], readDiary))
  if (withoutRepeating(yield* readOutbox) !== withoutRepeating(outbox)) return yield* Effect.fail("under way")
  return { dateMs, diaries, outbox }
})

/** The clients of one day. */
export const makeWorkload = (range: Range) => {
  const requests: Array<Request> = []
  const give = (calls: Request["calls"], aborts = false) => {
    const request: Request = { calls, outcome: "unknown" }
    requests.push(request)
    return submit(request, aborts)
  }
  let judge: Judge | undefined
  const ask = Effect.gen(function* () {
    const dice = new Dice(yield* Random.Random)
    const calls = Array.from({ length: range === "all" && dice.isDrawn(0.2) ? 2 : 1 }, (_, at) => ({
      to: placeOf(dice),
      order: drawOrder(dice, range, `${requests.length}${"ab"[at]}`, dice.oneOf(1, 1, 2)),
    }))
    yield* Effect.ensuring(give(calls, dice.isDrawn(0.2)), Effect.sleep(200))
  })
  return {
    give,
    act: () => Effect.replicateEffect(ask, 4, { concurrency: 4 }),
    look: () => Effect.map(readEnding, (ending) => judge = new Judge(requests, places, ending)),
    verdict: () => judge?.violations.slice(0, 5) ?? [],
    judged: () => judge?.judged ?? {},
  }
}
