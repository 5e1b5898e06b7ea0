/**
 * Writes a new project, which uses the very Synod that runs the command. Its code comes from `examples/starter`.
 *
 * @module
 */
import { basename, join, posix, relative, resolve } from "node:path"
import { fileURLToPath } from "node:url"
import { gzipSync } from "node:zlib"
import { Console, Effect, FileSystem, Stream } from "effect"
import * as Tar from "effect/encoding/Tar"
import type { PlatformError } from "effect/PlatformError"
import * as Durable from "../internal/durable.ts"
import { escape } from "../internal/escape.ts"
import { type NotWritten, problemOf, writing } from "../internal/files.ts"
import { release } from "../serve/version.ts"
import * as Containers from "./containers.ts"
import { type CommandFailed, failure } from "./failure.ts"

/** Texts, by the names of their files. */
interface Files {
  readonly [name: string]: string
}

/** How a project gets Synod, and how it is run. */
interface Starter {
  readonly files: Files
  /** The commands to type in its directory, each with a comment. */
  readonly commands: string
}

const effect = "4.2.3"

/** The tarball that a project keeps, since the package is in no registry. */
const tarball = `synod-synod-${release}.tgz`

const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`

/** Each task's arguments for Node and for Deno, and what it does. */
const tasks = [
  [
    "start",
    "node --env-file-if-exists=.env main.ts start",
    "deno run -A --env-file main.ts start",
    "a cluster of three nodes on this machine",
  ],
  ["client", "node client.ts", "deno run -A client.ts", "calls it, from another terminal"],
  ["test", "node --test", "deno test -A", "the tests"],
  ["types", "tsc", "deno check", "the types"],
  ["check", "node main.ts check", "deno run -A main.ts check", "two minutes of simulated faults"],
  ["dev", "node main.ts dev", "deno run -A main.ts dev", "in place of start: one node that restarts after each edit"],
] as const

const lines = (rows: ReadonlyArray<readonly [command: string, comment: string]>): string => {
  const width = Math.max(...rows.map(([command]) => command.length))
  return rows.map(([command, comment]) => `${command.padEnd(width)}   # ${comment}`).join("\n")
}

const block = (commands: string): string => `\`\`\`sh\n${commands}\n\`\`\`\n`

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

const patterns = (anywhere: string, atTheTop: string): string =>
  [...ignored.anywhere.map((name) => `${anywhere}${name}\n`), ...ignored.atTheTop.map((name) => `${atTheTop}${name}\n`)]
    .join("")

