/** Runs the witnesses of the named slips on this tree, and prints what each has seen as a line of JSON. */
import process from "node:process"
import { Effect, Logger } from "effect"
import { load } from "./Slip.ts"

for (const name of process.argv.slice(2)) {
  const { witness } = await load(name)
  const harm = await Effect.runPromise(Effect.provide(witness, Logger.layer([])))
  console.log(JSON.stringify(harm ?? null))
}
process.exit(0)
