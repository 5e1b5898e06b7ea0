/**
 * Takes an operator's requests about rows, and logs each change once it is decided. The node's port has checked the token.
 *
 * @module
 */
import { Context, Effect, Predicate, Schema } from "effect"
import { escape } from "../../../internal/escape.ts"
import { withWriteSets } from "../../machine/log/ClusterVersion.ts"
import { tablesOf } from "../../machine/operator/NamedTable.ts"
import { Stopwatch } from "../../machine/operator/reading.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { badRequest } from "../../wire/codes.ts"
import * as messages from "../../wire/messages.ts"
import { Changed, type Directory, noWriteSets, Written } from "../../wire/rows.ts"
import { isLive } from "../../wire/watches.ts"
import type { Core } from "../core.ts"
import type { Reads } from "../reads/Reads.ts"
import type { Requester, Respond } from "./Requester.ts"
import type { RequestQueue } from "../RequestQueue.ts"
import type { CommonRules } from "../peers/versions.ts"

/** The parts of the replica that serve operators. */
export interface OperatorParts extends Pick<Core, "machine" | "fork" | "nowMs"> {
  readonly queue: RequestQueue
  readonly reads: Reads
  readonly rules: CommonRules
}

const directoryOf = ({ ownership, services }: StateMachine): Directory =>
  Array.from(services, ([name, { service, state: { obstacle } }]) => ({
    name,
    tables: tablesOf(service).map(({ codec, name }) => ({ name, isProtected: codec.definition.isProtected })),
    ...ownership?.own && { home: service.placement === undefined ? "first" : "all" },
    ...obstacle && { problem: obstacle.why },
  }))

/** What a call has changed, if anything. Rows may hold secrets, so it names only keys. */
const changeIn = (answer: Schema.Json): string | undefined => {
  if (Schema.is(Changed)(answer)) {
    return answer.outcome === "unchanged"
      ? undefined
      : `${answer.outcome} the row ${JSON.stringify(answer.key).slice(0, 200)}`
  }
  if (!Schema.is(Written)(answer)) return undefined
  const { inserted, replaced } = answer
  return inserted + replaced === 0 ? undefined : `inserted ${inserted} and replaced ${replaced} rows`
}

/** The requester of a call that may change this table. It logs the change, even if the client has gone by then. */
const logging = (table: string, client: Requester, fork: Core["fork"]): Requester => ({
  ...client,
  respond: (response) => {
    const change = response._tag === "Answered" && response.exit._tag === "Success"
      ? changeIn(response.exit.value)
      : undefined
    if (change !== undefined) fork(Effect.logInfo(escape(`an operator's change to ${table}: ${change}`)))
    client.respond(response)
  },
})

/** The response to every request of an operator, while the log holds no write sets. */
const refusalOf = ({ machine, queue, rules }: OperatorParts, id: number): messages.Response | undefined => {
  if (rules.keepsCommands) return messages.Invalid({ id, problem: noWriteSets, code: "Unsupported" })
  if (machine.isStored) return undefined
  // An empty log shows only with its first batch that it holds write sets.
  if (machine.batches === 0) queue.tick()
  const why = "an operator can reach rows only once every member has run this version of Synod (see synod status)"
  return messages.Unavailable({ id, why, isFinal: rules.areUnknown(withWriteSets) })
}

export const listServices = (parts: OperatorParts, id: number, respond: Respond): void => {
  const refusal = refusalOf(parts, id)
  if (refusal !== undefined) return respond(refusal)
  parts.reads.whenCurrent({
    onCurrent: () =>
      respond(messages.Answered({ id, exit: { _tag: "Success", value: directoryOf(parts.machine) }, ageMs: 0 })),
    onRefused: (why) => respond(messages.Unavailable({ id, why })),
  })
}

/** Refuses an operator's request, or calls `proceed` with its requester. */
export const admitOperator = (
  parts: OperatorParts,
  request: messages.Call | messages.Query,
  client: Requester,
  proceed: (operator: Requester) => void,
): void => {
  const { id, payload } = request
  const { fork, nowMs } = parts
  // The port does not look inside the calls of a transaction, so anybody could send such a one.
  if ("transaction" in request || isLive(request)) {
    const problem = "an operator's request cannot be part of a transaction, nor a live query: send it by itself"
    return client.respond(badRequest(id, problem))
  }
  const refusal = refusalOf(parts, id)
  if (refusal !== undefined) return client.respond(refusal)
  // Only a query may look at the real time.
  if (request._tag === "Query") return proceed({ ...client, services: Context.make(Stopwatch, nowMs) })
  const table = Predicate.hasProperty(payload, "table") ? payload.table : undefined
  proceed(typeof table === "string" ? logging(table, client, fork) : client)
}
