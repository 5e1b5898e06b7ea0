/**
 * Asks running nodes for the current view, as a client. A node does so when its own disk cannot know that view.
 *
 * @module
 */
import { Effect, Result } from "effect"
import * as View from "../../model/View.ts"
import type { Transport } from "../../replicated/client/Transport.ts"
import { ReplicatedClient } from "../../replicated/mod.ts"
import type { Settings } from "../settings/settings.ts"

/** Reaches another node's port for clients, given as `HOST:PORT`. */
export type Reach = (address: string) => Transport

/** The latest of these views. */
export const latestOf = (...views: ReadonlyArray<View.View | undefined>): View.View | undefined =>
  views.reduce((latest, view) => (view?.number ?? 0) > (latest?.number ?? 0) ? view : latest, undefined)

/** Asks once, at the nodes that `join` and `members` name. Returns the latest view, and why some nodes did not answer. */
export const lookUp = Effect.fnUntraced(function* (settings: Settings, reach: Reach) {
  const { join, members, node } = settings
  const others = members.flatMap(({ clientPort, host, id }) => id === node ? [] : [`${host}:${clientPort}`])
  const transports = [...new Set([...join, ...others])].map(reach)
  const client = ReplicatedClient.layer(transports, { timeout: "2 seconds", isFirstNearest: true })
  const nodes = yield* Effect.provide(Effect.flatMap(ReplicatedClient, ({ status }) => status), client)
  return {
    view: latestOf(...nodes.map(({ status }) => Result.getOrUndefined(status)?.view)),
    problems: nodes.flatMap(({ status }) => Result.isFailure(status) ? [status.failure.problem] : []),
  }
})

/** Asks until a view lists this node, and logs what it is waiting for. */
export const awaitInvitation = Effect.fnUntraced(function* (settings: Settings, reach: Reach) {
  const { node } = settings
  let said = ""
  while (true) {
    const { problems, view } = yield* lookUp(settings, reach)
    if (view !== undefined && View.lists(view, node)) return view
    const why = view === undefined
      ? problems.join("; ") || "the nodes run a version whose members are fixed: upgrade them"
      : `the cluster does not list ${node} yet. Run: synod members add ${node}=HOST:PEER-PORT:CLIENT-PORT`
    if (why !== said) yield* Effect.logInfo(`waiting to join: ${why}`)
    said = why
    yield* Effect.sleep("500 millis")
  }
})
