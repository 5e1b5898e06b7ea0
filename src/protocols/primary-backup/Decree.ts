/**
 * One instance of Paxos, which decides the next view. The servers of the present view are its acceptors.
 *
 * It runs the roles of `../paxos` as they are, inside the steps of a member. They cannot be roles of the node, whose
 * members and quorums never change. So a member also keeps one instance only, however many views have passed.
 *
 * @module
 */
import { Schema } from "effect"
import { majority } from "../../model/Quorum.ts"
import { send, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import type { Role } from "../../role/Role.ts"
import { nested } from "../../role/runStep.ts"
import type { Program, StepContext } from "../../role/Step.ts"
import { Accept, Accepted, Nack, Prepare, Promise, Propose } from "../paxos/messages.ts"
import { Acceptor, makeLearner, makeProposer } from "../paxos/roles.ts"
import { defaultTimeouts } from "../Timeouts.ts"
import { nodesOf, View } from "./View.ts"

const Phase = Message.union([Prepare, Promise, Nack, Accept, Accepted])
const isPhase = Schema.is(Phase)

/** A message of the instance that decides the view with the number `instance`. */
export const Paxos = Message.make("Paxos", { instance: Schema.Natural, message: Phase })
export type Paxos = typeof Paxos.Type

const proposerAmong = (acceptors: number) => makeProposer(majority(acceptors), defaultTimeouts)
const learnerAmong = (acceptors: number) => makeLearner(majority(acceptors), defaultTimeouts.poll)

/** The states of the roles do not depend on their quorums. */
const [Proposer, Learner] = [proposerAmong(1), learnerAmong(1)]

/** A member's part in an instance. */
export const Decree = Schema.Struct({ acceptor: Acceptor.state, proposer: Proposer.state, learner: Learner.state })
export type Decree = typeof Decree.Type

/** An instance in which nothing has happened. */
export const initial = (start: Omit<StepContext, "from">): Decree => ({
  acceptor: Acceptor.initial(start),
  proposer: Proposer.initial(start),
  learner: Learner.initial(start),
})

/** Gives up a proposal, but not its round. The next attempt proposes the view that is due by then. */
export const abandon = (decree: Decree, context: StepContext): Decree => ({
  ...decree,
  proposer: { ...Proposer.initial(context), round: decree.proposer.round },
})

const json = Schema.toCodecJson(View)

/** The request to get this view chosen. */
export const proposal = (view: View): Propose => Propose({ value: Schema.encodeSync(json)(view) })

/** The next view, once this member has learned it. */
export const chosen = ({ learner: { mode } }: Decree): View | undefined =>
  mode._tag === "Decided" ? Schema.decodeSync(json)(mode.value) : undefined

/** Hands a message to its role, in the instance that follows `view`. */
export function* handle(
  decree: Decree,
  view: View,
  message: Paxos["message"] | Propose,
  { from, self }: StepContext,
): Program<Decree, Paxos, "Retry"> {
  const members = nodesOf(view)
  function* run<State extends object, Receives extends Message.Any>(
    role: Role<State, Receives>,
    state: State,
    message: NoInfer<Receives>,
  ): Program<State, Paxos, "Retry"> {
    const { outputs, state: next } = yield* nested(role, state, { _tag: "Message", message }, { self, from, members })
    for (const output of outputs) {
      if (output._tag === "SetTimer") yield* setTimer("Retry", output.delay)
      if (!("message" in output) || !isPhase(output.message)) continue
      for (const node of output._tag === "Send" ? [output.to.node] : members) {
        yield* send({ ...self, node }, Paxos({ instance: view.number + 1, message: output.message }))
      }
    }
    return next
  }
  switch (message._tag) {
    case "Prepare":
    case "Accept":
      return { ...decree, acceptor: yield* run(Acceptor, decree.acceptor, message) }
    case "Accepted":
      return { ...decree, learner: yield* run(learnerAmong(members.length), decree.learner, message) }
    default:
      return { ...decree, proposer: yield* run(proposerAmong(members.length), decree.proposer, message) }
  }
}
