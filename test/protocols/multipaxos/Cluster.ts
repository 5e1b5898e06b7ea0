import type { ReplicaOptions } from "../../../src/protocols/log/settings.ts"
import { makeReplica } from "../../../src/protocols/multipaxos/Replica.ts"
import type { Internal } from "../../../src/protocols/multipaxos/messages.ts"
import type { ReplicaState } from "../../../src/protocols/multipaxos/state.ts"
import { among, type Flight as AnyFlight, Replicas } from "../log/Replicas.ts"

export { among, ballot, clientOf, id, options, slot, to } from "../log/Replicas.ts"

export type Flight = AnyFlight<Internal>

/** Replicas of Multi-Paxos, moved by hand. */
export class Cluster extends Replicas<ReplicaState, Internal> {
  constructor(names: Iterable<string>, settings: Partial<ReplicaOptions> = {}) {
    super(makeReplica, names, settings)
  }
}

export const tagged = (...tags: ReadonlyArray<Internal["_tag"]>) => (flight: Flight): boolean =>
  tags.includes(flight.message._tag)

/** A leader and one follower have decided these commands, one per slot. Replica c has heard of nothing. */
export const withoutC = (commands: ReadonlyArray<string>, settings: Partial<ReplicaOptions> = {}): Cluster => {
  const cluster = new Cluster("abc", settings)
  cluster.elect("a")
  for (const command of commands) {
    cluster.propose("a", command)
    cluster.deliver(among("a", "b"))
  }
  cluster.lose(() => true)
  cluster.forget()
  return cluster
}
