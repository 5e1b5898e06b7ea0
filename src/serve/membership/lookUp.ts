/**
 * Asks running nodes for the current view, as a client. A node does so when its own disk cannot know that view.
 *
 * @module
 */
import { Effect, Result } from "effect"
import * as Identity from "../../model/Identity.ts"
import * as View from "../../model/View.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { vetted } from "../../replicated/client/vetted.ts"
import { ReplicatedClient } from "../../replicated/mod.ts"
import type { Settings } from "../settings/settings.ts"

/** Reaches another node's port for clients, given as `HOST:PORT`. */
export type Reach = (address: string) => Transport

/** The latest of these views. */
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

/** Asks until a view lists this node, and logs what it is waiting for. */
export const awaitInvitation = Effect.fnUntraced(
  function* (settings: Settings, reach: Reach, known?: Identity.Lineage) {
    const { node } = settings
    let said = ""
    while (true) {
      const { problems, view } = yield* lookUp(settings, reach, known)
      if (view !== undefined && View.lists(view, node)) return view
      const why = view === undefined
        ? problems.join("; ") || "the nodes run a version whose members are fixed: upgrade them"
        : `the cluster does not list ${node} yet. Run: synod members add ${node}=HOST:PEER-PORT:CLIENT-PORT`
      if (why !== said) yield* Effect.logInfo(`waiting to join: ${why}`)
      said = why
      yield* Effect.sleep("500 millis")
    }
  },
)
