/**
 * The client for the option `keys`, of a cluster whose nodes may lie. Only a program that gives that option loads it.
 *
 * @module
 */
import { Effect, Layer, Redacted } from "effect"
import { redacted } from "../internal/redacted.ts"
import * as ClientKeys from "../replicated/client/quorum/ClientKeys.ts"
import { make } from "../replicated/client/quorum/QuorumClient.ts"
import { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"
import type { Transport } from "../replicated/client/Transport.ts"
import * as Signatories from "../replicated/wire/Signatories.ts"
import { InvalidUrls, type Options } from "./webSocketOptions.ts"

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
