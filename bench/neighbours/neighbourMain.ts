/**
 * A bad neighbour in a process of its own, so that its work does not delay the clients that are measured. Its arguments are the
 * effort, the name of a case, and the URLs of the nodes. It prints when it is ready, begins at its first line of input,
 * and prints when it has done its part.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Console, Effect, Logger } from "effect"
import { WebSocketClient } from "@synod/synod"
import { Ledger } from "../../src/testing/builtin/neighbours/Ledger.ts"
import { act, fillRows } from "../../src/testing/builtin/neighbours/Neighbour.ts"
import { casesAt } from "./cases.ts"

const [effort, name, ...urls] = Deno.args
const chosen = casesAt(effort === "quick" ? "quick" : "full").find((one) => one.name === name)
const witness = { ledger: new Ledger(), onRefused: () => {}, onWronged: () => {} }

Effect.gen(function* () {
  if (chosen === undefined) return yield* Effect.die(new Error(`there is no case "${name}"`))
  if (chosen.rowsAtStart !== undefined) yield* fillRows(chosen.rowsAtStart)
  yield* Console.log(JSON.stringify("is ready"))
  yield* Effect.promise(() => Deno.stdin.read(new Uint8Array(1)))
  if (chosen.neighbour !== undefined) yield* act(chosen.neighbour, chosen.forMs, witness)
  yield* Console.log(JSON.stringify("is done"))
  return yield* Effect.never
}).pipe(
  Effect.scoped,
  Effect.provide(WebSocketClient.layer({ urls, timeout: "1 minute" })),
  Effect.provideService(Logger.LogToStderr, true),
  NodeRuntime.runMain,
)
