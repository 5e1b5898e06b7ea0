/**
 * The errors of a replicated log, each with its cure.
 *
 * @module
 */
import { Schema } from "effect"
import { Slot } from "../model/Slot.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"

const ProposalTimeoutBase: TaggedErrorClass<ProposalTimeout, "ProposalTimeout", Record<never, never>> = Schema
  .TaggedError<ProposalTimeout>()("ProposalTimeout", {})

/** There was no answer in time. The log may contain the command, now or later. */
export class ProposalTimeout extends ProposalTimeoutBase {
  override get message(): string {
    return "no decision on the command became known in time, but there may still be one: look for the command in the log"
  }
}

const LeaderChangedBase: TaggedErrorClass<LeaderChanged, "LeaderChanged", Record<never, never>> = Schema
  .TaggedError<LeaderChanged>()("LeaderChanged", {})

/** The leader lost its office while it worked on the command. The log may contain the command, now or later. */
export class LeaderChanged extends LeaderChangedBase {
  override get message(): string {
    return "the leader changed while the command was in progress; it may still be decided: look for it in the log"
  }
}

const NoLeaderBase: TaggedErrorClass<NoLeader, "NoLeader", Record<never, never>> = Schema
  .TaggedError<NoLeader>()("NoLeader", {})

/** This node knows no leader, and too many commands are already waiting for one. The command will not be in the log. */
export class NoLeader extends NoLeaderBase {
  override get message(): string {
    return "there is no leader, and too many commands are waiting for one; this command was not proposed: try again later"
  }
}

const OverloadedBase: TaggedErrorClass<Overloaded, "Overloaded", Record<never, never>> = Schema
  .TaggedError<Overloaded>()("Overloaded", {})

/** Too many commands are already waiting. The command will not be in the log. */
export class Overloaded extends OverloadedBase {
  override get message(): string {
    return "too many commands are waiting; this one was not proposed: try again later, or propose fewer at once"
  }
}

const CommandTooLongBase: TaggedErrorClass<CommandTooLong, "CommandTooLong", {
  readonly length: Schema.Int
  readonly maxLength: Schema.Int
}> = Schema.TaggedError<CommandTooLong>()("CommandTooLong", { length: Schema.Int, maxLength: Schema.Int })

/** The command is longer than a message may be. It will not be in the log. */
export class CommandTooLong extends CommandTooLongBase {
  override get message(): string {
    return `the command's length is ${this.length}, but a message holds ${this.maxLength}; it was not proposed: split it, or raise the limit on all members`
  }
}

const ForeignCommandBase: TaggedErrorClass<ForeignCommand, "ForeignCommand", {
  readonly slot: typeof Slot
  readonly index: Schema.Int
  readonly problem: Schema.String
}> = Schema.TaggedError<ForeignCommand>()("ForeignCommand", {
  slot: Slot,
  index: Schema.Int,
  problem: Schema.String,
})

/** A decided command is not of the expected type. Another program, or another version, writes to this log. */
export class ForeignCommand extends ForeignCommandBase {
  override get message(): string {
    return `the command at slot ${this.slot}, index ${this.index} has another type; use one type per log, and read it with the version that wrote it: ${this.problem}`
  }
}

const CompactedBase: TaggedErrorClass<Compacted, "Compacted", { readonly first: typeof Slot }> = Schema
  .TaggedError<Compacted>()("Compacted", { first: Slot })

/** On this node, the slots before `first` have been compacted. Read the snapshot instead. */
export class Compacted extends CompactedBase {
  override get message(): string {
    return `the slots before ${this.first} have been compacted here: start from the snapshot, which replaces them`
  }
}

const NotConfirmedBase: TaggedErrorClass<NotConfirmed, "NotConfirmed", Record<never, never>> = Schema
  .TaggedError<NotConfirmed>()("NotConfirmed", {})

/** No leader confirmed in time that it still leads. Nothing was read, and nothing has changed. */
export class NotConfirmed extends NotConfirmedBase {
  override get message(): string {
    return "no leader confirmed in time that it still leads: try again, or use a stale read"
  }
}
