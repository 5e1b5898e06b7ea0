/**
 * The requests that a single node would carry out, and that a cluster whose nodes may lie therefore refuses.
 *
 * @module
 */
import * as Members from "../../wire/members.ts"
import type { Request } from "../../wire/messages.ts"
import * as Transactions from "../../wire/transactions.ts"

/** Says that something would rest on the word of one node. */
export const trustsOneNode = (what: string): string =>
  `${what} would trust a single node, so a cluster whose nodes may lie refuses that (docs/byzantine.md)`

/** The services that other replicas answer outside their state machine, each with its refusal. */
export const refusedServices: ReadonlyMap<string, string> = new Map([
  [
    Members.service,
    `${trustsOneNode("listing or changing the members or the protocol")}: synod status shows the nodes`,
  ],
  [Transactions.service, trustsOneNode("a transaction")],
])

/** The requests that work here, and their fields. So one that is added later is refused until it is listed. */
const kinds: ReadonlySet<string> = new Set(["Open", "Call", "Query", "KeepAlive", "Close", "Watch"])
const fields: ReadonlySet<string> = new Set([
  ...["_tag", "id", "session", "request", "settled", "service", "procedure", "payload", "isFirst", "idempotencyKey"],
  ...["consistency", "isLive", "from", "epoch", "topics", "headers", "span"],
])

/** Why a request must not be in a bundle; `undefined` if it may. */
export const refusalOf = (request: Request): string | undefined => {
  if (!kinds.has(request._tag)) return trustsOneNode(`the request ${request._tag}`)
  for (const name in request) if (!fields.has(name)) return trustsOneNode(`a request with "${name}"`)
  return "service" in request ? refusedServices.get(request.service) : undefined
}