/** The README's paragraphs about Compose. `run` is the command that runs a module. */
const inContainers = (run: string): ReadonlyArray<string> => [
  "## In containers\n",
  "The file `.env` has the nodes' secret, and the tokens of clients and of the operator. Git ignores it.\n",
  block(lines([
    ["EMPTY_VOLUME=new docker compose up --build --wait", "the first start"],
    ["docker compose up --wait", "right after it, so that a lost volume cannot pass for a new one"],
    [`${run} --env-file=.env client.ts`, "calls the cluster"],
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
const forAgents = (manual: string): string =>
  `# Working on this project

It uses Synod and Effect 4, and both may differ from what you know. Read the manual in \`${manual}\` before you write code. Begin with
\`tutorial.md\` and \`actors.md\`; \`README.md\` there lists the other pages.

- A handler cannot wait. Use a message to reach another actor, a timer for later work, and a job for anything outside the cluster.
- Stored data outlives the code. Read \`changing-a-service.md\` before you change a name, a key or a Schema.
- After each change, run the tests and check the types. This project's README has the commands.
`

const common = (name: string, image: Containers.Image, ...paragraphs: ReadonlyArray<string>): Files => ({
  "README.md": [
    `# ${name}\n`,
    "Replicated actors, made with Synod. Begin with `service.ts`.\n",
    ...paragraphs,
    ...inContainers(image.run.join(" ")),
  ].join("\n"),
  ".gitignore": patterns("", "/"),
  ".dockerignore": `.git\n${patterns("**/", "")}`,
  ...Containers.filesOf(image),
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
const withTarball = (name: string): Starter => {
  const commands = lines([
    ["npm install", "once"],
    ...tasks.map(([task, , , does]) => [`npm run ${task}`, does] as const),
  ])
  const manifest = {
    name,
    private: true,
    type: "module",
    engines: { node: ">=26.0.0" },
    scripts: Object.fromEntries(tasks.map(([task, onNode]) => [task, onNode])),
    dependencies: { "@synod/synod": `file:${tarball}`, effect },
    devDependencies: { "@types/node": "26.6.13", typescript: "7.1.2" },
  }
  const onDeno = lines(tasks.map(([, , onDeno, does]) => [onDeno, does]))
  const manual = "node_modules/@synod/synod/docs"
  return {
    commands,
    files: {
      "package.json": json(manifest),
      "tsconfig.json": json({ compilerOptions }),
      "AGENTS.md": forAgents(manual),
      ...common(
        name,
        Containers.onNode,
        "On Node 26 or later:\n",
        block(commands),
        "On Deno, after `npm install`:\n",
        block(onDeno),
        `The manual is in \`${manual}\`.\n`,
      ),
    },
  }
}

/** A project for Deno, which links a clone of Synod. */
const withClone = (name: string, clone: string): Starter => {
  const commands = lines(tasks.map(([task, , , does]) => [`deno task ${task}`, does]))
  const config = {
    links: [clone],
    imports: { "@synod/synod": `jsr:@synod/synod@${release}`, effect: `npm:effect@${effect}` },
    tasks: Object.fromEntries(tasks.map(([task, , onDeno]) => [task, onDeno])),
  }
  const manual =
    `The manual is in \`${clone}/docs\`. For Node, run \`synod init\` from the tarball, as \`installing.md\` there says.\n`
  return {
    commands,
    files: {
      "deno.json": json(config),
      "AGENTS.md": forAgents(`${clone}/docs`),
      ...common(name, Containers.onDeno(clone), block(commands), manual),
    },
  }
}

const noProject = (directory: string, problem: string): CommandFailed =>
  failure(`cannot write a project to "${directory}": ${problem}`)

/** The package runs from `dist/src`, and a clone from `src`. */
const isBuilt = import.meta.url.endsWith(".js")
const root = fileURLToPath(new URL(isBuilt ? "../../.." : "../..", import.meta.url))

/** The files below a directory of the package, as entries of its tarball. */
const entriesIn: (directory: string) => Effect.Effect<ReadonlyArray<Tar.Entry>, PlatformError, FileSystem.FileSystem> =
  Effect.fnUntraced(function* (directory) {
    const files = yield* FileSystem.FileSystem
    const entries: Array<Tar.Entry> = []
    for (const name of (yield* files.readDirectory(join(root, directory))).toSorted()) {
      if (name === "node_modules") continue
      const path = posix.join(directory, name)
      const { mode, type } = yield* files.stat(join(root, path))
      if (type === "Directory") entries.push(...yield* entriesIn(path))
      else entries.push(Tar.file(`package/${path}`, yield* files.readFile(join(root, path)), { mode: mode & 0o755 }))
    }
    return entries
  })

/** Packs the installed package again. */
const pack = Stream.fromIterableEffect(entriesIn(".")).pipe(
  Stream.pipeThroughChannel(Tar.encode()),
  Stream.catchTag("TarError", (error) => Stream.die(error)),
  Stream.mkUint8Array,
  Effect.map((archive) => gzipSync(archive)),
)

/** A name that npm takes. */
const nameOf = (directory: string): string =>
  basename(resolve(directory)).toLowerCase().match(/[a-z0-9]+/g)?.join("-") ?? "service"

const write = Effect.fnUntraced(function* (directory: string) {
  const files = yield* FileSystem.FileSystem
  const refuse = (problem: string) => noProject(directory, problem)
  if (directory === "") return yield* refuse("name a directory, or . for this one")
  if (yield* files.exists(directory)) {
    if ((yield* files.stat(directory)).type !== "Directory") return yield* refuse("it is a file; choose another name")
    const [first] = (yield* files.readDirectory(directory)).toSorted()
    if (first !== undefined) {
      return yield* refuse(`it is not empty (it holds "${first}"); choose a new or an empty directory`)
    }
  }
  const packed = isBuilt ? yield* pack : undefined
  const code = join(root, "examples", "starter")
  const sources = yield* files.readDirectory(code)
  yield* files.makeDirectory(directory, { recursive: true })
  const name = nameOf(directory)
  const starter = isBuilt ? withTarball(name) : withClone(name, relative(yield* files.realPath(directory), root))
  const add = (file: string, text: string) => files.writeFileString(join(directory, file), text, { flag: "wx" })
  for (const file of sources) yield* add(file, yield* files.readFileString(join(code, file)))
  for (const [file, text] of Object.entries(starter.files)) yield* add(file, text)
  if (packed !== undefined) yield* files.writeFile(join(directory, tarball), packed, { flag: "wx" })
  yield* writing(join(directory, ".env"), (path) => Durable.write(path, Containers.makeSecrets()))
  return starter.commands
})

/** Writes the project to a new or an empty directory, and prints what to do next. */
export const init = (
  directory: string,
): Effect.Effect<void, CommandFailed | NotWritten, FileSystem.FileSystem> =>
  write(directory).pipe(
    Effect.catchTag("PlatformError", (error) => noProject(directory, `${problemOf(error)}; choose another path`)),
    Effect.flatMap((commands) =>
      Console.log(
        `Wrote a project to ${escape(resolve(directory))}. In that directory, run:\n\n${commands.replace(/^/gm, "  ")}`,
      )
    ),
  )
