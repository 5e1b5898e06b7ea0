/** An operator runs `synod partitions` until all of them serve, and does what it says. */
import { Array as Arr, Effect, Equal, Schedule } from "effect"
import { buckets, rangeAt } from "../../../src/model/Partition.ts"
import { summaryOf, survey } from "../../../src/partitions/operator/survey.ts"
import { curesByDeploy } from "./deploys.ts"
import { type Cure, type Operator, patienceMs } from "./Operator.ts"
import { resume } from "./restores.ts"

/** It asks every partition, since any may have missed some news. */
const complaintsOf = Effect.fnUntraced(function* (operator: Operator) {
  const all = yield* Effect.forEach(operator.partitions, (cluster) => Effect.flatMap(operator.connect(cluster), survey))
  const idle = Arr.flatMapNullishOr(all.flat(), summaryOf).filter(({ state }) => state !== "serving")
  return Arr.dedupe(idle.map(({ notes, number, state }) => `partition ${number} (${state}) ${notes.join(", and ")}`))
}, Effect.scoped)

const checkOwners = Effect.fnUntraced(function* (operator: Operator) {
  const reports = yield* Effect.forEach(operator.partitions, (cluster) => operator.reportAt(cluster))
  const numbers = reports.map(({ number }) => number)
  if (new Set(numbers).size < numbers.length) {
    return yield* operator.story.violated(`two partitions have one number: ${numbers.join(", ")}`)
  }
  const ranges = reports.map(({ directory, from }) => rangeAt(directory, from)).sort((a, b) => a.from - b.from)
  if (!Equal.equals([0, ...ranges.map(({ to }) => to)], [...ranges.map(({ from }) => from), buckets])) {
    return yield* operator.story.violated(`not every bucket has one owner: ${JSON.stringify(ranges)}`)
  }
})

export const cureOfMove = (operator: Operator): Cure => ({
  name: "naming the new addresses",
  words: /run "synod partitions resume"/,
  isDue: operator.hasMoved,
  follow: () => resume(operator, false, () => []),
})

export const inspect = Effect.fnUntraced(function* (operator: Operator) {
  const schedule = Schedule.upTo(Schedule.exponential("500 millis"), { duration: patienceMs })
  while (true) {
    const complaints = yield* Effect.repeat(complaintsOf(operator), { while: ({ length }) => length > 0, schedule })
    if (complaints.length === 0) return yield* checkOwners(operator)
    yield* operator.cure(complaints.join("; "), [...curesByDeploy(operator), cureOfMove(operator)])
  }
})
