/**
 * Asks running nodes as a client: for the current view when the disk cannot know it, and for their status.
 *
 * @module
 */
import { Effect, Result, Schedule } from "effect"
import { invariant } from "../../internal/invariant.ts"
import * as Identity from "../../model/Identity.ts"
import * as Location from "../../model/Location.ts"
import type * as View from "../../model/View.ts"
import { vetted } from "../../replicated/client/ClusterGuard.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { ReplicatedClient } from "../../replicated/mod.ts"
import type { Status } from "../../replicated/wire/messages.ts"
import type { Settings } from "../settings/settings.ts"
import { AddressBook } from "./AddressBook.ts"

/** Reaches another node's port for clients, given as `HOST:PORT`. */
export type Reach = (address: string) => Transport

export const latestOf = (...views: ReadonlyArray<View.View | undefined>): View.View | undefined =>
  views.reduce((latest, view) => (view?.number ?? 0) > (latest?.number ?? 0) ? view : latest, undefined)

/**
 * Asks once, at the nodes that `join` and `members` name. Returns the latest view, and why some nodes did not answer.
 * Only nodes of this cluster count: those with the `known` id, or else with its name if they all have one id.
 */
export const lookUp = Effect.fnUntraced(function* (settings: Settings, reach: Reach, known?: Identity.Lineage) {
  const { cluster: name, join, members, node } = settings
  const own: Identity.Identity = { name, ...known ?? { id: null, ancestors: [] } }
  const others = members.flatMap(({ clientPort, host, id }) => id === node ? [] : [`${host}:${clientPort}`])
  const transports = [...new Set([...join, ...others])].map((address) =>
    vetted(reach(address), (theirs, verdict) => verdict(Identity.mismatch(own, theirs)))
  )
  const client = ReplicatedClient.layer(transports, { timeout: "2 seconds", isFirstNearest: true })
  const nodes = yield* Effect.provide(Effect.flatMap(ReplicatedClient, ({ status }) => status), client)
  const ids = nodes.flatMap(({ address, status }) => {
    const id = Result.getOrUndefined(status)?.cluster?.id
    return typeof id === "string" ? [{ address, id }] : []
  })
  if (new Set(ids.map(({ id }) => id)).size > 1) {
    const list = ids.map(({ address, id }) => `${address}: ${id}`).join(", ")
    return {
      view: undefined,
      problems: [`the nodes belong to several clusters named "${name}" (${list}): correct the addresses`],
    }
  }
  return {
    view: latestOf(...nodes.map(({ status }) => Result.getOrUndefined(status)?.view)),
    problems: nodes.flatMap(({ status }) => Result.isFailure(status) ? [status.failure.problem] : []),
  }
})

/**
 * Whether a view lists this node, and its address is known. A peer on a new disk reports view 1 until it has caught up,
 * and that view lists removed founders without addresses.
 */
export const invites = (view: View.View, { members, node }: Settings): boolean =>
  new AddressBook(view, members).listed.some(({ id }) => id === node)

/** Asks until a view invites this node, and logs what it is waiting for. */
export const awaitInvitation = Effect.fnUntraced(
  function* (settings: Settings, reach: Reach, known?: Identity.Lineage) {
    const { node } = settings
    let said = ""
    while (true) {
      const { problems, view } = yield* lookUp(settings, reach, known)
      if (view !== undefined && invites(view, settings)) return view
      const why = view === undefined
        ? problems.join("; ") || "the nodes run a version whose members are fixed: upgrade them"
        : `the cluster does not list ${node} yet. Run: synod members add ${node}=HOST:PEER-PORT:CLIENT-PORT`
      if (why !== said) yield* Effect.logInfo(`waiting to join: ${why}`)
      said = why
      yield* Effect.sleep("500 millis")
    }
  },
)

/** Under load, a learner may get the latest slots only at its next copy. So it is asked a few times. */
const retries = { schedule: Schedule.spaced("50 millis"), times: 12 }

/** The status of a node, or why it gives none. Asks a few more times while the node `isBehind`. */
export const askStatus = (
  { address, node }: View.Contact,
  reach: Reach,
  isBehind: (status: Status) => boolean = () => false,
): Effect.Effect<Status, string> => {
  const location = Location.parse(address)
  if (location === undefined) return Effect.fail(`the setting "members" does not say where ${node} is`)
  return Effect.flatMap(ReplicatedClient, ({ status }) => status).pipe(
    Effect.flatMap(([answer]) => {
      invariant(answer !== undefined, "a client of one node has reported no status")
      return Effect.fromResult(answer.status)
    }),
    Effect.repeat({ ...retries, while: isBehind }),
    Effect.mapError(({ problem }) => problem),
    Effect.provide(ReplicatedClient.layer([reach(`${location.host}:${location.clientPort}`)], { timeout: "1 second" })),
  )
}

/** Reaches only nodes with the same id. A node that does not know its id yet cannot tell, so it uses none that has one. */
export const withinCluster = (reach: Reach, identity: () => Identity.Identity): Reach => (address) =>
  vetted(reach(address), (theirs, verdict) => {
    const own = identity()
    const isUnknown = own.id === null && theirs !== undefined && theirs.id !== null
    verdict(
      Identity.mismatch(own, theirs) ?? (isUnknown ? "this node does not know the id of its cluster yet" : undefined),
    )
  })
