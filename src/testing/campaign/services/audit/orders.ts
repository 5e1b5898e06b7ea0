/**
 * Reads the steps of transactions in a log.
 *
 * @module
 */
import { Exit } from "effect"
import type { Procedure } from "../../../../replicated/client/Command.ts"
import type { Edge } from "../../../../runtime/Edge.ts"
import type * as messages from "../../../../replicated/wire/messages.ts"
import * as Wire from "../../../../replicated/wire/transactions.ts"

/** A call as the log holds it. */
export interface Logged extends Procedure {
  readonly transaction?: Wire.Ticket | undefined
}

/** An order, and how the home found its attempts. */
export interface CarriedOut extends Pick<Wire.Receipt, "found"> {
  readonly order: Wire.Order
}

const read = <A>({ decode }: Edge<A>, json: Procedure["payload"]): A => {
  const exit = decode(json)
  if (Exit.isFailure(exit)) throw new Error(`${JSON.stringify(json)} is no message of ${Wire.service}`)
  return exit.value
}

/** The order that a call of the log has carried out, if it is one. */
export const orderIn = ({ payload, service }: Procedure, exit: messages.Exit): CarriedOut | undefined =>
  service === Wire.service && exit._tag === "Success"
    ? { order: read(Wire.order(), payload), found: read(Wire.receipt(), exit.value).found }
    : undefined

/**
 * A client's request as the log would hold it. Of the requests about transactions, only calls and commits concern a
 * service; for the others it returns `undefined`.
 */
export const asLogged = (request: Procedure): Logged | undefined => {
  if (request.service !== Wire.service) return request
  if (request.procedure === "Call") {
    const { payload, procedure, service, ticket } = read(Wire.call(), request.payload)
    return { service, procedure, payload, transaction: ticket }
  }
  if (request.procedure !== "Order") return undefined
  const { order } = read(Wire.addressed(), request.payload)
  return order._tag === "Commit" ? { ...request, payload: Wire.order().encode(order) } : undefined
}
