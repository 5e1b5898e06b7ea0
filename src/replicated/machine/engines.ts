/**
 * The choice between the two machines: the `StateMachine` for write sets, and the `CommandMachine` for commands.
 *
 * An empty log may turn out to hold either, so a replica starts a `CommandMachine`. That ends with the first write set, with the
 * last batch of commands, or with a snapshot of stored states.
 *
 * @module
 */
import type { ServiceDigest } from "../wire/Status.ts"
import { CommandMachine } from "./commands/CommandMachine.ts"
import * as Chain from "./log/Chain.ts"
import { refuseLaterRules } from "./log/UnsupportedEntry.ts"
import type { StoredTables } from "./rows/StoredTables.ts"
import type { StateMachineImage } from "./snapshot/Image.ts"
import { finish, type Work } from "./snapshot/Work.ts"
import type { StateMachine } from "./StateMachine.ts"

/** What snapshots and checkpoints need of either machine. */
export interface EitherMachine {
  readonly image: StateMachineImage
  /** Whether a handler could change a state in place, and so an image while it is written. */
  readonly isMutable?: boolean
  digests(): ReadonlyArray<ServiceDigest>
  checkpointed?(): void
}

/** The machine that has the states of the services. */
export const inCharge = (machine: StateMachine): EitherMachine => CommandMachine.of(machine) ?? machine

/** Takes a snapshot of either kind, in steps. Throws if it cannot be used. Nothing changes before the last step. */
export function* restoring(machine: StateMachine, image: StateMachineImage, tables?: StoredTables): Work<void> {
  if (image.adoptedRules !== undefined) refuseLaterRules(image.adoptedRules, "the snapshot")
  yield* image.stored === undefined ? CommandMachine.restoring(machine, image) : machine.restoring(image, tables)
}

/** Call it before the machine links a part. If that is the first in an empty log, the log holds write sets. */
export const chooseBy = (machine: StateMachine, part: Chain.Part): void => {
  const commands = machine.batches === 0 ? CommandMachine.of(machine) : undefined
  if (commands !== undefined && Chain.link(machine.chain, part)._tag !== "Skipped") finish(commands.converting())
}
