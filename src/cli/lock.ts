/**
 * Runs a command while holding a lock.
 *
 * @module
 */
import { accessSync, constants, statSync } from "node:fs"
import { hostname } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { Duration, Effect, Option, Redacted } from "effect"
import { variableOf } from "../serve/settings/load.ts"
import { type Holding, LockServer } from "../services/lock/mod.ts"
import { failure } from "./failure.ts"
import * as Guard from "./guard/run.ts"

type Fault = "NotFound" | "PermissionDenied"

const faultAt = (place: string): Fault | undefined => {
  try {
    accessSync(place, constants.X_OK)
    return statSync(place).isFile() ? undefined : "PermissionDenied"
  } catch (error) {
    return error instanceof Error && "code" in error && error.code === "EACCES" ? "PermissionDenied" : "NotFound"
  }
}

/** Why a program cannot be run. It is named by its path, or found as shells do; `undefined` if no problem is known. */
export const faultOf = (program: string): Fault | undefined => {
  // Deno hides a PATH that is not in UTF-8, but the system can still read it.
  const { PATH } = process.env
  if (PATH === undefined && !program.includes("/")) return undefined
  const places = program.includes("/")
    ? [program]
    : (PATH ?? "").split(":").map((directory) => join(directory, program))
  const faults = places.map(faultAt)
  return faults.includes(undefined) ? undefined : faults.find((fault) => fault === "PermissionDenied") ?? "NotFound"
}

const reasons = { NotFound: "not found", PermissionDenied: "permission denied" }

/** The command to run, and its lock. */
export interface Options {
  readonly name: string
  readonly lease: Duration.Duration
  readonly command: ReadonlyArray<string>
  /** The cluster's token, if the command should get it. */
  readonly token: Option.Option<Redacted.Redacted>
}

/**
 * The share of the lease's time for which this process may be paused before its command is ended. The lease is renewed
 * after a third of its time, so at least this much was left when the process last ran.
 */
const spare = 2 / 3

/** Sets the environment of the command: it gets the lock's fencing token, but none of the cluster's secrets. */
const setEnvironment = ({ token: fencing }: Holding, token: Options["token"]): void => {
  for (const secret of ["secret", "token", "operatorToken", "clusterTokens"]) delete process.env[variableOf(secret)]
  if (Option.isSome(token)) process.env[variableOf("token")] = Redacted.value(token.value)
  process.env.SYNOD_FENCING_TOKEN = `${fencing}`
}

/**
 * Runs a command under a lock, and returns its exit code. If the lock is lost, ends the command and fails with
 * `LeaseLost`.
 */
export const lock = Effect.fnUntraced(function* ({ command, lease, name, token }: Options) {
  const [program = ""] = command
  const problem = faultOf(program)
  const cure = "give the name of a program on the PATH, or its path"
  if (problem !== undefined) return yield* failure(`cannot run "${program}" (${reasons[problem]}): ${cure}`)
  const usesLibc = yield* Guard.hasLibc
  return yield* LockServer.withLock(name, { timeToLive: lease, owner: hostname() })((holding) => {
    setEnvironment(holding, token)
    return Guard.run(command, Duration.toMillis(lease) * spare, usesLibc)
  })
})
