/**
 * What the author of an ordered log writes: the state, the messages and the rules of the paper. All else has a default.
 *
 * @module
 */
import type { Sets } from "../../../model/Quorum.ts"
import type * as Message from "../../../role/Message.ts"
import type { Fields, StateOf } from "../../../role/Role.ts"
import type { StepContext } from "../../../role/Step.ts"
import type { Additions, RuleChange } from "../../../role/variants.ts"
import type { LogClaims } from "../../Claims.ts"
import type { Action, Common, Handling } from "../Action.ts"
import type { Follower, PreCandidate } from "../state.ts"
import type { Rejoining, RejoinRules, Rejoins, Replaceable } from "./rejoin.ts"
import type { Append, Appended, Leader, Replication } from "./state.ts"

/** The messages that a replica receives. `Own` are those of its paper. */
export type Internal<Own = never> = Common | Append | Appended | Rejoins | Own

/** The state of a replica: the common fields, its latest round under the name `Round`, and its own fields and modes. */
export type State<Round extends string = "round", F extends Fields = Record<never, never>, Mode = never> =
  & Omit<Replaceable, "mode">
  & { readonly [Name in Round]: number }
  & StateOf<F>
  & { readonly mode: Follower | PreCandidate | Leader | Rejoining | Mode }

/** All settings and rules of a replica. `Own` are the messages of its paper. */
export interface Rules<S extends Replaceable, Own = never>
  extends Omit<RejoinRules<S, Internal<Own>>, keyof Sets>, Sets, Replication<S, Internal<Own>> {}

/** Handlers for a replica in a state of type `In`. Each replaces the common one, and gets the rules last. */
export interface Table<In, Receives extends Message.Any, Timer extends string, R, P> {
  readonly on?: {
    readonly [M in Receives as M["_tag"]]?: (state: In, message: M, context: StepContext, rules: R) => P
  }
  readonly onTimer?: {
    readonly [Name in "Election" | "Heartbeat" | Timer]?: (state: In, context: StepContext, rules: R) => P
  }
  readonly onDrained?: (state: In, context: StepContext, rules: R) => P
}

/** How the replicas of a protocol behave. `R` are their rules. */
export interface Behaviour<S extends Replaceable, Own extends Message.Any, Timer extends string, R>
  extends Table<S, Internal<Own>, Timer, R, Handling<S, Internal<Own>, Timer>> {
  /** Takes the usual rules, and returns those in which the paper differs. */
  readonly rules?: RuleChange<R>
  /** Stands for election, after a pre-vote or a hand-over. The winner calls `lead`. */
  readonly stand: (state: S, context: StepContext, rules: R) => Action<S, Internal<Own>>
  /** Runs after every start at which the replica has a vote. */
  readonly onStart?: (state: S, context: StepContext, rules: R) => Handling<S, Internal<Own>, Timer>
  /**
   * The handlers that apply only in a mode. A replica in the mode `Rejoining` has no vote. It ignores the paper's messages,
   * unless they have a handler in that mode, or the cluster has only two members.
   */
  readonly modes?: {
    readonly [Mode in S["mode"] as Mode["_tag"]]?: Table<
      S & { readonly mode: Mode },
      Internal<Own>,
      Timer,
      R,
      Handling<S, Internal<Own>, Timer>
    >
  }
}

/** A list of messages, or of modes. */
export type Kinds = ReadonlyArray<Message.Kind>

/** What a protocol adds to the common parts, and what it claims. */
export interface Declarations<
  Round extends string,
  F extends Fields,
  Messages extends Kinds,
  Modes extends Kinds,
  Timer extends string,
  OwnRules,
> extends Additions<F, Messages>, Partial<LogClaims> {
  /** As users write it: "my-log". */
  readonly name: string
  /** How many members must take part in an election, besides that its quorums must meet all others. Default: 1. */
  readonly leastToElect?: (members: number) => number
  /** The paper's word for the number of a leadership, such as `"term"`. It names a durable field. Default: `"round"`. */
  readonly round?: Round
  /** The modes besides `Follower`, `PreCandidate`, `Leader` and `Rejoining`. */
  readonly ownModes?: Modes
  /** Rules that only the protocol's own handlers read. A variant may change them like the others. */
  readonly ownRules?: OwnRules
  /** The timers besides the common ones. Each needs a handler in some mode. */
  readonly timers?: ReadonlyArray<Timer>
  /** See `Role.Definition`. Default: false. */
  readonly unchecked?: boolean
}
