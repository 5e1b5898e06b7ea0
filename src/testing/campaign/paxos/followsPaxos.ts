/**
 * Finds out from its roles whether a protocol may be held to the rules of Paxos. Its name says nothing, and neither do
 * the tags of its messages: a correct variant may use them in another way.
 *
 * @module
 */
import { SchemaAST } from "effect"
import * as Address from "../../../model/Address.ts"
import { above, zero } from "../../../model/Ballot.ts"
import { NodeId } from "../../../model/NodeId.ts"
import type { Quorums } from "../../../model/Quorum.ts"
import { Accepted } from "../../../protocols/paxos/messages.ts"
import { makeRoles } from "../../../protocols/paxos/roles.ts"
import { patience, type Roles } from "../../../protocols/Roles.ts"
import type { Role } from "../../../role/Role.ts"
import { runStep } from "../../../role/runStep.ts"
import type { Output } from "../../../role/Step.ts"
import { names } from "../watchedCluster.ts"

const membersOf = (ast: SchemaAST.AST): ReadonlyArray<SchemaAST.AST> =>
  SchemaAST.isUnion(ast) ? ast.types.flatMap(membersOf) : [ast]

/** Whether a role has the name and the fields of another, and sends and emits only messages that the other does. */
const speaksLike = (role: Role, model: Role): boolean =>
  role.name === model.name && Object.keys(model.fields).every((field) => field in role.fields) &&
  (["sends", "emits"] as const).every((part) =>
    membersOf(role[part].ast).every((message) => membersOf(model[part].ast).includes(message))
  )

/** Whether a learner decides once these acceptors have accepted a proposal. */
const decides = (learner: Role, members: ReadonlyArray<NodeId>, acceptors: ReadonlyArray<NodeId>): boolean => {
  const self = Address.make(NodeId.make("a"), learner.name)
  const message = Accepted({ proposal: { ballot: above(zero, self.node), value: null } })
  const outputs: Array<Output> = []
  let state = learner.initial({ self, members })
  for (const acceptor of acceptors) {
    const step = { self, members, from: Address.make(acceptor, "Acceptor"), outputs, randomInt: () => 0 }
    state = runStep(learner, state, { _tag: "Message", message }, step)
  }
  return outputs.some(({ _tag }) => _tag === "Emit")
}

const subsetsOf = <A>(all: ReadonlyArray<A>): ReadonlyArray<ReadonlyArray<A>> =>
  Array.from({ length: 2 ** all.length }, (_, bits) => all.filter((_, index) => bits >> index & 1))

/**
 * Whether the roles speak only the messages of Paxos, the acceptor has its handlers, and the learner counts to a quorum
 * of phase 2.
 */
export const followsPaxos = (protocol: Roles, size: number, quorums: Quorums): boolean => {
  const roles = protocol.makeRoles({ size, quorums, patience })
  const models = makeRoles(quorums)
  const members = names(size)
  const follows = (role: Role, model: Role): boolean =>
    speaksLike(role, model) && (role.name !== "Acceptor" || role.handle === model.handle) &&
    (role.name !== "Learner" ||
      subsetsOf(members).every((some) => decides(role, members, some) === some.length >= quorums.phase2))
  return roles.length === models.length && models.every((model) => roles.some((role) => follows(role, model)))
}
