/**
 * A cluster is a sequence of views. Within one view, its members and its protocol stay the same.
 *
 * @module
 */
import { Schema } from "effect"
import { NodeId } from "./NodeId.ts"
import { Slot } from "./Slot.ts"

/** A node and its address. Views only store the address; a deployed node writes it as `HOST:PEER-PORT:CLIENT-PORT`. */
export const Contact = Schema.Struct({ node: NodeId, address: Schema.String })
export type Contact = typeof Contact.Type

const Member = Schema.Struct({
  ...Contact.fields,
  /**
   * The disk on which the member may vote from the start of the view. On any other disk it may have forgotten votes, so
   * it has to recover first. The first disk of a founder is 0.
   */
  disk: Schema.Natural,
})
/** A node that votes. */
export type Member = typeof Member.Type

const Learner = Schema.Struct({
  ...Contact.fields,
  /** The member that leaves at that moment. */
  replaces: Schema.NullOr(NodeId),
})
/** A node that copies the state, and becomes a member once it has caught up. */
export type Learner = typeof Learner.Type

/** A view as it is proposed. The log decides at which slot it starts. */
export const Proposal = Schema.Struct({
  /** Views count from 1. */
  number: Schema.Natural,
  /** The protocol of the log, by its name. */
  protocol: Schema.String,
  members: Schema.Array(Member),
  learners: Schema.Array(Learner),
  /** The member that stands for election as soon as the view starts; `null` in view 1. */
  candidate: Schema.NullOr(NodeId),
  /** The members of view 1. Their names identify the cluster for its whole life. */
  founders: Schema.Array(NodeId),
  /** The latest addresses that nodes have left. Settings files may still name them. */
  vacated: Schema.Array(Contact),
})
export type Proposal = typeof Proposal.Type

/** A view of a cluster. */
export const View = Schema.Struct({
  ...Proposal.fields,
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
