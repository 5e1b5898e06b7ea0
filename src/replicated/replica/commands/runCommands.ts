/**
 * Runs the batches of a log that holds commands, at every replica.
 *
 * @module
 */
import { Cause, Exit } from "effect"
import type { Slot } from "../../../model/Slot.ts"
import { ForeignCommand } from "../../../protocols/ReplicatedLog.ts"
import type { Batch } from "../../machine/Batch.ts"
import type { CommandEvaluator } from "../../machine/commands/CommandEvaluator.ts"
import { CommandMachine } from "../../machine/commands/CommandMachine.ts"
import type { toBatch } from "../../machine/commands/packing.ts"
import * as Results from "../../machine/commands/results.ts"
import type { Evaluation } from "../../machine/Evaluator.ts"
import type { Compactor } from "../space/Compactor.ts"
import type { Core } from "../core.ts"
import type { Interpreter } from "../Engine.ts"
import { bytesIn } from "../space/MemoryBudget.ts"

/** The parts that hear of batches. */
export interface RunnerParts extends Pick<Core, "log" | "machine" | "budget" | "backlogs" | "results"> {
  readonly compactor: Compactor
  /** Called when a batch's result is recorded, and before any client can see it. */
  readonly onEvaluated?: (slot: Slot, batch: Batch, evaluation: Evaluation, by: CommandEvaluator) => void
}

/** The length of an entry without its payload, roughly. */
const entryLength = 150

/** `read` finds the batch in a command, right before it is applied. `onApplied` gets no evaluation if the batch was ignored. */
export const runCommands = (
  { backlogs, budget, compactor, log, machine, onEvaluated, results }: RunnerParts,
  read: typeof toBatch,
  onApplied: (batch: Batch, evaluation: Evaluation | undefined) => void,
): Interpreter["apply"] =>
(command: unknown, slot: Slot, index: number) => {
  const found = read(command)
  if (Exit.isFailure(found)) {
    const problem = `it is not a batch of client requests: ${Cause.prettyErrors(found.cause)[0]?.message}`
    throw new ForeignCommand({ slot, index, problem })
  }
  const batch = found.value
  const commands = CommandMachine.of(machine)
  const evaluation = commands?.apply(batch, (...made) => {
    if (results !== undefined) {
      Results.check(results, slot, batch, ...made, log.allPropose || log.byzantine !== undefined)
    }
    onEvaluated?.(slot, batch, ...made)
  })
  onApplied(batch, evaluation)
  const { bytes = bytesIn(command), entries, length } = batch
  compactor.applied(length + entryLength * (1 + entries.length))
  budget.applied(bytes, entries.reduce((calls, { _tag }) => calls + Number(_tag === "Call"), 0))
  if (evaluation === undefined || commands === undefined) return entries.length
  backlogs.observe(commands.evaluator)
  if (commands.evaluator.unique.hasChanged && machine.batches > 1) compactor.dropAll()
  return entries.length + evaluation.writeSet.dueRows
}
