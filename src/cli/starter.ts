/**
 * The files of a new project besides its code, which is in `examples/starter`.
 *
 * @module
 */
import { release } from "../serve/version.ts"

/** Texts, by the names of their files. */
export interface Files {
  readonly [name: string]: string
}

/** How a project gets Synod, and how it is run. */
export interface Starter {
  readonly files: Files
  /** The commands to type in its directory, each with a comment. */
  readonly commands: string
}

const effect = "4.2.1"

/** The tarball that a project keeps, since the package is in no registry. */
export const tarball = `synod-synod-${release}.tgz`

const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`

/** Each task's arguments for Node and for Deno, and what it does. */
const tasks = [
  ["start", "node main.ts start", "deno run -A main.ts start", "a cluster of three nodes on this machine"],
  ["client", "node client.ts", "deno run -A client.ts", "calls it, from another terminal"],
  ["test", "node --test", "deno test -A", "the tests"],
  ["check", "tsc", "deno check", "the types"],
  [
    "simulate",
    "node main.ts simulate --service stock",
    "deno run -A main.ts simulate --service stock",
    "days of simulated faults",
  ],
] as const

const lines = (rows: ReadonlyArray<readonly [command: string, comment: string]>): string => {
  const width = Math.max(...rows.map(([command]) => command.length))
  return rows.map(([command, comment]) => `${command.padEnd(width)}   # ${comment}`).join("\n")
}

const block = (commands: string): string => `\`\`\`sh\n${commands}\n\`\`\`\n`

const common = (name: string, ...paragraphs: ReadonlyArray<string>): Files => ({
  "README.md": [`# ${name}\n`, "A replicated service, made with Synod. Begin with `service.ts`.\n", ...paragraphs].join(
    "\n",
  ),
  ".gitignore": "node_modules\n.synod\n*.trace.json\n",
})

const compilerOptions = {
  target: "es2024",
  lib: ["esnext"],
  types: ["node"],
  module: "nodenext",
  strict: true,
  noEmit: true,
  allowImportingTsExtensions: true,
  verbatimModuleSyntax: true,
  erasableSyntaxOnly: true,
  skipLibCheck: true,
}

/** A project for Node and for Deno, which installs the tarball. */
export const withTarball = (name: string): Starter => {
  const commands = lines([
    ["npm install", "once"],
    ...tasks.map(([task, , , does]) => [`npm run ${task}`, does] as const),
  ])
  const manifest = {
    name,
    private: true,
    type: "module",
    engines: { node: ">=24.3.0" },
    scripts: Object.fromEntries(tasks.map(([task, onNode]) => [task, onNode])),
    dependencies: { "@synod/synod": `file:${tarball}`, effect },
    devDependencies: { "@types/node": "24.19.3", typescript: "7.1.2" },
  }
  const onDeno = lines(tasks.map(([, , onDeno, does]) => [onDeno, does]))
  return {
    commands,
    files: {
      "package.json": json(manifest),
      "tsconfig.json": json({ compilerOptions }),
      ...common(
        name,
        "On Node 24.3 or later:\n",
        block(commands),
        "On Deno, after `npm install`:\n",
        block(onDeno),
        "The manual is in `node_modules/@synod/synod/docs`.\n",
      ),
    },
  }
}

/** A project for Deno, which links a clone of Synod. */
export const withClone = (name: string, clone: string): Starter => {
  const commands = lines(tasks.map(([task, , , does]) => [`deno task ${task}`, does]))
  const config = {
    links: [clone],
    imports: { "@synod/synod": `jsr:@synod/synod@${release}`, effect: `npm:effect@${effect}` },
    tasks: Object.fromEntries(tasks.map(([task, , onDeno]) => [task, onDeno])),
  }
  const manual =
    `The manual is in \`${clone}/docs\`. For Node, run \`synod init\` from the tarball, as \`installing.md\` there says.\n`
  return { commands, files: { "deno.json": json(config), ...common(name, block(commands), manual) } }
}
