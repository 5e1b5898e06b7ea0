/**
 * A client of a cluster whose nodes may lie. It believes what more nodes say alike than may be faulty.
 *
 * @module
 */
import { Effect, type Scope, Struct } from "effect"
import { Timers } from "../../../internal/time/Timers.ts"
import { nestsAtMost, sortedTextOf } from "../../../model/Json.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { maxDepth } from "../../wire/limits.ts"
import type * as Signatories from "../../wire/Signatories.ts"
import { balanced } from "../indirect.ts"
import { make as makeClient } from "../make.ts"
import type { Options } from "../ReplicatedClient.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import type { Transport } from "../Transport.ts"
import type * as ClientKeys from "./ClientKeys.ts"
import { KeyGuard } from "./ReplicaLinks.ts"
import * as Quorum from "./transport.ts"

const warningOf = (node: NodeId): string =>
  `node "${node}" has signed another answer than the others, and was outvoted: it runs other code, its data is wrong, ` +
  "or it lies (docs/byzantine.md#when-replicas-differ)"

/**
 * Sorts the keys of a payload that has an idempotency key, so that a repeat may have them in any order. The nodes cannot
 * do that, since all their versions must agree on its digest. An older client may have made the first call unsorted.
 */
const sortingKeys = ({ call }: ReplicatedClientService): ReplicatedClientService["call"] => (procedure) => {
  const { idempotencyKey, payload } = procedure
  if (idempotencyKey === undefined || !nestsAtMost(payload, maxDepth)) return call(procedure)
  const sorted = sortedTextOf(payload)
  return sorted === JSON.stringify(payload) ? call(procedure) : Effect.catchIf(
    call({ ...procedure, payload: JSON.parse(sorted) }),
    (error) => error._tag === "Rejected" && error.reason === "KeyReused",
    () => call(procedure),
  )
}

/**
 * Makes a client, given a transport to every node, or a single one that forwards. A forwarder cannot sign for another
 * node. Only stale reads and the status are the word of single nodes.
 */
export const make: (
  transports: ReadonlyArray<Transport>,
  signatories: Signatories.Signatories,
  keys: ClientKeys.ClientKeys,
  options?: Omit<Options, "transportTo">,
) => Effect.Effect<ReplicatedClientService, never, Scope.Scope> = Effect.fnUntraced(
  function* (transports, signatories, keys, options = {}) {
    const { after } = yield* Timers
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const reported = new Set<NodeId>()
    const outvoted = (node: NodeId) => {
      if (!reported.has(node)) fork(Effect.logWarning(warningOf(node)))
      reported.add(node)
    }
    const dependencies = { signatories, keys, wanted: options.cluster, after, fork, outvoted }
    const [guard, others] = [new KeyGuard(dependencies), Struct.omit(options, ["cluster"])]
    const trusting = (some: ReadonlyArray<Transport>) =>
      makeClient(some.map((transport) => guard.guarded(transport)), others)
    const [front] = transports.length === 1 ? transports.map((only) => balanced(only, true, after)) : []
    const toEach = front?.forwardedTo === undefined ? transports : signatories.nodes.map(front.forwardedTo)
    const all = yield* makeClient([Quorum.make(toEach, dependencies)], others)
    const each = yield* trusting(toEach)
    const one = front === undefined ? each : yield* trusting([front])
    return {
      ...all,
      call: sortingKeys(all),
      query: (procedure, consistency) => (consistency === "stale" ? one : all).query(procedure, consistency),
      status: guard.marked(each.status),
    }
  },
)
