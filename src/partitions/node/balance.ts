/**
 * Spreads the leaders over the machines. Each partition has a preferred leader, which depends only on the directory. So no
 * partition reacts to the moves of another.
 *
 * @module
 */
import { Array as Arr, Clock, Effect, Equal, Order } from "effect"
import * as Location from "../../model/Location.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Directory } from "../../model/Partition.ts"
import type { Contact } from "../../model/View.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLogService.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import type { Status } from "../../replicated/wire/Status.ts"
import { answersOf } from "../operator/survey.ts"

const hostOf = ({ address }: Contact): string => Location.parse(address)?.host ?? address

/** By the partitions' numbers. Each in turn takes its member on the host with the fewest leaders. */
export const preferredLeaders = (directory: Directory): ReadonlyMap<number, Contact> => {
  const chosen = new Map<number, Contact>()
  const loadOf = (member: Contact) => Arr.countBy(chosen.values(), (leader) => hostOf(leader) === hostOf(member))
  for (const { members, number } of directory.toSorted((a, b) => a.number - b.number)) {
    const [best] = Arr.sortWith(Arr.rotate(members, -number), loadOf, Order.Number)
    if (best !== undefined) chosen.set(number, best)
  }
  return chosen
}

const [checkEveryMs, firstWaitMs] = [5000, 30_000]

/** Whether a member may be able to serve a service that this leader cannot. One that has just started does not know yet. */
export const mayServeElsewhere = ({ status }: Client, self: NodeId, service: string): Effect.Effect<boolean> =>
  Effect.map(
    status,
    (nodes) =>
      answersOf(nodes).some(({ node, services = [], unserved = [], votes }) =>
        node !== self && votes && services.some(({ name }) => name === service) && !unserved.includes(service)
      ),
  )

/** A hand-over during a deploy would change the version that calls get. */
const programOf = ({ services, unserved, version }: Status) => ({ services, unserved, version })

/**
 * Makes a node's task that hands over to a member, once that has kept up for a while. The wait doubles if the lead soon
 * comes back, so an unsteady member causes ever fewer elections.
 */
export const makeHandOver = (self: NodeId, { status }: Client, { handOver }: ReplicatedLogService) => {
  let [waitMs, lastMs] = [firstWaitMs, -Infinity]
  return Effect.fnUntraced(function* (to: NodeId) {
    if (to === self || handOver === undefined) return
    if ((yield* Clock.currentTimeMillis) - lastMs > 10 * waitMs) waitMs = firstWaitMs
    for (let [fitMs, decided] = [0, 0];;) {
      const answers = answersOf(yield* Effect.delay(status, checkEveryMs))
      const [own, other] = [self, to].map((name) => answers.find(({ node }) => node === name))
      const keepsUp = other?.votes && other.isStopping !== true && other.leader === self && other.applied >= decided
      fitMs = own && keepsUp && Equal.equals(programOf(own), programOf(other)) ? fitMs + checkEveryMs : 0
      decided = own?.decided ?? decided
      if (fitMs < waitMs) continue
      lastMs = yield* Clock.currentTimeMillis
      waitMs *= 2
      yield* Effect.logInfo(`hands over to ${to}, to spread the partitions' leaders over the machines`)
      yield* handOver(to)
    }
  })
}
