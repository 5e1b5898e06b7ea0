/**
 * The node of `synod dev`. It opens its disk only if the program fits the data.
 *
 * @module
 */
import { cpSync, existsSync, readdirSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { Console, Effect } from "effect"
import { makeDataDirectory, writing } from "../../internal/files.ts"
import { watchHandlers } from "../../replicated/machine/service/unrun.ts"
import { defaultProtocol } from "../../serve/settings/settings.ts"
import { filesOf } from "../../storage/sqlite/files.ts"
import { Extensions } from "../Extensions.ts"
import { printWords } from "../output.ts"
import { lineOf, ofSoleNode } from "../preflight.ts"
import { serve } from "../serve.ts"
import { isData } from "../start.ts"
import { exitCodes, nodeName, type Options } from "./dev.ts"
import * as DotEnv from "./dotEnv.ts"

/** Copies the disk to where a further `dev --directory` finds it. */
const keepCopy = Effect.fnUntraced(function* (directory: string) {
  const copy = join(directory, `${nodeName}-${new Date().toISOString().replace(/:|\..*/g, "")}`)
  yield* makeDataDirectory(copy, isData)
  yield* writing(copy, () => cpSync(join(directory, nodeName), join(copy, nodeName), { recursive: true }))
  yield* Console.log(`Copied the data before it is converted. To go back to that copy, run dev --directory ${copy}`)
})

const isCopy = (name: string): boolean => name.startsWith(`${nodeName}-`) && isData(name)

/** The ways out if the program does not fit the data. */
const curesIn = (directory: string, mayMigrate: boolean): string => {
  const copy = readdirSync(directory).filter(isCopy).sort().at(-1)
  return [
    "This code does not fit the data. The data is unchanged, and the node is stopped. You can:",
    `undo the edit${mayMigrate ? ", or add a migration (docs/changing-a-service.md)" : ""}`,
    ...copy === undefined
      ? []
      : [`use the data from before the last migration: dev --directory ${join(directory, copy)}`],
    `start with no data: remove ${join(directory, nodeName)}, and save again`,
  ].join("\n  - ")
}

/** Prints what the program meets in the data. Returns an exit code if it must not run. */
const check = Effect.fnUntraced(function* ({ directory, migrate }: Options) {
  const findings = yield* ofSoleNode(join(directory, nodeName))
  for (const finding of findings) yield* printWords([lineOf(finding)])
  const cures = () => curesIn(directory, !findings.some(({ hasOtherKeys }) => hasOtherKeys))
  if (findings.some(({ fails }) => fails)) return yield* Effect.as(Console.log(cures()), exitCodes.unfit)
  if (!findings.some(({ kind }) => kind === "migration")) return undefined
  return migrate ? yield* Effect.as(keepCopy(directory), undefined) : exitCodes.mustAsk
})

/**
 * The variables that configure the node. The tokens in `.env` count only once a service is open, because a token is what tells
 * its guests from other callers. Until then only this machine reaches the node, and its clients need none.
 */
const environmentOf = Effect.fnUntraced(function* (givenTokens: ReadonlyArray<string>) {
  const open = (yield* Extensions).services.find(({ open }) => open === true)
  if (open === undefined) return DotEnv.withOnlyTokens(givenTokens, process.env)
  if (process.env.SYNOD_TOKEN !== undefined && !givenTokens.includes("SYNOD_TOKEN")) {
    yield* Console.log(`"${open.name}" is open, so everything that is not open needs SYNOD_TOKEN from .env.`)
  }
  return process.env
})

/** Checks the data, and then serves it. */
export const run = Effect.fnUntraced(function* (options: Options, givenTokens: ReadonlyArray<string>) {
  const directory = join(options.directory, nodeName)
  const hasDisk = existsSync(filesOf(directory).database)
  const code = hasDisk
    ? yield* check(options)
    : yield* Effect.as(makeDataDirectory(options.directory, isData), undefined)
  // A timer of the program would keep this process alive.
  if (code !== undefined) return process.exit(code)
  const flags = {
    node: nodeName,
    members: `${nodeName}=127.0.0.1:${options.port}:${options.port + 100}`,
    secret: crypto.randomUUID(),
    protocol: defaultProtocol,
    directory,
    disk: hasDisk ? "existing" : "new",
    // A node that starts waits for up to the difference before it stands for election.
    electionTimeoutMin: "500 millis",
    electionTimeoutMax: "510 millis",
  }
  yield* watchHandlers
  return yield* serve({ flags, environment: yield* environmentOf(givenTokens) }, "dev")
}, Effect.scoped)
