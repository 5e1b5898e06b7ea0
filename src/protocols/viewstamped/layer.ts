/**
 * Viewstamped Replication as a value: an ordered log with view changes ("Viewstamped Replication Revisited", Liskov and
 * Cowling 2012, Figures 2 and 3). Backup and primary are one role.
 *
 * @module
 */
import { ignore, type Role } from "../../role/Role.ts"
import type { Changeable } from "../log/Changeable.ts"
import type { LogProtocol } from "../log/LogProtocol.ts"
import { make } from "../log/ordered/make.ts"
import type { ReplicaOptions } from "../log/settings.ts"
import { Changing, DoViewChange, GetState, NewState, StartViewChange, type ViewstampedState } from "./state.ts"
import * as ViewChange from "./viewChange.ts"
import type { Internal, ViewstampedRules } from "./viewChange.ts"

/** Viewstamped Replication, with the types of its state and its rules. */
const typed: Changeable<ViewstampedState, Internal, ViewstampedRules> = make({
  name: "viewstamped",
  // The first change of view leads to view 1.
  firstLeader: 1,
  round: "view",
  messages: [StartViewChange, DoViewChange, GetState, NewState],
  ownModes: [Changing],
  ownRules: { primaryOf: ViewChange.primaryOf },
  unchecked: true,
  rules: () => ({
    refuse: ViewChange.refuse,
    // The view decides who becomes the primary, not the log of the replica that asks.
    question: ({ chosen }) => ({ first: chosen }),
    wouldVote: () => true,
  }),
  stand: ViewChange.startViewChange,
  on: {
    StartViewChange: ViewChange.onStartViewChange,
    GetState: (state, message, _, rules) => ViewChange.onGetState(state, message, rules),
  },
  modes: {
    Changing: { on: { DoViewChange: ViewChange.onDoViewChange, NewState: ViewChange.onNewState } },
    // Even in a pair: the primary has all that is chosen.
    Rejoining: { on: { GetState: ignore } },
  },
})

/** A replica. Replicas of the same instance on all members agree on one log. */
export const makeReplica: (options: ReplicaOptions) => Role<ViewstampedState, Internal> = typed.makeReplica

/** Viewstamped Replication as a value, for programs that take the protocol as a parameter. */
export const viewstamped: LogProtocol = typed

/** A protocol that differs from Viewstamped Replication in some rules or handlers. */
export const variant: Changeable<ViewstampedState, Internal, ViewstampedRules>["variant"] = typed.variant

/** A node of Viewstamped Replication as the `ReplicatedLog` of the services on it. */
export const layer: LogProtocol["layer"] = viewstamped.layer
