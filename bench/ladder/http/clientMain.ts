/**
 * Calls the counter over HTTP.
 *
 * @module
 */
import { Effect } from "effect"
import { serveOrders } from "../../live/orders.ts"
import { runMain } from "../program.ts"
import { connectionsTo } from "./connections.ts"

/** Only the router understands an escaped letter. */
const procedure = Deno.args[1] === "router" ? "%41dd" : "Add"
const add = connectionsTo(String(Deno.args[0])).post(`/v1/services/Counter/${procedure}`, JSON.stringify({ by: 1 }))

runMain(Effect.andThen(add, serveOrders({ put: () => add })))
