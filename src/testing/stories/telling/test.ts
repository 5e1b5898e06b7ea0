/**
 * Writes a story as a test for its author's project.
 *
 * @module
 */
import { type Schema, Struct } from "effect"
import { isArray } from "../../../trace/words.ts"
import { textsAnswered } from "../search/Renaming.ts"
import type { Step, Story } from "../Step.ts"
import type { Rules } from "../world/Rules.ts"
import { pathTo, type Problem, type Reached, storyOf, type World } from "../world/World.ts"

/** JSON as an author would write it in TypeScript. */
const literal = (json: Schema.Json): string => {
  if (json === null || typeof json !== "object") return JSON.stringify(json)
  if (isArray(json)) return `[${json.map(literal).join(", ")}]`
  const fields = Object.entries(json).map(([name, value]) => `${nameInLiteral(name)}: ${literal(value)}`)
  return fields.length === 0 ? "{}" : `{ ${fields.join(", ")} }`
}

const nameInLiteral = (name: string): string => {
  if (name === "__proto__") return '["__proto__"]'
  return /^[A-Za-z_$][\w$]*$/.test(name) ? name : JSON.stringify(name)
}

/** The last step to a world. If a job's own code has decided it, it spells out what that has done, and when. */
const stepsOf = ({ jobs }: Rules, { last: { before, event, step }, nowMs }: Reached): ReadonlyArray<Step> => {
  const job = "job" in event ? event.job : undefined
  if (job === undefined || !("job" in step) || jobs.hasStandIn(job)) return [step]
  const sleep = nowMs > before.nowMs ? [{ _tag: "Wait", ms: nowMs - before.nowMs } as const] : []
  if (event._tag === "Ended") return [...sleep, { ...step, result: JSON.parse(event.ending.result) }]
  if (event._tag !== "Called" && event._tag !== "Lost") return [...sleep, step]
  const { idempotencyKey } = event.request
  const call = { ...Struct.omit(event.call, ["_tag"]), ...idempotencyKey !== undefined && { idempotencyKey } }
  return [...sleep, { ...step, call: { ...call, answer: event._tag === "Lost" ? null : event.exit } }]
}

/** Notes the answer to a client's call if the story uses one of its texts only later, as it would an id. */
const withAnswer = (step: Step, at: Reached, all: ReadonlyArray<Step>): Step => {
  const answered = textsAnswered(at)
  const isIn = (steps: ReadonlyArray<Step>, text: string) => JSON.stringify(steps).includes(JSON.stringify(text))
  const isId = (text: string) => !isIn(all.slice(0, at.depth), text) && isIn(all.slice(at.depth), text)
  return step._tag === "Call" && answered.some(isId) ? { ...step, answered } : step
}

/** The story of a world in a form that needs no job's own code. */
export const recordedStoryOf = (rules: Rules, world: World): Story => ({
  seed: world.seed,
  recordedJobs: [...rules.jobs.followed].sort(),
  ...world.problem?.kind === "rest" && { isAtRest: true },
  steps: pathTo(world).flatMap((one) => stepsOf(rules, one).map((step) => withAnswer(step, one, storyOf(world).steps))),
})

/** The options of `main` that the test imports. */
export const importsOf = ({ program: { invariants = [], standIns = [] } }: Rules): ReadonlyArray<string> => [
  ...invariants.length > 0 ? ["invariants"] : [],
  "services",
  ...standIns.length > 0 ? ["standIns"] : [],
]

const titleOf = ({ kind, name }: Problem): string =>
  ({ invariant: name, rest: name, defect: `${name} does not die`, endless: "all work comes to an end" })[kind]

/** The source of the test. `module` is the path from which it imports the program. */
export const testOf = (rules: Rules, world: World, problem: Problem, module: string): string => {
  const imports = importsOf(rules).join(", ")
  const { isAtRest = false, recordedJobs = [], seed, steps } = recordedStoryOf(rules, world)
  const ofJobs = [
    "    // The code of these jobs does not run here. If you fix the bug in one, give it a stand-in.",
    `    recordedJobs: ${literal(recordedJobs)},`,
  ]
  return [
    'import { test } from "node:test"',
    'import { replayStory } from "@synod/synod/testing"',
    'import { Effect } from "effect"',
    `import { ${imports} } from ${JSON.stringify(module)}`,
    "",
    `test(${JSON.stringify(titleOf(problem))}, () =>`,
    `  replayStory({ ${imports} }, {`,
    `    seed: ${seed},`,
    ...isAtRest ? ["    isAtRest: true,"] : [],
    ...recordedJobs.length > 0 ? ofJobs : [],
    "    steps: [",
    ...steps.map((step) => `      ${literal(JSON.parse(JSON.stringify(step)))},`),
    "    ],",
    "  }).pipe(Effect.runPromise))",
  ].join("\n")
}
