/**
 * Answers that a node gives before the log, so that no handler has run.
 *
 * @module
 */
import { Exit, Predicate } from "effect"
import { NodeId } from "../../../model/NodeId.ts"
import type { Procedure } from "../../../replicated/client/Command.ts"
import type { Compiled } from "../../../replicated/machine/Procedure.ts"
import type * as messages from "../../../replicated/wire/messages.ts"

const tagOf = (error: unknown): unknown => Predicate.hasProperty(error, "_tag") ? error._tag : error

/**
 * Whether an answer is of the kind with which a full node refuses this call. A handler may fail in the same way. It always
 * runs `whenFull`, so that a defect there shows on any day.
 */
export const mayBeRefusal = ({ procedures }: Compiled, call: Procedure, exit: messages.Exit): boolean => {
  const procedure = procedures.get(call.procedure)
  if (procedure?.whenFull === undefined) return false
  const payload = procedure.payload.decode(call.payload)
  if (Exit.isFailure(payload)) return false
  const refusal = procedure.whenFull(payload.value, { node: NodeId.make("a"), keptBytes: 1, mostBytes: 1 })
  const error = refusal === undefined ? undefined : procedure.error.encode(refusal)
  return error !== undefined && exit._tag === "Failure" && tagOf(error) === tagOf(exit.error)
}
