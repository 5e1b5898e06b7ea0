/**
 * Stands before a client's connection, and sends each request through the middleware that guards it.
 *
 * @module
 */
import { type Context, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import * as Edge from "../../../runtime/Edge.ts"
import type { Compiled } from "../../machine/Procedure.ts"
import { maxHeadersLength } from "../../wire/Caller.ts"
import type { Connection } from "../../wire/Connection.ts"
import { isWithin, maxDepth } from "../../wire/Depth.ts"
import * as messages from "../../wire/messages.ts"
import * as Transactions from "../../wire/transactions.ts"
import { ClientConnection, type Dependencies as Parts, maxWatches, type Pass } from "../ClientConnection.ts"
import { checkPayload } from "../payloads.ts"
import type { Guard, Guards } from "./Guards.ts"
import { type Dependencies as Passing, Passage, type Traveller } from "./Passage.ts"

/** What the gates of a replica use. */
export interface Dependencies extends Passing {
  readonly self: NodeId
  readonly parts: Parts
  readonly guards: ReadonlyMap<string, Guards>
  /** A number for a new connection. */
  readonly nextClient: () => number
}

type Guarded = Traveller["request"]

const nothing = Edge.make<unknown>(Schema.Void)

/** Takes what middleware has provided. Throws if the replicas could not read it from the log. */
const passOf = ({ provided }: Compiled, context: Context.Context<never>): Pass => {
  const values = provided.encode(context)
  const services = isWithin(values, maxDepth) ? provided.decode(values) : "what it provides nests too deeply"
  if (typeof services === "string") throw new Error(services)
  return { values, services }
}

/** A client's connection to a replica. A request that passes middleware continues on a connection of its own. */
export class Gate implements Connection {
  private readonly direct: ClientConnection
  private readonly passages = new Map<number, Passage>()
  private client: Rpc.ServerClient | undefined
  private readonly with: Dependencies
  private readonly respond: (response: messages.Response) => void
  private readonly onParked: (id: number) => void

  constructor(
    dependencies: Dependencies,
    respond: (response: messages.Response) => void,
    onParked: (id: number) => void,
  ) {
    this.with = dependencies
    this.respond = respond
    this.onParked = onParked
    this.direct = new ClientConnection(dependencies.parts, respond, onParked)
  }

  request(request: messages.Request): void {
    if (request._tag !== "Call" && request._tag !== "Query" && request._tag !== "Watch") {
      if (request._tag === "Unwatch") this.passages.get(request.id)?.end()
      return this.direct.request(request)
    }
    const guards = this.with.guards.get(request.service)
    if (request.guest !== undefined && guards?.isOpen !== true) return this.respond(messages.needsToken(request.id))
    if (request.service === Transactions.service && request._tag !== "Watch" && !("transaction" in request)) {
      return this.direct.requestOfTransaction(request, (call) => this.request(call))
    }
    const guard = request._tag === "Watch" ? guards?.watch : guards?.procedures.get(request.procedure)
    if (guard === undefined && request.guest !== undefined && request._tag !== "Watch") {
      // Each procedure of an open service has a guard. The replica's own refusal would list them all.
      const problem = `service "${request.service}" has no procedure "${request.procedure}"; check its name`
      return this.respond(messages.Invalid({ id: request.id, problem }))
    }
    if (guard === undefined) return this.direct.request(request)
    const refusal = this.refusalOf(request)
    if (refusal === undefined) this.pass(request, guard)
    else this.respond(refusal)
  }

  close(): void {
    this.direct.close()
    for (const passage of this.passages.values()) passage.end()
  }

  /** Middleware may count calls, or ask another server. So it does not run for a request that cannot succeed here. */
  private refusalOf({ _tag, headers = {}, id }: Guarded): messages.Response | undefined {
    const { parts: { idle, leaders: { leader }, stopped }, self } = this.with
    const why = stopped() ?? idle()
    if (why !== undefined) return messages.Unavailable({ id, why })
    if (_tag === "Call" && leader !== null && leader !== self) return messages.NotLeader({ id, leader })
    if (this.passages.has(id)) {
      return messages.Invalid({ id, problem: `request ${id} has not ended; give each request a number of its own` })
    }
    if (JsonLength.of(headers) > maxHeadersLength) {
      return messages.Invalid({ id, problem: `its headers are longer than ${maxHeadersLength} characters; send fewer` })
    }
    if (this.passages.size < maxWatches) return undefined
    const crowd = `this connection has ${maxWatches} requests and watches behind middleware, the most that it may have`
    return messages.Unavailable({ id, why: `${crowd}: end some, or use another client`, isFinal: true })
  }

  private pass(request: Guarded, guard: Guard): void {
    const { id } = request
    const { nextClient, parts } = this.with
    const read = this.read(request)
    if (typeof read === "string") return this.respond(messages.Invalid({ id, problem: read }))
    const passage = new Passage({
      ...read,
      request,
      guard,
      client: this.client ??= new Rpc.ServerClient(nextClient()),
      connect: ({ context }, respond) =>
        new ClientConnection(parts, respond, this.onParked, passOf(read.service, context)),
      respond: this.respond,
      onEnd: () => this.passages.delete(id),
    }, this.with)
    this.passages.set(id, passage)
    passage.begin()
  }

  /** The payload of a request and the Schemas of its outcome, or an error message. */
  private read(request: Guarded): Pick<Traveller, "payload" | "success" | "error"> & { service: Compiled } | string {
    if (request._tag === "Watch") {
      const service = this.with.parts.machine.services.get(request.service)?.service
      if (service === undefined) throw new Error(`service "${request.service}" has guards, but does not run`)
      return { service, payload: { topics: request.topics }, success: nothing, error: service.watchError }
    }
    const checked = checkPayload(this.with.parts.machine, request)
    if (checked.problem !== undefined) return checked.problem
    const { procedure: { error, success }, service: { service } } = checked.located
    return { service, payload: checked.payload, success, error }
  }
}
