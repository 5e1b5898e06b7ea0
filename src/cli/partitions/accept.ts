/**
 * `synod partitions accept`: lets this program's partition keys serve, once it has found every stored actor in its place.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import { rest } from "../../internal/time/rest.ts"
import { realWatchdog } from "../../internal/time/timeLimit.ts"
import type { Partition } from "../../model/Partition.ts"
import { type Checked, checkPlacement } from "../../partitions/machine/checkPlacement.ts"
import { partitionOf } from "../../partitions/machine/PartitionState.ts"
import { offlineMachine, replay } from "../../replicated/machine/deploy/preflight.ts"
import { offline } from "../../replicated/machine/deploy/room.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { inSlices } from "../../replicated/replica/core.ts"
import type { Status } from "../../replicated/wire/Status.ts"
import { PartitionRefused, Partitions } from "../../partitions/contract.ts"
import { fetchBackup } from "../backup/fetch.ts"
import { ownProgram, temporaryStores } from "../backup/open.ts"
import type { ClusterAccess } from "../cluster.ts"
import { allPartitions, atPartition, hasSplit } from "../deployment.ts"
import { Extensions } from "../Extensions.ts"
import { print } from "../output.ts"

const refuse = (problem: string) => new PartitionRefused({ problem: `nothing was accepted: ${problem}` })

const tooOld = ({ number }: Partition, problem: string) =>
  new PartitionRefused({
    problem: `partition ${number} cannot accept it yet (${problem}): upgrade Synod on all nodes with the earlier ` +
      "partitionKey, and run this command again",
  })

const stillServing = (service: string, { number }: Partition, node: string) =>
  refuse(
    `${node} of partition ${number} may still serve ${service} with the earlier partitionKey, and create an actor that this ` +
      "one would miss. Deploy this version to all nodes first: that type then pauses until you run this command again. " +
      "Or pass --same-results if you are sure that both give every possible key the same result",
  )

/** A member that may serve a type, in words. While there is none, its rows stay as they are. */
const serverOf = (service: string, known: ReadonlyArray<Status>): string | undefined => {
  if (known.length === 0) return "a node"
  const members = known.flatMap(({ node, view }) => [node, ...view?.members.map(({ node }) => node) ?? []])
  const refusing = known.filter(({ unserved }) => unserved?.includes(service)).map(({ node }) => node)
  const [server] = Arr.difference(members, refusing)
  return server && `node ${server}`
}

const check = Effect.fnUntraced(function* (access: ClusterAccess, partition: Partition) {
  const nodes = yield* atPartition(partition, ReplicatedClient.use(({ status }) => status))
  const known = Arr.getSuccesses(nodes.map(({ status }) => status))
  const { decided: { slots, snapshot: { end, parts } } } = yield* fetchBackup({ ...access, partition })
  const snapshot = end === 0 ? undefined : { parts, stores: yield* Effect.orDie(temporaryStores()) }
  const machine = offlineMachine(yield* ownProgram, { ...offline(), watchdog: realWatchdog })
  yield* inSlices(replay(machine, snapshot, slots.flat()), rest)
  return yield* Effect.forEach(
    machine.services.values(),
    ({ service }) =>
      Effect.map(
        inSlices(checkPlacement(machine, partitionOf(machine), service), rest),
        (checked) => ({ ...checked, partition, service: service.name, server: serverOf(service.name, known) }),
      ),
  )
}, Effect.scoped)

/** Leaves out the types that have no data in any partition. They can change their key without an operator. */
const ofBoundTypes = <A extends Checked & { readonly service: string }>(all: ReadonlyArray<A>): ReadonlyArray<A> => {
  const bound = all.filter(({ isUnbound, replacement }) => replacement !== undefined && !isUnbound)
  return all.filter(({ isUnbound, service }) => !isUnbound || bound.some((one) => one.service === service))
}

/**
 * It checks all partitions before it changes any. No check of stored actors covers those that another version creates later. So
 * only one version may serve, unless the operator knows that both have the same results.
 */
export const accept = Effect.fnUntraced(function* (access: ClusterAccess, hasSameResults: boolean) {
  if ((yield* Extensions).services.length === 0) return yield* refuse("run this command with your own program")
  const partitions = yield* allPartitions
  const checked = (yield* Effect.forEach(partitions, (partition) => check(access, partition))).flat()
  const all = hasSameResults ? checked : ofBoundTypes(checked)
  if ((yield* allPartitions).length > partitions.length) return yield* refuse(hasSplit)
  for (const { partition, problem, service } of all) {
    if (problem !== undefined) return yield* refuse(`in partition ${partition.number}, ${service}: ${problem}`)
  }
  for (const { partition, replacement, server, service } of hasSameResults ? [] : all) {
    if (replacement !== undefined && server !== undefined) return yield* stillServing(service, partition, server)
  }
  const accepted = new Set<string>()
  for (const { acceptable, partition, replacement, service } of all) {
    if (acceptable === undefined) continue
    const sole = hasSameResults ? undefined : replacement
    const note = Effect.flatMap(
      Partitions.client,
      ({ Accept }) => Accept({ service, ...acceptable, ...sole && { sole } }),
    )
    yield* Effect.catchTag(atPartition(partition, note), "Rejected", ({ problem }) => tooOld(partition, problem))
    accepted.add(service)
  }
  yield* print(
    { accepted: [...accepted] },
    accepted.size === 0
      ? "There is nothing to accept: this program's partition keys may serve already."
      : `Checked every stored actor. This program's partitionKey of ${[...accepted].join(", ")} may serve now.`,
  )
})
