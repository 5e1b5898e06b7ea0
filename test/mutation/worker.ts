/** Simulates days in an instrumented copy of the project. It reads tasks and prints answers, as lines of JSON. */
import process from "node:process"
import { createInterface } from "node:readline"
import { Effect, Schema } from "effect"
import { Subjects } from "../../src/cli/subjects.ts"
import { Team, Verdict } from "../../src/testing/campaign/mod.ts"
import { type Answer, Task } from "./messages.ts"
import { seen } from "./probe.ts"

const team = Team.alone(Effect.runSync(Subjects))
const decode = Schema.decodeSync(Schema.fromJsonString(Task))

/** A mutant that changes the value of a constant changes every day. */
const whileLoading = [...seen.changing]

for await (const line of createInterface({ input: process.stdin })) {
  const { maxCalls = Infinity, ...day } = decode(line)
  Object.assign(seen, { changing: new Set(whileLoading), calls: 0, maxCalls })
  const before = process.cpuUsage()
  const { violations } = await Effect.runPromise(team.live({ ...day, durationMs: 60_000 }))
  const { system, user } = process.cpuUsage(before)
  const violation = violations.find(({ kind }) => kind === "safety") ?? violations[0]
  const answer: Answer = {
    violation: violation === undefined ? null : Verdict.format(violation).replace(/\s+/g, " ").slice(0, 200),
    changing: [...seen.changing],
    calls: seen.calls,
    cpuMs: Math.round((system + user) / 1000),
  }
  console.log(JSON.stringify(answer))
}
