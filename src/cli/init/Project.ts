/**
 * What a template gives `init`, and the parts that all templates share.
 *
 * @module
 */
import * as Tarball from "./tarball.ts"

/** Texts, by the names of their files. */
export interface Files {
  readonly [name: string]: string
}

export interface Project {
  /** The directory in `examples` that has its code. */
  readonly example: string
  /** Its other files. */
  readonly files: Files
  /** Whether it installs Synod from a tarball of its own. Otherwise it links the clone. */
  readonly hasTarball: boolean
  /** What `.env` has after the secrets. */
  readonly variables: string
  /** The commands to type in its directory, each with a comment. */
  readonly commands: string
}

export type Line = readonly [command: string, comment: string]

export type Task = readonly [name: string, onNode: string, onDeno: string, comment: string]

/** The tasks that check a project. */
export const checks: ReadonlyArray<Task> = [
  ["test", "node --test", "deno test -A", "the tests"],
  ["types", "tsc", "deno check", "the types"],
  ["check", "node main.ts check", "deno run -A main.ts check", "two minutes of simulated faults"],
]

/** The task that starts a cluster with the variables of `.env`. */
export const start = (comment: string): Task => [
  "start",
  "node --env-file-if-exists=.env main.ts start",
  "deno run -A --env-file main.ts start",
  comment,
]

export const effect = "4.2.3"

/** Where a project with the tarball has the manual. */
export const installedManual = "node_modules/@synod/synod/docs"

export const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`

/** Commands with their comments in a column. */
export const lines = (rows: ReadonlyArray<Line>): string => {
  const width = Math.max(...rows.map(([command]) => command.length))
  return rows.map(([command, comment]) => `${command.padEnd(width)}   # ${comment}`).join("\n")
}

export const block = (commands: string): string => `\`\`\`sh\n${commands}\n\`\`\`\n`

/** What belongs neither in git nor in an image: packages, disks, secrets, keys, and files with the clients' data. */
const ignored = {
  anywhere: [
    "node_modules",
    ".synod",
    ".env",
    "*.key",
    "*.pem",
    "*.backup",
    "*.backup.gz",
    "*.partial",
    "*.trace.json",
    "*.trace.html",
  ],
  atTheTop: ["keys", "data"],
}

const patterns = (anywhere: string, atTheTop: string, built: ReadonlyArray<string>): string =>
  [
    ...ignored.anywhere.map((name) => `${anywhere}${name}\n`),
    ...[...ignored.atTheTop, ...built].map((name) => `${atTheTop}${name}\n`),
  ].join("")

/** The files that keep those out, and also the directories that the project builds. */
export const ignoreFiles = (...built: ReadonlyArray<string>): Files => ({
  ".gitignore": patterns("", "/", built),
  ".dockerignore": `.git\n${patterns("**/", "", built)}`,
})

/** The README's paragraphs about Compose. `run` is the command that runs a module, and `visit` shows that the cluster works. */
export const inContainers = (run: string, visit: Line): ReadonlyArray<string> => [
  "## In containers\n",
  "The file `.env` has the nodes' secret, and the tokens of clients and of the operator. Git ignores it.\n",
  block(lines([
    ["EMPTY_VOLUME=new docker compose up --build --wait", "the first start"],
    ["docker compose up --wait", "right after it, so that a lost volume cannot pass for a new one"],
    visit,
    ["docker compose down", "stops the nodes, and keeps their volumes"],
    ["docker compose up --wait", "starts them again"],
    ["EMPTY_VOLUME=replaced docker compose up --wait b", "if b has lost its volume"],
  ])),
  "To deploy your changes, check them against the data, and replace a. Then do b and c:\n",
  block(`${run} --env-file=.env main.ts preflight && docker compose up --build --wait a`),
  "To back up:\n",
  block(`${run} --env-file=.env main.ts backup today.backup`),
  "To restore, choose a name that no cluster has had, here `synod-2`. The old data stays in the volumes.\n",
  block(`docker compose down
for node in a b c; do
  docker compose run --rm -T --entrypoint "${run} main.ts" $node \\
    restore --from - --cluster synod-2 --node $node --directory /data/synod-2 < today.backup
done
echo SYNOD_CLUSTER=synod-2 >> .env
docker compose up --wait`),
]

/** What a coding agent must know first. `manual` is the directory of the pages. */
export const forAgents = (manual: string): string =>
  `# Working on this project

It uses Synod and Effect 4, and both may differ from what you know. Read the manual in \`${manual}\` before you write code. Begin with
\`tutorial.md\` and \`actors.md\`; \`README.md\` there lists the other pages.

- A handler cannot wait. Use a message to reach another actor, a timer for later work, and a job for anything outside the cluster.
- Stored data outlives the code. Read \`changing-a-service.md\` before you change a name, a key or a Schema.
- After each change, run the tests and check the types. This project's README has the commands.
`

export const compilerOptions = {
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

/** The `package.json` of a project with the tarball. `tools` are packages that its nodes do not need. */
export const manifestOf = (
  name: string,
  tasks: ReadonlyArray<Task>,
  tools: { readonly [name: string]: string },
): string =>
  json({
    name,
    private: true,
    type: "module",
    engines: { node: ">=26.0.0" },
    scripts: Object.fromEntries(tasks.map(([task, onNode]) => [task, onNode])),
    dependencies: { "@synod/synod": `file:${Tarball.name}`, effect },
    devDependencies: { "@types/node": "26.6.13", ...tools, typescript: "7.1.2" },
  })

/** The commands of a project with the tarball. */
export const npmCommands = (tasks: ReadonlyArray<Task>): string =>
  lines([["npm install", "once"], ...tasks.map(([task, , , does]): Line => [`npm run ${task}`, does])])

/** The README's paragraphs about those commands, on both runtimes. */
export const onBothRuntimes = (tasks: ReadonlyArray<Task>): ReadonlyArray<string> => [
  "On Node 26 or later:\n",
  block(npmCommands(tasks)),
  "On Deno, after `npm install`:\n",
  block(lines(tasks.map(([, , onDeno, does]) => [onDeno, does]))),
  `The manual is in \`${installedManual}\`.\n`,
]
