/**
 * Asks every node for its status and its traffic, on behalf of a caller by HTTP.
 *
 * @module
 */
import { Effect, Result, Scope } from "effect"
import * as Location from "../../model/Location.ts"
import { type Directory, rangeAt } from "../../model/Partition.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as Transport from "../../replicated/client/Transport.ts"
import * as Catalogs from "../../replicated/machine/service/catalog.ts"
import { Replica } from "../../replicated/mod.ts"
import type { Status } from "../../replicated/wire/Status.ts"
import type { Survey } from "../../services/http/status.ts"
import { summaryOf } from "../../partitions/operator/survey.ts"
import { type Reach, withinCluster } from "../membership/lookUp.ts"
import { NodeIdentity } from "../membership/Members.ts"
import * as PeerStatus from "../peerStatus.ts"
import { NodeServices } from "../services.ts"
import type { Member } from "../settings/Member.ts"

const addressOf = ({ clientPort, host }: Pick<Member, "clientPort" | "host">): string => `${host}:${clientPort}`

/** The answers of this node's own cluster come first. */
const partitionsOf = (directory: Directory, answers: ReadonlyArray<Status>) => {
  const nodesOf = (some: ReadonlyArray<Status>) =>
    some.map((one) => ({ address: one.node, status: Result.succeed(one) }))
  const all = directory.map((entry) => ({
    entry: { ...entry, ...rangeAt(directory, entry.from) },
    nodes: nodesOf(answers.filter(({ cluster }) => cluster?.id === entry.id)),
  }))
  const partitions = (all.length > 0 ? all : [{ nodes: nodesOf(answers) }]).flatMap((one) => summaryOf(one) ?? [])
  const own = answers[0]?.partition
  return own && (all.length > 0 || partitions.some(({ notes }) => notes.length > 0)) &&
    { partition: own.number, partitions }
}

/** Makes an effect that asks the nodes. It needs no leader, and connects to them when it first runs. */
export const makeSurvey = Effect.fnUntraced(function* (reach: Reach) {
  const [{ book, identity, self }, replica, services] = [yield* NodeIdentity, yield* Replica, yield* NodeServices]
  const transportTo: Reach = (address) =>
    address === addressOf(self) ? Transport.memory(self.id, replica) : withinCluster(reach, identity)(address)
  const [{ partitions }, scope] = [yield* ReplicatedClient, yield* Effect.scope]
  const askerOf = (addresses: () => ReadonlyArray<string>, reach: Reach) =>
    Effect.suspend(() => PeerStatus.make(addresses, reach, Catalogs.of(services), { withTraffic: true })).pipe(
      Scope.provide(scope),
      Effect.cached,
      // A caller who leaves must not leave an interruption in the cache.
      Effect.map((asker) => Effect.flatten(Effect.uninterruptible(asker))),
    )
  const directory = () => partitions === undefined ? [] : partitions.directory
  const others = () =>
    directory().flatMap(({ id, members }) => id === identity().id ? [] : members)
      .flatMap(({ address }) => Location.parse(address) ?? []).map(addressOf)
  const askOwn = yield* askerOf(() => book.listed.map(addressOf), transportTo)
  const askOthers = yield* askerOf(others, reach)
  return Effect.map(Effect.all([askOwn, askOthers], { concurrency: 2 }), ([answers, ofOthers]): Survey => ({
    ...partitionsOf(directory(), [...answers, ...ofOthers]),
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
