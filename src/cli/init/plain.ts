/**
 * The project that `init` writes by default: an actor, a client and a test.
 *
 * @module
 */
import { release } from "../../serve/version.ts"
import * as Containers from "../containers.ts"
import {
  block,
  checks,
  compilerOptions,
  effect,
  type Files,
  forAgents,
  ignoreFiles,
  inContainers,
  installedManual,
  json,
  lines,
  manifestOf,
  npmCommands,
  onBothRuntimes,
  type Project,
  start,
  type Task,
} from "./Project.ts"

const tasks: ReadonlyArray<Task> = [
  start("a cluster of three nodes on this machine"),
  ["client", "node client.ts", "deno run -A client.ts", "calls it, from another terminal"],
  ...checks,
  ["dev", "node main.ts dev", "deno run -A main.ts dev", "in place of start: one node that restarts after each edit"],
]

const common = (name: string, image: Containers.Image, ...paragraphs: ReadonlyArray<string>): Files => {
  const run = image.run.join(" ")
  return {
    "README.md": [
      `# ${name}\n`,
      "Replicated actors, made with Synod. Begin with `service.ts`.\n",
      ...paragraphs,
      ...inContainers(run, [`${run} --env-file=.env client.ts`, "calls the cluster"]),
    ].join("\n"),
    ...ignoreFiles(),
    ...Containers.filesOf(image),
  }
}

/** A project for Node and for Deno, which installs the tarball. */
export const withTarball = (name: string): Project => ({
  example: "starter",
  hasTarball: true,
  variables: "",
  commands: npmCommands(tasks),
  files: {
    "package.json": manifestOf(name, tasks, {}),
    "tsconfig.json": json({ compilerOptions }),
    "AGENTS.md": forAgents(installedManual),
    ...common(name, Containers.onNode, ...onBothRuntimes(tasks)),
  },
})

/** A project for Deno, which links a clone of Synod. */
export const withClone = (name: string, clone: string): Project => {
  const commands = lines(tasks.map(([task, , , does]) => [`deno task ${task}`, does]))
  const config = {
    links: [clone],
    imports: { "@synod/synod": `jsr:@synod/synod@${release}`, effect: `npm:effect@${effect}` },
    tasks: Object.fromEntries(tasks.map(([task, , onDeno]) => [task, onDeno])),
  }
  const manual =
    `The manual is in \`${clone}/docs\`. For Node, run \`synod init\` from the tarball, as \`installing.md\` there says.\n`
  return {
    example: "starter",
    hasTarball: false,
    variables: "",
    commands,
    files: {
      "deno.json": json(config),
      "AGENTS.md": forAgents(`${clone}/docs`),
      ...common(name, Containers.onDeno(clone), block(commands), manual),
    },
  }
}
