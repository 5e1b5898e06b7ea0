/**
 * A client of a cluster whose nodes may lie. It believes what more nodes say alike than may be faulty.
 *
 * @module
 */
import { Effect, Layer, Redacted, type Scope, Struct } from "effect"
import { redacted } from "../../../internal/redacted.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import { nestsAtMost, sortedTextOf } from "../../../model/Json.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { maxDepth } from "../../wire/limits.ts"
import * as Signatories from "../../wire/Signatories.ts"
import { balanced } from "../indirect.ts"
import { make as makeClient } from "../make.ts"
import { type Options as ClientOptions, ReplicatedClient } from "../ReplicatedClient.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import type { Transport } from "../Transport.ts"
import { InvalidUrls, type Options } from "../webSocketOptions.ts"
import * as ClientKeys from "./ClientKeys.ts"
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
  options?: Omit<ClientOptions, "transportTo">,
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

const invalid = (problem: string) => new InvalidUrls({ problem: `their public keys: ${problem}` })

/** A mistyped variable must not make a client that believes one node. */
const noKeys = '"keys" is undefined: give the text of the cluster\'s keys.json. If its nodes have no keys, leave out ' +
  '"keys" and "signingKey"'

/** A client of the nodes that have the option `keys`. */
export const layer = (
  transports: ReadonlyArray<Transport>,
  { keys: given, signingKey, ...options }: Options,
): Layer.Layer<ReplicatedClient, InvalidUrls> =>
  Layer.effect(
    ReplicatedClient,
    Effect.gen(function* () {
      if (given === undefined) return yield* new InvalidUrls({ problem: noKeys })
      if (ArrayBuffer.isView(given) || (typeof given === "string" && given.endsWith(".json"))) {
        return yield* invalid("give the text of keys.json, and not its path or its bytes")
      }
      const publicKeys = typeof given === "string" ? Signatories.parse(given) : given
      if (typeof publicKeys === "string") return yield* invalid(publicKeys)
      const problem = Signatories.problemWith(publicKeys)
      if (problem !== undefined) return yield* invalid(problem)
      const signatories = Signatories.of(publicKeys)
      const [needed, { size }] = [signatories.nodes.length, new Set(options.urls)]
      if (transports.length > 1 && size < needed) {
        const problem = `a client with keys asks all ${needed} nodes, but has the address of only ${size}: give the ` +
          'address of every one, or a single address to reach them through (option "urls"; synod: SYNOD_NODES or --nodes)'
        return yield* new InvalidUrls({ problem })
      }
      const own = signingKey === undefined ? undefined : Signatories.privateKeyIn(Redacted.value(redacted(signingKey)))
      if (signingKey !== undefined && own === undefined) {
        return yield* new InvalidUrls({
          problem: '"signingKey" is not one private key in PEM: give the text of its file',
        })
      }
      const keys = yield* ClientKeys.make({ cluster: signatories.id, publicKeys }, own).pipe(
        Effect.mapError(({ problem }) => new InvalidUrls({ problem })),
      )
      return yield* make(transports, signatories, keys, options)
    }),
  )
