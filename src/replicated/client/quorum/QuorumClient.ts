/**
 * A client of a cluster whose nodes may lie. It believes what more nodes say alike than may be faulty.
 *
 * @module
 */
import { Effect, Layer, Redacted, type Scope, Struct } from "effect"
import { redacted } from "../../../internal/redacted.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import * as Signatories from "../../wire/Signatories.ts"
import * as ReplicatedClient from "../ReplicatedClient.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import type { Transport } from "../Transport.ts"
import { InvalidUrls, type Options } from "../webSocketOptions.ts"
import * as ClientKeys from "./ClientKeys.ts"
import * as Quorum from "./transport.ts"

/** Makes a client, given a transport to every node. Only stale reads and the status are the word of single nodes. */
export const make: (
  transports: ReadonlyArray<Transport>,
  signatories: Signatories.Signatories,
  keys: ClientKeys.ClientKeys,
  options?: Omit<ReplicatedClient.Options, "transportTo">,
) => Effect.Effect<ReplicatedClientService, never, Scope.Scope> = Effect.fnUntraced(
  function* (transports, signatories, keys, options = {}) {
    const { after } = yield* Timers
    const fork = Effect.runForkWith(yield* Effect.context<never>())
    const quorum = Quorum.make(transports, { signatories, keys, wanted: options.cluster, after, fork })
    const all = yield* ReplicatedClient.make([quorum], Struct.omit(options, ["cluster"]))
    const one = yield* ReplicatedClient.make(transports, { cluster: signatories.id, ...options })
    return {
      ...all,
      query: (procedure, consistency) => (consistency === "stale" ? one : all).query(procedure, consistency),
      status: one.status,
    }
  },
)

const invalid = (problem: string) => new InvalidUrls({ problem: `their public keys: ${problem}` })

/** A client of the nodes that have the option `keys`. */
export const layer = (
  transports: ReadonlyArray<Transport>,
  { keys: publicKeys = {}, signingKey, ...options }: Options,
): Layer.Layer<ReplicatedClient.ReplicatedClient, InvalidUrls> =>
  Layer.effect(
    ReplicatedClient.ReplicatedClient,
    Effect.gen(function* () {
      const problem = Signatories.problemWith(publicKeys)
      if (problem !== undefined) return yield* invalid(problem)
      const signatories = Signatories.of(publicKeys)
      if (new Set(options.urls).size < signatories.nodes.length) {
        return yield* invalid(`they are for ${signatories.nodes.length} nodes: give the address of every one`)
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
