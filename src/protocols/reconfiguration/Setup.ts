/**
 * The settings of a node, and the replica that they give each view.
 *
 * @module
 */
import type { NonEmptyReadonlyArray } from "effect/Array"
import { memoize } from "effect/Function"
import { invariant } from "../../internal/invariant.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { majority } from "../../model/Quorum.ts"
import * as View from "../../model/View.ts"
import type { LogClaims } from "../Claims.ts"
import type { Engine } from "../log/Engine.ts"
import type { ReplicaOptions, WithFiles } from "../log/settings.ts"
import type { State } from "./state.ts"

/** A protocol that a view can run. Every `LogProtocol` is one. */
export interface Protocol extends Partial<LogClaims> {
  readonly name: string
  readonly engineOf: (options: ReplicaOptions) => Engine
}

/** The cluster as a node's settings describe it. */
export interface Cluster {
  /**
   * The protocols that views may run, the same on every node. A cluster that ran the first of them without views can
   * turn views on node by node: in view 1, its disks and its messages stay the same.
   */
  readonly protocols: NonEmptyReadonlyArray<Protocol>
  /** View 1. A node that it does not list waits until a later view does. */
  readonly first: View.View
  /** The address of this node. */
  readonly address: string
  /**
   * The names of the protocols that every node knows. The cluster changes to any other only if all its nodes say that they
   * can run it. Default: all of `protocols`.
   */
  readonly common?: ReadonlyArray<string>
  /** Says why this node cannot run a protocol that it knows, with the cure. Default: it can run all. */
  readonly problemWith?: (protocol: string) => string | undefined
}

/** A view with the replica that its members run. */
export interface Stage {
  readonly view: View.View
  readonly protocol: Protocol
  readonly options: ReplicaOptions
  readonly engine: Engine
  readonly members: ReadonlyArray<NodeId>
  /** Whether the replicas' messages travel without the number of the view. */
  readonly omitsViewNumber: boolean
}

/** The settings that every action gets. */
export interface Setup extends Cluster, ReplicaOptions, WithFiles {
  /** The view that a node is in, with its replica. */
  readonly stageOf: (state: Pick<State, "current">) => Stage
}

/** Combines the settings. The quorums of every view are majorities. */
export const make = (cluster: Cluster, options: ReplicaOptions): Setup => {
  const { first, protocols } = cluster
  const stageOf = memoize((view: View.View): Stage => {
    const protocol = protocols.find(({ name }) => name === view.protocol)
    if (protocol === undefined) {
      throw new Error(`view ${view.number} runs "${view.protocol}", which this program does not know: upgrade it`)
    }
    const problem = cluster.problemWith?.(protocol.name)
    if (problem !== undefined) throw new Error(`view ${view.number} runs "${view.protocol}", but ${problem}`)
    const members = View.namesOf(view.members)
    // Such a node would count twice towards a quorum.
    invariant(new Set(members).size === members.length, `view ${view.number} lists a member twice`)
    const isFirst = view.number === 1
    const own = { ...options, quorums: majority(members.length), founds: isFirst && options.founds }
    return {
      view,
      protocol,
      options: own,
      engine: protocol.engineOf(own),
      members,
      omitsViewNumber: isFirst && protocol === protocols[0],
    }
  })
  return { ...options, ...cluster, stageOf: ({ current }) => stageOf(current ?? first) }
}
