/**
 * Takes an operator's requests about rows, and logs each change once it is decided. The node's port has checked the token.
 *
 * @module
 */
import { Context, Effect, Predicate, Schema } from "effect"
import { escape } from "../../internal/escape.ts"
import { withWriteSets } from "../machine/ClusterVersion.ts"
import { tablesOf } from "../machine/operator/NamedTable.ts"
import { Stopwatch } from "../machine/operator/reading.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import * as messages from "../wire/messages.ts"
import { Changed, type Directory, directoryService, noWriteSets, Written } from "../wire/rows.ts"
import { isLive } from "../wire/watches.ts"
import { ClientConnection, type ClientParts } from "./ClientConnection.ts"

const directoryOf = ({ services }: StateMachine): Directory =>
  Array.from(services, ([name, { service, state: { obstacle } }]) => ({
    name,
    tables: tablesOf(service).map(({ codec, name }) => ({ name, isProtected: codec.definition.isProtected })),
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

/** The part of a client's connection for such requests. */
export class OperatorConnection {
  private readonly calls: ClientConnection
  /** Only these may look at the real time. */
  private readonly queries: ClientConnection
  /** The table of each call that is under way. */
  private readonly tables = new Map<number, string>()
  private isClosed = false
  private readonly with: ClientParts
  private readonly respond: (response: messages.Response) => void

  constructor(
    parts: ClientParts,
    respond: (response: messages.Response) => void,
    onParked: (id: number) => void,
    address: string | undefined,
  ) {
    this.with = parts
    this.respond = (response) => {
      this.log(response)
      if (!this.isClosed) respond(response)
    }
    this.calls = new ClientConnection(parts, this.respond, onParked, address)
    const provided = { values: {}, services: Context.make(Stopwatch, parts.nowMs) }
    this.queries = new ClientConnection(parts, this.respond, onParked, address, provided)
  }

  request(request: messages.Call | messages.Query): void {
    const { id, payload, service } = request
    // The port does not look inside the calls of a transaction, so anybody could send such a one.
    if ("transaction" in request || isLive(request)) {
      const problem = "an operator's request cannot be part of a transaction, nor a live query: send it by itself"
      return this.respond(messages.Invalid({ id, problem }))
    }
    const { machine, proposer, reads, rules, stopped, unavailable } = this.with
    if (rules.keepsCommands) return this.respond(messages.Invalid({ id, problem: noWriteSets }))
    const onRefused = (why: string) => this.respond(messages.Unavailable({ id, why }))
    const why = stopped() ?? unavailable()
    if (why !== undefined) return onRefused(why)
    if (machine.commands !== undefined) {
      // An empty log shows only with its first batch that it holds write sets.
      if (machine.batches === 0) proposer.tick()
      const why = "an operator can reach rows only once every member has run this version of Synod (see synod status)"
      return this.respond(messages.Unavailable({ id, why, isFinal: rules.areUnknown(withWriteSets) }))
    }
    if (service === directoryService) {
      const onCurrent = () =>
        this.respond(messages.Answered({ id, exit: { _tag: "Success", value: directoryOf(machine) }, ageMs: 0 }))
      return reads.whenCurrent({ onCurrent, onRefused })
    }
    if (request._tag === "Query") return this.queries.request(request)
    if (Predicate.hasProperty(payload, "table") && typeof payload.table === "string") {
      this.tables.set(id, payload.table)
    }
    this.calls.request(request)
  }

  /** A change that is under way is still logged. */
  close(): void {
    this.isClosed = true
  }

  private log(response: messages.Response): void {
    const table = this.tables.get(response.id)
    this.tables.delete(response.id)
    if (table === undefined || response._tag !== "Answered" || response.exit._tag !== "Success") return
    const change = changeIn(response.exit.value)
    if (change !== undefined) this.with.fork(Effect.logInfo(escape(`an operator's change to ${table}: ${change}`)))
  }
}
