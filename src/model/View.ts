/**
 * A cluster is a sequence of views. Within one view, its members and its protocol stay the same.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "./NodeId.ts"
import { Slot } from "./Slot.ts"

const contact = { node: NodeId, address: Schema.String }

/** A node and its address. Views only store the address; a deployed node writes it as `HOST:PEER-PORT:CLIENT-PORT`. */
export const Contact = Schema.Struct(contact)
export type Contact = typeof Contact.Type

/** A node that votes. */
export interface Member extends Contact {
  /**
   * The disk on which the member may vote from the start of the view. On any other disk it may have forgotten votes, so
   * it has to recover first. The first disk of a founder is 0.
   */
  readonly disk: number
}

/** A node that copies the state, and becomes a member once it has caught up. */
export interface Learner extends Contact {
  /** The member that leaves at that moment. */
  readonly replaces: NodeId | null
}

/** A view as it is proposed. The log decides at which slot it starts. */
export interface Proposal {
  /** Views count from 1. */
  readonly number: number
  /** The protocol of the log, by its name. */
  readonly protocol: string
  readonly members: ReadonlyArray<Member>
  readonly learners: ReadonlyArray<Learner>
  /** The member that stands for election as soon as the view starts; `null` in view 1. */
  readonly candidate: NodeId | null
  /** The members of view 1. Their names identify the cluster for its whole life. */
  readonly founders: ReadonlyArray<NodeId>
  /** The latest addresses that nodes have left. Settings files may still name them. */
  readonly vacated: ReadonlyArray<Contact>
}
const proposal = {
  number: Schema.Natural,
  protocol: Schema.String,
  members: Schema.Array(Schema.Struct({ ...contact, disk: Schema.Natural })),
  learners: Schema.Array(Schema.Struct({ ...contact, replaces: Schema.NullOr(NodeId) })),
  candidate: Schema.NullOr(NodeId),
  founders: Schema.Array(NodeId),
  vacated: Schema.Array(Contact),
}
export const Proposal: Schema.Codec<Proposal, unknown> = Schema.Struct(proposal)

/** A view of a cluster. */
export const View = Schema.Struct({
  ...proposal,
  /** The first slot that this view decides. The slot before it sealed the previous view. */
  start: Slot,
})
export type View = typeof View.Type

/** The view in which these nodes found a cluster. */
export const first = (founders: ReadonlyArray<Contact>, protocol: string): View => ({
  number: 1,
  protocol,
  members: founders.map(({ address, node }) => ({ node, address, disk: 0 })),
  learners: [],
  candidate: null,
  founders: namesOf(founders),
  vacated: [],
  start: Slot.make(0),
})

/** The names of these nodes. */
export const namesOf = (contacts: ReadonlyArray<Contact>): ReadonlyArray<NodeId> => contacts.map(({ node }) => node)

/** The members of a view, and then its learners. */
export const nodesOf = ({ learners, members }: Proposal): ReadonlyArray<Contact> => [...members, ...learners]

/** Finds a node by its name. */
export const find = <A extends Contact>(contacts: ReadonlyArray<A>, name: NodeId | null): A | undefined =>
  contacts.find(({ node }) => node === name)

/** Whether this node is a member or a learner of the view. */
export const lists = (view: Proposal, node: NodeId): boolean => find(nodesOf(view), node) !== undefined

/** Whether a node was moved away from this address, or removed while it had it. */
export const hasLeft = ({ vacated }: Proposal, { address, node }: Contact): boolean =>
  vacated.some((left) => left.node === node && left.address === address)
