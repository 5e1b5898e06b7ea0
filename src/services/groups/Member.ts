/**
 * What a program sees of a group: its definition, members, views, messages and answers.
 *
 * @module
 */
import type { Array, Effect, Option, Schema, Stream } from "effect"
import type { MembershipError, NoAnswer, TooLarge } from "./errors.ts"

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
  /** How many events, and how many questions, may wait for the member before their senders must wait. Default: 16,384. */
  readonly capacity?: number | undefined
}

/** A member, as the others see it. */
export interface Peer {
  /** The id of the view in which it joined. So no two members share one, and older members have lower ones. */
  readonly id: number
  readonly name: string
  /** Whether the member answers questions and takes work. */
  readonly answers: boolean
  /** Whether the member has offered to coordinate. */
  readonly coordinates: boolean
  /** Whether its definition has a `state`. Only such members hand one to newcomers. */
  readonly hasState: boolean
}

/** The members of a group from one change of them to the next. */
export interface View<out Name extends string = string> {
  readonly _tag: "View"
  readonly group: Name
  /** Higher than that of every earlier view. */
  readonly id: number
  /** The oldest comes first. */
  readonly members: ReadonlyArray<Peer>
  /** The difference from the view before. */
  readonly joined: ReadonlyArray<Peer>
  readonly left: ReadonlyArray<Peer>
  /** The oldest member that has offered to coordinate. */
  readonly coordinator: Peer | undefined
}

/** A message that a member has sent to its group. */
export interface Delivery<out Message, out Name extends string = string> {
  readonly _tag: "Delivery"
  readonly group: Name
  readonly from: Peer
  readonly message: Message
}

/** What all members of a group receive, in the same order. */
export type Event<Message, Name extends string = string> = View<Name> | Delivery<Message, Name>

/** The answer of one member. */
export interface Reply<out Answer> {
  readonly from: Peer
  readonly answer: Answer
}

/** Why a question got no answer. */
export type AskError = NoAnswer | TooLarge | MembershipError

/**
 * A membership in a group. A question goes to the members that answer in the view in which it is delivered. It waits for a
 * member as long as that one stays, so set a limit with `Effect.timeout`. Once the membership has ended, all its effects fail.
 */
export interface Member<in Message, out State = undefined, in Question = never, out Answer = never> {
  readonly self: Peer
  /** The latest view. It may be ahead of the reader of `events`. */
  readonly view: Effect.Effect<View, MembershipError>
  /** The state after the latest message. It may be ahead of the reader of `events`. */
  readonly state: Effect.Effect<State, MembershipError>
  /** The state as of its first view, if an older member has handed it over. Otherwise it began with the initial state. */
  readonly inherited: Option.Option<State>
  /** Sends a message to all members, and returns when this one has received it. Sends arrive in the order in which they start. */
  readonly send: (message: Message) => Effect.Effect<void, TooLarge | MembershipError>
  /** Asks all members, and returns the first answer. */
  readonly askFirst: (question: Question) => Effect.Effect<Answer, AskError>
  /** Asks all members, and returns the answer on which more than half of them agree. */
  readonly askMajority: (question: Question) => Effect.Effect<Answer, AskError>
  /** Asks all members, and returns when each has answered or left. Fails if one of them fails. */
  readonly askAll: (question: Question) => Effect.Effect<Array.NonEmptyReadonlyArray<Reply<Answer>>, AskError>
  /** Fails as soon as the membership has ended. */
  readonly lost: Effect.Effect<never, MembershipError>
}

/** The unread events of a member, for `merge`. */
export interface Feed<out A> {
  /** An identity that all members of one process share. */
  readonly process: object
  /** The place of the next event, or of the end, in the order of the process. `undefined` if neither has come. */
  readonly nextPlace: () => number | undefined
  /** Removes the next event. At the end it fails, or gives `undefined` if the member has left by its own will. */
  readonly take: () => Effect.Effect<A | undefined, MembershipError>
  /** Tells the only reader when something comes. Returns a function that ends this. */
  readonly listen: (wake: () => void) => () => void
}

/** The events of a member. */
export interface Listener<out A> {
  /**
   * All views and messages, from the view in which the member joined. It has one reader at a time, and a later one
   * continues where the last one stopped. It ends with the member's scope.
   */
  readonly events: Stream.Stream<A, MembershipError>
  readonly "~feed": Feed<A>
}

/** What a member knows when it answers a question. */
export interface Asked<out State> {
  readonly from: Peer
  /** The state after exactly the messages that came before the question. */
  readonly state: State
  /** The coordinator's fencing token, if this is work that it has assigned. */
  readonly token: number | undefined
}

/** The powers of a coordinator. */
export interface Office<in Message, out State = undefined, in Question = never, out Answer = never>
  extends Member<Message, State, Question, Answer> {
  /** Higher than that of every earlier coordinator. A resource must refuse tokens below the highest that it has seen. */
  readonly token: number
  /**
   * Waits until another member that answers is free, and asks only that one. If it leaves before it has answered, the next
   * one gets the question. So the work may be done twice. Interrupting the call interrupts the work.
   */
  readonly assign: (question: Question) => Effect.Effect<Answer, AskError>
}
