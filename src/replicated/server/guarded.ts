/**
 * Keeps the clients of a replica from changing members and protocol, unless they are the operator.
 *
 * @module
 */
import { ChangeRefused } from "../../model/Reconfiguration.ts"
import type { ReplicaService } from "../wire/Connection.ts"
import * as Members from "../wire/members.ts"
import { Answered, type Request } from "../wire/messages.ts"

/** Decides whether a client is the operator. If it is not, calls `refuse`, now or later. */
export type Guard = (refuse: (problem: string) => void) => boolean

const open: Members.Procedure = "List"

const isChange = (request: Request): boolean =>
  request._tag === "Query" && request.service === Members.service && request.procedure !== open

/** The replica as one client sees it. A change that the guard stops ends with `ChangeRefused`, which no client retries. */
export const guarded = (replica: ReplicaService, isOperator: Guard): ReplicaService => ({
  identity: replica.identity,
  connect: (respond) => {
    const connection = replica.connect(respond)
    const refuse = ({ id }: Request) => (problem: string) => {
      const error = Members.refusal.encode(new ChangeRefused({ problem }))
      respond(Answered({ id, exit: { _tag: "Failure", error }, ageMs: 0 }))
    }
    return {
      request: (request) => {
        if (!isChange(request) || isOperator(refuse(request))) connection.request(request)
      },
      close: () => connection.close(),
    }
  },
})
