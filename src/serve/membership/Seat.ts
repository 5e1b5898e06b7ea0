/**
 * A node's place in its cluster, as far as its ports need to know it.
 *
 * @module
 */
import { Context, type Effect } from "effect"
import type { Identity } from "../../model/Identity.ts"
import type { Admission } from "../../network/websocket/mod.ts"
import type { Member } from "../settings/Member.ts"
import type { AddressBook } from "./AddressBook.ts"
import type { MembershipRecord } from "./MembershipRecord.ts"

/** What every node has, whether its members can change or not. */
export interface SeatService {
  /** Where this node runs. */
  readonly self: Member
  readonly book: AddressBook
  readonly identity: () => Identity
  readonly admission: Admission
  /** Fails when a member shows that this node must not run on its disk, or when the disk fails. */
  readonly conflict: MembershipRecord["failure"]
  /** Records that the node has violated an invariant, so that it does not start on this disk again. */
  readonly noteViolation: (problem: string) => Effect.Effect<void>
}

/** The place of this node. */
export class Seat extends Context.Service<Seat, SeatService>()("@synod/synod/serve/Seat") {}
