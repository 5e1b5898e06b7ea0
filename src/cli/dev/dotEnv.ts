/**
 * Reads the file `.env` for `synod dev`, with the parser of the runtime.
 *
 * @module
 */
import { existsSync, readFileSync, realpathSync } from "node:fs"
import process from "node:process"
import { parseEnv } from "node:util"
import { Record, Result } from "effect"
import { problemOf } from "../../internal/files.ts"
import { decode, notUtf8, oddCharacterIn } from "../../internal/text.ts"
import * as Self from "../self.ts"
import { envFilesOf, projectOf } from "./project.ts"

export type Variables = { readonly [name: string]: string | undefined }

/** These say which deployed cluster a node belongs to. The node of `dev` belongs to none of them. */
const ofDeployment = ["SYNOD_CLUSTER", "SYNOD_JOIN", "SYNOD_PARTITION"]

const tokens = ["SYNOD_TOKEN", "SYNOD_OPERATOR_TOKEN"]

/** Deno throws for a variable that is not in UTF-8. The command reports that later. */
const isSet = (name: string): boolean => Result.getOrElse(Result.try(() => process.env[name] !== undefined), () => true)

/** The tokens that this process had before `.env` was read: from the shell, or from the runtime's `--env-file`. */
export const givenTokens: ReadonlyArray<string> = tokens.filter(isSet)

/** Leaves out the tokens that are not among those given. */
export const withOnlyTokens = (given: ReadonlyArray<string>, variables: Variables): Variables =>
  Record.filter(variables, (_, name) => given.includes(name) || !tokens.includes(name))

/** The parser takes anything before `=` for a name, so a stray character or line would hide a variable. */
const problemWithName = (name: string): string | undefined => {
  if (/^[\w.-]+$/.test(name)) return undefined
  const odd = oddCharacterIn(name)
  const [start = ""] = /[\w.-]+/.exec(name) ?? []
  return `the name that begins with "${start}" has ${odd ?? "other characters than letters, digits and _"}: ` +
    "write each line as NAME=value"
}

/** The variables in the bytes of a file, or else what is wrong. That never quotes a value, which may be a secret. */
export const parse = (bytes: Uint8Array): Result.Result<Variables, string> => {
  const { garbledLine, text } = decode(bytes)
  const variables = parseEnv(text)
  if (garbledLine !== undefined && JSON.stringify(variables).includes("\uFFFD")) {
    return Result.fail(notUtf8(garbledLine))
  }
  const problem = Object.keys(variables).map(problemWithName).find((one) => one !== undefined)
  if (problem !== undefined) return Result.fail(problem)
  return Result.succeed(Record.filter(variables, (_, name) => !ofDeployment.includes(name)))
}

/** The `.env` of a project, if it has one. */
export const find = (project: string): string | undefined => envFilesOf(project).find((file) => existsSync(file))

/** The variables of a project, or else a message for the user. */
export const read = (project: string): Result.Result<Variables, string> => {
  const file = find(project)
  if (file === undefined) return Result.succeed({})
  return Result.try({ try: () => readFileSync(file), catch: problemOf }).pipe(
    Result.flatMap(parse),
    Result.mapError((problem) => `Cannot read ${file}: ${problem}.`),
  )
}

/** The variables of this process that have not come from `.env`. They override that file. */
export const inherited = (project: string): Variables => {
  const filed = Result.getOrElse(read(project), (): Variables => ({}))
  return Record.filter(process.env, (value, name) => value !== filed[name])
}

/**
 * `dev` itself is a run of the program, whose modules may need their variables as they load. So this must happen before
 * those do. `dev` reports a faulty file later.
 */
export const loadIfDev = (): void => {
  if (process.argv[2] !== "dev" || !existsSync(Self.program())) return
  const filed = Result.getOrElse(read(projectOf(realpathSync(Self.program()))), (): Variables => ({}))
  for (const [name, value] of Object.entries(filed)) process.env[name] ??= value
}
