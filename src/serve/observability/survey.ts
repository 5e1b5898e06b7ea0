/**
 * Asks every node for its status and its traffic, on behalf of a caller by HTTP.
 *
 * @module
 */
import { Effect, Scope } from "effect"
import * as Transport from "../../replicated/client/Transport.ts"
import * as Catalogs from "../../replicated/machine/catalog.ts"
import { Replica } from "../../replicated/mod.ts"
import type { Survey } from "../../services/http/status.ts"
import { type Reach, withinCluster } from "../membership/lookUp.ts"
import { NodeIdentity } from "../membership/Members.ts"
import * as PeerStatus from "../peerStatus.ts"
import { NodeServices } from "../services.ts"
import type { Member } from "../settings/Member.ts"

const addressOf = ({ clientPort, host }: Member): string => `${host}:${clientPort}`

/** Makes an effect that asks the nodes. It needs no leader, and connects to them when it first runs. */
export const makeSurvey = Effect.fnUntraced(function* (reach: Reach) {
  const [{ book, identity, self }, replica, services] = [yield* NodeIdentity, yield* Replica, yield* NodeServices]
  const transportTo: Reach = (address) =>
    address === addressOf(self) ? Transport.memory(self.id, replica) : withinCluster(reach, identity)(address)
  const asker = yield* Effect.suspend(() =>
    PeerStatus.make(() => book.listed.map(addressOf), transportTo, Catalogs.of(services), { withTraffic: true })
  ).pipe(Scope.provide(yield* Effect.scope), Effect.cached)
  // A caller who leaves must not leave an interruption in the cache.
  return Effect.map(Effect.flatten(Effect.uninterruptible(asker)), (answers): Survey => ({
    cluster: identity().name,
    protocol: book.view.protocol,
    answeredBy: self.id,
    nodes: book.listed.map((member) => ({
      node: member.id,
      address: addressOf(member),
      status: answers.find(({ node }) => node === member.id),
    })),
  }))
})
