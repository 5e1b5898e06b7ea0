/**
 * Calls a procedure of any service, without knowing its code.
 *
 * @module
 */
import { Effect, Result } from "effect"
import { escapeLines } from "../internal/escape.ts"
import type { Procedure } from "../replicated/client/calls.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import * as ClusterVersion from "../replicated/machine/log/ClusterVersion.ts"
import { failure } from "./failure.ts"
import { print, printError } from "./output.ts"

/** A leader of an older version would ignore the key, and carry the call out again. */
const checkTakesKeys = Effect.gen(function* () {
  const nodes = yield* (yield* ReplicatedClient).status
  const old = nodes.find(({ status }) => Result.isSuccess(status) && status.success.rules < ClusterVersion.withCallers)
  if (old === undefined) return
  return yield* failure(`${old.address} is too old for --idempotency-key: upgrade every node first`)
})

/** The exit code for a typed error. Any other failure has 1. */
const failed = 2

/** Prints the result or the typed error as JSON, and returns the exit code. */
export const call = Effect.fnUntraced(function* (asked: Procedure) {
  const client = yield* ReplicatedClient
  if (asked.idempotencyKey !== undefined) yield* checkTakesKeys
  // Only the nodes know which procedures are read-only. A query changes nothing, so it comes first.
  const exit = yield* client.query(asked, "linearizable").pipe(
    Effect.map(({ exit }) => exit),
    Effect.catchTag("Rejected", (error) => error.code === "NotReadOnly" ? client.call(asked) : Effect.fail(error)),
    // A Schema reports its faults on several lines.
    Effect.catchTag("Rejected", ({ message }) => failure(message.replace(/\n\s*/g, " "))),
  )
  const name = `${asked.service}.${asked.procedure}`
  if (exit._tag === "Died") return yield* failure(`${name} died at the replicas: ${exit.defect}`)
  const json = exit._tag === "Success" ? exit.value : exit.error
  if (exit._tag === "Failure") yield* printError(`${name} failed with this error:`)
  yield* print(json, escapeLines(JSON.stringify(json, undefined, 2)))
  return exit._tag === "Success" ? 0 : failed
})
