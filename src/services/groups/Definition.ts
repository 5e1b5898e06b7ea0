/**
 * What all members of a group must agree on, and what each chooses by itself.
 *
 * @module
 */
import type { Effect, Schema } from "effect"
import type { Asked, Peer } from "./Member.ts"

/** A state that every member computes from the messages, and that a newcomer inherits. */
export interface SharedState<State, Message> {
  readonly schema: Schema.Codec<State, unknown>
  /** The state of a group whose members have all left. */
  readonly initial: NoInfer<State>
  /** Returns the state after a message. It must be deterministic, must not throw, and must not change the old state. */
  readonly apply: (state: NoInfer<State>, message: NoInfer<Message>, from: Peer) => NoInfer<State>
}

/** The Schemas of a group. Leave out what the group does not use. */
export interface Definition<Message, State, Question, Answer> {
  readonly message?: Schema.Codec<Message, unknown>
  readonly state?: SharedState<State, Message>
  readonly question?: Schema.Codec<Question, unknown>
  readonly answer?: Schema.Codec<Answer, unknown>
}

/** The options of a member. */
export interface JoinOptions<State, Question, Answer, R = never> {
  /** A description of the member, such as its address. Default: "". */
  readonly name?: string | undefined
  /**
   * Answers questions and does assigned work, one at a time and in order. A defect counts as a failure of this answer
   * only. It is interrupted when its answer is no longer needed, and must not ask its own group. Default:
   * the member is not asked.
   */
  readonly answer?: ((question: Question, asked: Asked<State>) => Effect.Effect<Answer, never, R>) | undefined
  /** How many events, and how many questions, may wait for the member before it fails with `TooSlow`. Default: 16,384. */
  readonly capacity?: number | undefined
}
