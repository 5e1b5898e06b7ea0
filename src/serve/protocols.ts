/**
 * The protocols by which the nodes of a cluster can agree.
 *
 * @module
 */
import { Struct } from "effect"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { multiPaxos } from "../protocols/multipaxos/layer.ts"
import { raft } from "../protocols/raft/layer.ts"
import { viewstamped } from "../protocols/viewstamped/layer.ts"
import type { Cluster } from "../protocols/reconfiguration/mod.ts"

/** The protocols, by the names that users write. */
export const byName = { "multi-paxos": multiPaxos, raft, viewstamped } satisfies {
  readonly [name: string]: LogProtocol
}

/** The name of a protocol. */
export type Name = keyof typeof byName

/** All names, in the order in which they are shown. */
export const names: ReadonlyArray<Name> = Struct.keys(byName)

/** The protocol of a node that is not told another, and of every node before there was a choice. */
export const defaultName: Name = "multi-paxos"

/** The protocols that views may run. The default one comes first, so that its disks and messages stay as they were. */
export const all: Cluster["protocols"] = [
  byName[defaultName],
  ...names.flatMap((name) => name === defaultName ? [] : byName[name]),
]
