/**
 * A site of three-phase commit (Skeen 1981). The initiator coordinates. If it falls silent, the first site that has not
 * crashed takes over. That is safe only if silence proves a crash.
 *
 * @module
 */
import { type Duration, Schema } from "effect"
import type { Address } from "../../model/Address.ts"
import { NodeId } from "../../model/NodeId.ts"
import { reply, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import { askForVotes, tell, without } from "../commit/coordinating.ts"
import {
  Abort,
  Aborted,
  Ack,
  announcing,
  BeginCommit,
  Commit,
  Decided,
  Prepare,
  Prepared,
  Vote,
} from "../commit/messages.ts"
import { decide, fields, handlers, initial, isInitiator, type Receives } from "../commit/participating.ts"

/** A coordinator moves a site to the buffer state, "prepared to commit": all sites have voted yes. */
export const PreCommit = Message.make("PreCommit", {})
export type PreCommit = typeof PreCommit.Type

/** A backup coordinator moves a site out of the buffer state, before it aborts. */
export const PreAbort = Message.make("PreAbort", {})
export type PreAbort = typeof PreAbort.Type

/** A site that has waited too long asks who is still there. */
export const Poll = Message.make("Poll", {})
export type Poll = typeof Poll.Type

/** Answers a poll: the site is in doubt, and has not crashed since it voted. */
export const Operational = Message.make("Operational", {})
export type Operational = typeof Operational.Type

/** Answers a poll: the site is in doubt, and has crashed since it voted. */
export const Recovered = Message.make("Recovered", {})
export type Recovered = typeof Recovered.Type

const SiteState = Schema.Struct({
  ...fields,
  /** `precommitted` is the buffer state. A site that has `recovered` from a crash may have missed any message. */
  phase: Schema.Literals(["waiting", "precommitted", "recovered"]),
  mode: Schema.TaggedUnion({ Following: {}, Voting: {}, Moving: {}, Polling: {} }),
  /** The sites whose answers it waits for. */
  missing: Schema.Array(NodeId),
})
/** The state of a site. What it adds to a participant's state matters only while it is in doubt, and is not durable. */
export type SiteState = typeof SiteState.Type

/** The messages that a site handles. */
export type SiteReceives = Receives | Prepared | Aborted | PreCommit | PreAbort | Ack | Poll | Operational | Recovered

type Step = Program<SiteState, SiteReceives | Decided, "InDoubt">

const messages = [
  BeginCommit,
  Prepare,
  Vote,
  Prepared,
  Aborted,
  PreCommit,
  PreAbort,
  Ack,
  Commit,
  Abort,
  Poll,
  Operational,
  Recovered,
] as const

const following = { mode: { _tag: "Following" }, missing: [] } as const

const others = ({ transaction }: SiteState, self: Address) => without(transaction.participants, self)

const learn = (state: SiteState, outcome: Decided["outcome"], self: Address): Step =>
  decide<SiteState>({ ...state, ...following, phase: "waiting" }, outcome, self)

/** Phase 1. */
function* sayYes(state: SiteState, context: StepContext): Step {
  const { self } = context
  const { participants, parts } = state.transaction
  if (!isInitiator(state)) {
    yield* tell(self, "Participant", participants.slice(0, 1), Prepared({}))
    return state
  }
  if (participants.length === 1) return yield* learn(state, "committed", self)
  yield* askForVotes(self, parts)
  return { ...state, mode: { _tag: "Voting" }, missing: others(state, self) }
}

function* askAll(
  state: SiteState,
  mode: SiteState["mode"],
  question: PreCommit | PreAbort | Poll,
  self: Address,
  timeout: Duration.Input,
): Step {
  const missing = others(state, self)
  yield* tell(self, "Participant", missing, question)
  yield* setTimer("InDoubt", timeout)
  return { ...state, mode, missing }
}

/** Phase 2: move all sites to this site's phase, so that any successor decides as this site will. */
const move = (state: SiteState, { self }: StepContext, timeout: Duration.Input): Step =>
  askAll(state, { _tag: "Moving" }, state.phase === "precommitted" ? PreCommit({}) : PreAbort({}), self, timeout)

const poll = (state: SiteState, { self }: StepContext, timeout: Duration.Input): Step =>
  askAll(state, { _tag: "Polling" }, Poll({}), self, timeout)

/** Phase 3: commit from the buffer state, and abort from any other. */
function* finish(state: SiteState, { self }: StepContext): Step {
  const outcome = state.phase === "precommitted" ? "committed" : "aborted"
  yield* tell(self, "Participant", others(state, self), announcing(outcome))
  return yield* learn(state, outcome, self)
}

/** The answer of a site that is not in doubt. If it has not voted, it aborts. */
function* answerOutcome(state: SiteState, { self }: StepContext): Step {
  const outcome = state.status === "committed" ? "committed" : "aborted"
  yield* reply(announcing(outcome))
  return yield* learn(state, outcome, self)
}

function* answerMove(state: SiteState, { _tag }: PreCommit | PreAbort, context: StepContext): Step {
  if (state.status !== "prepared") return yield* answerOutcome(state, context)
  yield* reply(Ack({}))
  return state.phase === "recovered" ? state : { ...state, phase: _tag === "PreCommit" ? "precommitted" : "waiting" }
}

function* answerPoll(state: SiteState, _: Poll, context: StepContext): Step {
  if (state.status !== "prepared") return yield* answerOutcome(state, context)
  yield* reply(state.phase === "recovered" ? Recovered({}) : Operational({}))
  return state
}

/** Counts an answer, and takes the next step once all sites have answered. */
const whenAllAnswer = (next: (state: SiteState, context: StepContext) => Step) =>
  function* (state: SiteState, _: unknown, context: StepContext): Step {
    const missing = without(state.missing, context.from)
    return missing.length > 0 ? { ...state, missing } : yield* next(state, context)
  }

/** A site that takes another for crashed if it has not answered within `timeout`. */
export const makeSite = (timeout: Duration.Input): Role.Role<SiteState, SiteReceives> => {
  const { on, onStart } = handlers(timeout, sayYes)

  return Role.make("Participant", {
    receives: messages,
    sends: [...messages, Decided],
    timers: ["InDoubt"],
    state: SiteState.fields,
    durable: ["status", "transaction"],
    initial: (): SiteState => ({ ...initial, ...following, phase: "waiting" }),
    onStart: (state) => onStart(state.status === "prepared" ? { ...state, phase: "recovered" } : state),
    on: {
      ...on,
      PreCommit: answerMove,
      PreAbort: answerMove,
      Commit: (state, _, { self }) => learn(state, "committed", self),
      Abort: (state, _, { self }) => learn(state, "aborted", self),
      Poll: answerPoll,
      Prepared: Role.ignore,
      Aborted: Role.ignore,
      Ack: Role.ignore,
      Operational: Role.ignore,
      Recovered: Role.ignore,
    },
    onTimer: { InDoubt: (state, context) => poll(state, context, timeout) },
    modes: {
      Voting: {
        on: {
          Prepared: whenAllAnswer((state, context) => move({ ...state, phase: "precommitted" }, context, timeout)),
          Aborted: (state, _, context) => finish(state, context),
        },
        onTimer: { InDoubt: finish },
      },
      Moving: { on: { Ack: whenAllAnswer(finish) }, onTimer: { InDoubt: finish } },
      // The termination protocol.
      Polling: {
        on: {
          // Leave the transaction to an earlier site.
          *Operational(state, _, { from, self }) {
            const { participants } = state.transaction
            return participants.indexOf(from.node) < participants.indexOf(self.node)
              ? { ...state, ...following }
              : state
          },
          *Recovered(state, _, { from }) {
            return { ...state, missing: without(state.missing, from) }
          },
        },
        onTimer: {
          *InDoubt(state, context) {
            if (state.phase !== "recovered") return yield* move(state, context, timeout)
            // If every site has crashed in doubt, none has committed. Otherwise a recovered site must wait.
            return yield* state.missing.length === 0 ? finish(state, context) : poll(state, context, timeout)
          },
        },
      },
    },
  })
}
