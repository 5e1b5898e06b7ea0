/**
 * The steps that every coordinator has, whatever its protocol calls it.
 *
 * @module
 */
import type { Address } from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { send } from "../../role/Command.ts"
import type * as Message from "../../role/Message.ts"
import type { Program } from "../../role/Step.ts"
import { type Part, Prepare } from "./messages.ts"

/** The participants, with the initiator first. */
export const participantsOf = (parts: ReadonlyArray<Part>): ReadonlyArray<NodeId> => parts.map(({ node }) => node)

export const without = (nodes: ReadonlyArray<NodeId>, { node }: Address): ReadonlyArray<NodeId> =>
  nodes.filter((other) => other !== node)

/** Sends a message about the sender's transaction to a role on each of these nodes. */
export function* tell<M extends Message.Any>(
  { instance }: Address,
  role: string,
  nodes: ReadonlyArray<NodeId>,
  message: M,
): Program<void, M> {
  for (const node of nodes) yield* send({ node, role, instance }, message)
}

/** Sends each participant its work. The initiator has prepared already. */
export function* askForVotes(self: Address, parts: ReadonlyArray<Part>): Program<void, Prepare> {
  const participants = participantsOf(parts)
  for (const { node, work } of parts.slice(1)) yield* tell(self, "Participant", [node], Prepare({ participants, work }))
}
