/**
 * Writes a story as a test for its author's project.
 *
 * @module
 */
import type { Schema } from "effect"
import { isArray } from "../../../trace/words.ts"
import type { Step } from "../Step.ts"
import type { Rules } from "../world/Rules.ts"
import { pathTo, type Problem, type Reached, type World } from "../world/World.ts"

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

/** A test runs the code of a job only if that calls the cluster. Other jobs get their results written out. */
const stepOf = ({ jobs }: Rules, { last: { event, step } }: Reached): Step =>
  event._tag === "Ended" && step._tag === "JobEnd" && !jobs.hasStandIn(event.job) && !jobs.calling.has(step.job)
    ? { ...step, result: JSON.parse(event.ending.result) }
    : step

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
  const calling = [...rules.jobs.calling].sort()
  const steps = pathTo(world).map((one) => `      ${literal(JSON.parse(JSON.stringify(stepOf(rules, one))))},`)
  return [
    'import { test } from "node:test"',
    'import { replayStory } from "@synod/synod/testing"',
    'import { Effect } from "effect"',
    `import { ${imports} } from ${JSON.stringify(module)}`,
    "",
    `test(${JSON.stringify(titleOf(problem))}, () =>`,
    ...calling.length > 0 ? ["  // The jobs in runJobs run their own code, up to its first promise."] : [],
    `  replayStory({ ${imports}${calling.length > 0 ? `, runJobs: ${literal(calling)}` : ""} }, {`,
    `    seed: ${world.seed},`,
    "    steps: [",
    ...steps,
    "    ],",
    "  }).pipe(Effect.runPromise))",
  ].join("\n")
}
