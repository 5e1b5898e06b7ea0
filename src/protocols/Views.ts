/**
 * The views of a cluster: its members and its protocol, which can change while it serves.
 *
 * @module
 */
import { Context, type Effect, type Stream } from "effect"
import type { Change, ChangeRefused, Progress, Roster } from "../model/Reconfiguration.ts"
import type { View } from "../model/View.ts"
import type { NotConfirmed } from "./ReplicatedLogService.ts"

/** Reads and changes the views of a cluster, at one of its nodes. */
export interface ViewsService {
  /** The view that this node is in. Others may be in a later one. */
  readonly current: Effect.Effect<View>
  /** The current view, and then each change. If changes follow quickly, only the last is delivered. */
  readonly changes: Stream.Stream<View>
  /** Asks all nodes of the view how they are. This needs no majority. */
  readonly roster: Effect.Effect<Roster>
  /**
   * Takes the next step towards a change. Repeat it until it is done, at this member or at any other. It fails with
   * `NotConfirmed` if this node is not a member, or reaches no majority.
   */
  readonly advance: (change: Change) => Effect.Effect<Progress, ChangeRefused | NotConfirmed>
  /** What keeps this member from voting or puts its cluster at risk, each with the cure. */
  readonly warnings?: Effect.Effect<ReadonlyArray<string>>
}

/** The views of this node's cluster. */
export class Views extends Context.Service<Views, ViewsService>()("@synod/synod/protocols/Views") {}
