/** Simulates days in an instrumented copy of the project. It reads tasks and prints answers, as lines of JSON. */
import process from "node:process"
import { createInterface } from "node:readline"
import { Effect, Schema } from "effect"
import { live } from "../../src/testing/campaign/Day.ts"
import { multiPaxos, raft, Verdict, views, viewstamped, WorkerPool } from "../../src/testing/campaign/mod.ts"
import { plan } from "../../src/testing/campaign/Plan.ts"
import { type Answer, type Day, Task } from "./messages.ts"
import { none, turnOn } from "./probe.ts"

const subjects = [multiPaxos(), raft(), viewstamped(), views()]
const decode = Schema.decodeSync(Schema.fromJsonString(Task))
const whileLoading = [...turnOn(none).changes.keys()]

const simulate = Effect.fnUntraced(function* ({ seed, subject }: Day) {
  return yield* live(yield* plan(yield* WorkerPool.find(subjects, subject), seed), { endsAtViolation: true })
})

for await (const line of createInterface({ input: process.stdin })) {
  const { day, mutant, original } = decode(line)
  turnOn(mutant, original)
  const before = process.cpuUsage()
  const { verdict: { violations: [violation] } } = await Effect.runPromise(simulate(day))
  const { system, user } = process.cpuUsage(before)
  const { calls, changes } = turnOn(none)
  const answer: Answer = {
    violation: violation === undefined ? null : Verdict.format(violation).replace(/\s+/g, " ").slice(0, 200),
    changes: [...changes],
    whileLoading,
    calls,
    cpuMs: Math.round((system + user) / 1000),
  }
  console.log(JSON.stringify(answer))
}
