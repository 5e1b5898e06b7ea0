/**
 * The errors of a replicated log, each with its cure.
 *
 * @module
 */
import { Schema } from "effect"
import { Slot } from "../model/Slot.ts"

/** There was no answer in time. The log may contain the command, now or later. */
export class ProposalTimeout extends Schema.TaggedError<ProposalTimeout>()("ProposalTimeout", {}) {
  override get message(): string {
    return "no decision on the command became known in time, but there may still be one: look for the command in the log"
  }
}

/** The leader lost its office while it worked on the command. The log may contain the command, now or later. */
export class LeaderChanged extends Schema.TaggedError<LeaderChanged>()("LeaderChanged", {}) {
  override get message(): string {
    return "the leader changed while the command was in progress; it may still be decided: look for it in the log"
  }
}

/** This node knows no leader, and too many commands are already waiting for one. The command will not be in the log. */
export class NoLeader extends Schema.TaggedError<NoLeader>()("NoLeader", {}) {
  override get message(): string {
    return "there is no leader, and too many commands are waiting for one; this command was not proposed: try again later"
  }
}

/** Too many commands are already waiting. The command will not be in the log. */
export class Overloaded extends Schema.TaggedError<Overloaded>()("Overloaded", {}) {
  override get message(): string {
    return "too many commands are waiting; this one was not proposed: try again later, or propose fewer at once"
  }
}

/** The command is longer than a message may be. It will not be in the log. */
export class CommandTooLong extends Schema.TaggedError<CommandTooLong>()("CommandTooLong", {
  length: Schema.Int,
  maxLength: Schema.Int,
}) {
  override get message(): string {
    return `the command's length is ${this.length}, but a message holds ${this.maxLength}; it was not proposed: split it, or raise the limit on all members`
  }
}

/** A decided command is not of the expected type. Another program, or another version, writes to this log. */
export class ForeignCommand extends Schema.TaggedError<ForeignCommand>()("ForeignCommand", {
  slot: Slot,
  index: Schema.Int,
  problem: Schema.String,
}) {
  override get message(): string {
    return `the command at slot ${this.slot}, index ${this.index} has another type; use one type per log, and read it with the version that wrote it: ${this.problem}`
  }
}

/** On this node, the slots before `first` have been compacted. Read the snapshot instead. */
export class Compacted extends Schema.TaggedError<Compacted>()("Compacted", { first: Slot }) {
  override get message(): string {
    return `the slots before ${this.first} have been compacted here: start from the snapshot, which replaces them`
  }
}

/** No leader confirmed in time that it still leads. Nothing was read, and nothing has changed. */
export class NotConfirmed extends Schema.TaggedError<NotConfirmed>()("NotConfirmed", {}) {
  override get message(): string {
    return "no leader confirmed in time that it still leads: try again, or use a stale read"
  }
}
