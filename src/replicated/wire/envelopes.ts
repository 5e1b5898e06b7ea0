/**
 * The adapter between control requests and the wire. Each travels in an *envelope*: a call or a query of a service that
 * does not exist. That is the form that nodes and transports of all versions know, and that clients sign. A node that is too old
 * for a request refuses its service, so it never runs the call of a transaction outside that transaction.
 *
 * @module
 */
import { Cause, Exit, Predicate, Record, type Schema } from "effect"
import type { SchemaCodec } from "../../runtime/SchemaCodec.ts"
import type { Control, TransactionCall } from "./control.ts"
import { badRequest } from "./codes.ts"
import * as Members from "./members.ts"
import { type Call, Invalid, type Query, type Request } from "./messages.ts"
import * as Transactions from "./transactions.ts"

const feed = "Synod.LiveQueries"
const members = "Synod.Members"
const transactions = Transactions.service

interface Address {
  readonly service: string
  readonly procedure: string
}

/** What a client passes to `call` or `query`. */
export interface Envelope extends Address {
  readonly payload: Schema.Json
}

const addresses: Record<Control["_tag"], Address> = {
  NextPart: { service: feed, procedure: "Next" },
  Barrier: { service: feed, procedure: "Barrier" },
  Renew: { service: feed, procedure: "Renew" },
  ListMembers: { service: members, procedure: "List" },
  ChangeMembers: { service: members, procedure: "Advance" },
  ListServices: { service: "~rows", procedure: "~rows.Directory" },
  Identify: { service: transactions, procedure: "Identify" },
  ListTransactions: { service: transactions, procedure: "List" },
  EndTransaction: { service: transactions, procedure: "End" },
  Enlist: { service: transactions, procedure: "Call" },
  Order: { service: transactions, procedure: "Order" },
}

const tagsByService = Map.groupBy(Record.keys(addresses), (tag) => addresses[tag].service)

/** The names that a service cannot have. */
export const reservedNames: ReadonlyArray<string> = [feed, transactions]

/** The tag of the control request in an envelope; `undefined` for an ordinary call or query. */
export const tagOf = ({ procedure, service }: Address): Control["_tag"] | undefined =>
  tagsByService.get(service)?.find((tag) => addresses[tag].procedure === procedure)

export const isOfFeed = (request: Request): boolean => request._tag === "Query" && request.service === feed

export const isOfMembers = ({ service }: Pick<Address, "service">): boolean => service === members

export const isOfTransactions = ({ service }: Pick<Address, "service">): boolean => service === transactions

const payloadOf = (control: Control): Schema.Json => {
  switch (control._tag) {
    case "Renew":
      return control.requests
    case "ListMembers":
      return control.needsMajority ? { needsMajority: true } : null
    case "ChangeMembers":
      return Members.change.encode(control.change)
    case "EndTransaction":
      return Transactions.end().encode(control.end)
    case "Enlist":
      return Transactions.call().encode(control.call)
    case "Order":
      return Transactions.addressed().encode(control.addressed)
    default:
      return null
  }
}

export const wrap = (control: Control): Envelope => ({ ...addresses[control._tag], payload: payloadOf(control) })

/** A control request at a replica. One that goes into the log keeps its envelope, which names its session and its caller. */
export type Unwrapped = Exclude<Control, TransactionCall> | (TransactionCall & { readonly envelope: Call })

/** The control request in an envelope with this tag, or the response to a malformed one. */
export const unwrap = (_tag: Control["_tag"], envelope: Call | Query): Unwrapped | Invalid => {
  const { id, payload, procedure, service } = envelope
  const read = <A>({ decode }: SchemaCodec<A>, make: (value: A) => Unwrapped) => {
    const exit = decode(payload)
    if (Exit.isSuccess(exit)) return make(exit.value)
    const problem = `the payload does not match its Schema: ${Cause.prettyErrors(exit.cause)[0]?.message}`
    return Invalid({ id, problem, code: "BadPayload" })
  }
  if (envelope._tag === "Call") {
    if (_tag === "Enlist") return read(Transactions.call(), (call) => ({ _tag, call, envelope }))
    if (_tag === "Order") return read(Transactions.addressed(), (addressed) => ({ _tag, addressed, envelope }))
    return badRequest(id, `${service} has no such call: "${procedure}"`)
  }
  switch (_tag) {
    case "Enlist":
    case "Order":
      return badRequest(id, `${service} has no such query: "${procedure}"`)
    case "Renew":
      return Array.isArray(payload) && payload.every(Predicate.isNumber)
        ? { _tag, requests: payload }
        : badRequest(id, "a renewal takes a list with the numbers of requests")
    case "ListMembers":
      return { _tag, needsMajority: Predicate.hasProperty(payload, "needsMajority") }
    case "ChangeMembers": {
      const exit = Members.change.decode(payload)
      return Exit.isSuccess(exit)
        ? { _tag, change: exit.value }
        : badRequest(id, "this node knows no such change: upgrade it")
    }
    case "EndTransaction":
      return read(Transactions.end(), (end) => ({ _tag, end }))
    default:
      return { _tag }
  }
}
