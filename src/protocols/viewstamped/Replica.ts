/**
 * A replica of Viewstamped Replication: backup and primary in one role ("Viewstamped Replication Revisited", Liskov and Cowling
 * 2012, Figures 2 and 3).
 *
 * @module
 */
import * as Role from "../../role/Role.ts"
import * as Shared from "../log/handlers.ts"
import * as Ordered from "../log/ordered/handlers.ts"
import * as Rejoining from "../log/ordered/rejoin.ts"
import { noMatch } from "../log/ordered/state.ts"
import { isPair } from "../log/pair.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import { Follower, nothing } from "../log/state.ts"
import { DoViewChange, GetState, NewState, StartViewChange } from "./messages.ts"
import { rulesOf } from "./rules.ts"
import { fields, type ViewstampedState } from "./state.ts"
import * as ViewChange from "./viewChange.ts"

const received = [
  ...Shared.received,
  ...Ordered.received,
  ...Rejoining.received,
  StartViewChange,
  DoViewChange,
  GetState,
  NewState,
] as const
const sent = [...received, ...Shared.answers] as const

/** A replica. Replicas of the same instance on all members agree on one log. */
export const makeReplica = (options: ReplicaOptions): Role.Role<ViewstampedState, ViewChange.Internal> => {
  const rules = rulesOf(options)
  const shared = Shared.handlersOf(rules)
  const ordered = Ordered.handlersOf(rules)
  const rejoining = Rejoining.handlersOf(rules)
  return Role.make("Viewstamped", {
    receives: received,
    sends: sent,
    emits: Shared.emitted,
    timers: [...Shared.timers, "Rejoin"],
    state: fields,
    durable: ["view", "whole", ...Shared.durable],
    lazy: Shared.lazy,
    unchecked: true,
    initial: () => ({ view: 0, whole: true, ...nothing, ...noMatch, mode: Follower({ leader: null }) }),
    onStart: (state, situation) => Rejoining.start(state, situation, rules),
    on: {
      ...shared.on,
      ...ordered.on,
      ...rejoining.on,
      StartViewChange: (state, message, situation) => ViewChange.started(state, message, situation, rules),
      DoViewChange: Role.ignore,
      GetState: (state, message) => ViewChange.tell(state, message, rules),
      NewState: Role.ignore,
    },
    onTimer: { ...shared.onTimer, Rejoin: Role.ignore },
    modes: {
      Rejoining: {
        on: {
          ...rejoining.onOfRejoining,
          StartViewChange: (state, message, situation) =>
            isPair(situation, rules) ? ViewChange.started(state, message, situation, rules) : Role.ignore(state),
          GetState: Role.ignore,
        },
        onTimer: rejoining.onTimerOfRejoining,
      },
      PreCandidate: { on: shared.onOfPreCandidate },
      Changing: {
        on: {
          DoViewChange: (state, message, situation) => ViewChange.reported(state, message, situation, rules),
          NewState: (state, message, situation) => ViewChange.takeOver(state, message, situation, rules),
        },
      },
      Leader: {
        on: { ...shared.onOfLeader, ...ordered.onOfLeader },
        onTimer: { Heartbeat: ordered.beat },
        onDrained: ordered.replicate,
      },
    },
  })
}
