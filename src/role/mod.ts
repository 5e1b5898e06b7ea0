/**
 * Roles, their messages and their commands: what you need to write a protocol.
 *
 * @example A voter that grants each number once
 * ```ts
 * import { Message, reply, Role } from "@synod/synod/role"
 * import { Schema } from "effect"
 *
 * const Claim = Message.make("Claim", { number: Schema.Natural })
 * const Answer = Message.make("Answer", { isGranted: Schema.Boolean })
 *
 * const Voter = Role.make("Voter", {
 *   receives: [Claim],
 *   sends: [Answer],
 *   state: { highest: Schema.Natural },
 *   durable: ["highest"], // on the disk before the answer leaves
 *   initial: () => ({ highest: 0 }),
 *   on: {
 *     *Claim({ highest }, { number }) {
 *       yield* reply(Answer({ isGranted: number > highest }))
 *       return { highest: Math.max(highest, number) }
 *     },
 *   },
 * })
 * ```
 * @module
 */
import type { StepContext } from "./Step.ts"

export * from "./Command.ts"
export * from "../internal/invariant.ts"
export * as Message from "./Message.ts"
export { changeRole, changeRules, type Overrides, type Replaced, type RuleChange } from "./variants.ts"
export type { Additions, Extended, NoAdditions, ReplacedTimer, RoleChanges, TimerOverrides } from "./variants.ts"
export * as Role from "./Role.ts"
export { changedInPlace, decline, RoleDefect, runStep } from "./runStep.ts"
export * from "./signing.ts"
export * from "./Step.ts"

// The nouns of the field
export { Address, Ballot, Configuration, Keys, Log, NodeId, Quorum, Signed, Slot, Text, View } from "../model/mod.ts"

/** @deprecated Use `StepContext`. */
export type Situation = StepContext
