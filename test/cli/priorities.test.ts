/** Which subjects of a program `check` simulates first, and what its verdict says about their days. */
import { expect, it } from "@effect/vitest"
import { ConfigProvider, Effect } from "effect"
import type { Invariant } from "@synod/synod"
import { linesOf } from "../../src/cli/check/daysVerdict.ts"
import { prioritiesOf } from "../../src/cli/check/priorities.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import { Choice, isOwnService } from "../../src/cli/subjects.ts"
import { Coverage, type Subject } from "../../src/testing/campaign/mod.ts"
import { atRestInWords } from "../../src/testing/campaign/services/Suite.ts"
import * as Tickets from "../applications/tickets.ts"
import { Tally } from "./tally.ts"

const { invariants, services } = Tickets.program()
const program = { services: [...services, Tally], invariants, subjects: [] }

const prioritiesWith = (environment: object) =>
  Effect.flatMap(
    Choice,
    ({ usual }) =>
      prioritiesOf(usual.filter(({ tested }) => tested !== undefined && isOwnService(tested.service.name, program))),
  )
    .pipe(
      Effect.provideService(Extensions, program),
      Effect.provideService(ConfigProvider.ConfigProvider, ConfigProvider.fromUnknown(environment)),
    )

const namesOf = (subjects: ReadonlyArray<Subject>) => subjects.map(({ name }) => name)

it.effect("the program goes first under its own protocol, and types that run together count once", () =>
  Effect.gen(function* () {
    const usual = yield* prioritiesWith({})
    expect(namesOf(usual.first)).toEqual(["show", "tally", "partitions"])
    expect(namesOf(usual.later)).toEqual(["show-raft", "show-viewstamped", "tally-raft", "tally-viewstamped"])
    expect(usual.alike.get("show")).toEqual(["order", "payment"])
    expect(namesOf((yield* prioritiesWith({ SYNOD_PROTOCOL: "raft" })).first))
      .toEqual(["show-raft", "tally-raft", "partitions"])
  }))

/** The verdict after one day of each of these subjects, which has judged things so many times. */
const verdictAfter = Effect.fnUntraced(function* (days: Record<string, Record<string, number>>) {
  const priorities = yield* prioritiesWith({})
  const coverage = [...priorities.first, ...priorities.later].map((subject): Coverage.Coverage => {
    const counts = days[subject.name]
    const judged = Object.entries({ ...counts }).map(([what, times]) => [what, { times, days: Math.min(1, times) }])
    return { ...Coverage.none(subject), days: counts === undefined ? 0 : 1, judged: Object.fromEntries(judged) }
  })
  return linesOf(coverage, priorities, program).map((line) => line.join(": "))
})

it.effect("the verdict lists what no day has reached, and the subjects without a day", () =>
  Effect.gen(function* () {
    const atRest = atRestInWords(invariants.find(({ isAtRest }) => isAtRest) as Invariant.Invariant)
    expect(yield* verdictAfter({ show: { Pay: 0, Return: 0, [atRest]: 0 }, "show-raft": { Pay: 3, Return: 0 } }))
      .toEqual([
        expect.stringContaining("searched: show, order, payment: 1 simulated day"),
        "unfinished: tally: no simulated day has ended",
        "unfinished: partitions: no simulated day has ended",
        expect.stringContaining("searched: show-raft, order-raft"),
        "notJudged: other protocols, which got no simulated day: show-viewstamped, tally-raft, tally-viewstamped",
        "notJudged: Return (days of show, show-raft)",
        expect.stringContaining("notJudged: splits, and messages between partitions"),
      ])
    expect((yield* verdictAfter({ partitions: {} })).join()).not.toContain("between partitions")
  }))
