/**
 * A client of `Documents` in its own process. It makes the load that it reads from standard input.
 *
 * @module
 */
import { Effect } from "effect"
import { prefixOf } from "../live/orders.ts"
import { runClient } from "../live/runClient.ts"
import { Documents } from "./Documents.ts"

runClient(Effect.map(Documents.client, ({ List, Open, Save }) => ({
  put: (id, text) => Save({ id, folder: prefixOf(id), text }),
  get: (id) => Effect.map(Open({ id }), (document) => document === null ? 0 : 1),
  range: (folder) => Effect.map(List({ folder }), ({ length }) => length),
})))
