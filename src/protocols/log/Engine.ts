/**
 * A replica as code outside its protocol sees it, whatever its state.
 *
 * @module
 */
import type { Ballot } from "../../model/Ballot.ts"
import type { Quorums, Sets } from "../../model/Quorum.ts"
import type { Role } from "../../role/Role.ts"
import type { Situation } from "../../role/Step.ts"
import type { Replaceable } from "./restore.ts"

/** The role of a replica, with the rules that start it on a log that others have decided. They are those of `Rules`. */
export interface Engine extends Partial<Sets> {
  readonly role: Role<Replaceable>
  readonly isOrdered: boolean
  /** The quorums that the rules count with. Default: those of the settings. */
  readonly quorums?: Quorums
  /** The latest leadership in which the replica takes part. */
  ballotOf(state: Replaceable, situation: Situation): Ballot
  /** The state of a replica that takes part in this leadership. */
  enter(state: Replaceable, ballot: Ballot): Replaceable
}
