/**
 * The command that runs beside the node of `synod dev`, such as the development server of a page.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { ChildProcess } from "effect/process"
import { problemOf } from "../../internal/files.ts"
import { failure } from "../failure.ts"
import type { Variables } from "./dotEnv.ts"

/** Runs the command until it is interrupted. Fails if the command ends. */
export const runCompanion = Effect.fnUntraced(function* (command: string, args: ReadonlyArray<string>, env: Variables) {
  const child = yield* ChildProcess.make(command, args, {
    extendEnv: false,
    env,
    // `dev` asks its questions there.
    stdin: "ignore",
    stdout: "inherit",
    stderr: "inherit",
    forceKillAfter: "2 seconds",
  }).pipe(Effect.mapError((error) => failure(`cannot run "${command}": ${problemOf(error)}`)))
  const code = yield* Effect.option(child.exitCode)
  const how = Option.isNone(code) ? "was killed" : `ended with code ${code.value}`
  return yield* failure(`"${command}" ${how}, so dev stops too`)
}, Effect.scoped)
