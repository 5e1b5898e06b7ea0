/**
 * Keeps the clients of a replica from changing members and protocol, and from ending transactions by hand, unless they are
 * the operator.
 *
 * @module
 */
import { ChangeRefused } from "../../model/Reconfiguration.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import * as Members from "../wire/members.ts"
import { Answered, Invalid, type Query, type Request, type Response } from "../wire/messages.ts"
import * as Transactions from "../wire/transactions.ts"

/** Decides whether a client is the operator. If it is not, calls `refuse`, now or later. */
export type Guard = (refuse: (problem: string) => void) => boolean

const open: Members.Procedure = "List"
const end: Transactions.Procedure = "End"

const isReserved = (request: Request): request is Query =>
  request._tag === "Query" &&
  ((request.service === Members.service && request.procedure !== open) ||
    (request.service === Transactions.service && request.procedure === end))

/** The client gets `ChangeRefused` or `Rejected`, and retries neither. */
const refusalOf = ({ id, service }: Query, problem: string): Response => {
  if (service === Transactions.service) return Invalid({ id, problem })
  const error = Members.refusal.encode(new ChangeRefused({ problem }))
  return Answered({ id, exit: { _tag: "Failure", error }, ageMs: 0 })
}

/** The replica as one client sees it. */
export const guarded = (replica: ReplicaService, isOperator: Guard): ReplicaService => ({
  identity: replica.identity,
  connect: (respond, onParked) => {
    const connection = replica.connect(respond, onParked)
    return {
      request: (request) => {
        if (!isReserved(request) || isOperator((problem) => respond(refusalOf(request, problem)))) {
          connection.request(request)
        }
      },
      close: () => connection.close(),
    }
  },
})
