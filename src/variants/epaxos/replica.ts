/**
 * EPaxos (Moraru, Andersen and Kaminsky 2013), as corrected in "Making Democracy Work: Fixing and Simplifying
 * Egalitarian Paxos" (Ryabinin, Gotsman and Sutra 2025). In this folder, "the paper" is the second.
 *
 * @module
 */
import { Struct } from "effect"
import { GenericProtocol } from "../../protocols/mod.ts"
import type { Additions, Extended, NoAdditions, Overrides, RoleChanges, TimerOverrides } from "../../role/mod.ts"
import {
  changeRole,
  changeRules,
  type Message,
  reply,
  Role,
  type RuleChange,
  type StepContext,
} from "../../role/mod.ts"
import { accept, acceptOK, commit, leaveFastPath, preAccept, preAcceptOK, submit } from "./commit.ts"
import type { Id } from "./Deps.ts"
import { execute } from "./execution.ts"
import { Commit, messages, type Received } from "./messages.ts"
import { recover, recoverOK, unblock, validate, validateOK, waiting } from "./recovery.ts"
import { catchUp, catchUpOK, poll, recoverStalled, start, watch } from "./repair.ts"
import { type EPaxosRules, rulesOf } from "./rules.ts"
import { type Action, type Context, fields, initial, instanceAt, type State, timers } from "./state.ts"

type Handler<M> = (state: State, message: M, context: Context) => Action

/** A replica that knows the outcome answers with that, in any ballot. */
const unlessCommitted = <M extends { readonly id: Id }>(handler: Handler<M>): Handler<M> =>
  function* (state, message, context) {
    const { phase, value } = instanceAt(state, message.id)
    if (phase !== "committed") return yield* handler(state, message, context)
    yield* reply(Commit({ id: message.id, value }))
    return state
  }

/** Runs a handler, and then all that has waited for its result. */
function* run<M>(handler: Handler<M>, before: State, message: M, context: Context): Action {
  const state = yield* unblock(yield* handler(before, message, context), context)
  const hasCommitted = state.unexecuted !== before.unexecuted
  return yield* watch(hasCommitted ? yield* execute(state, context) : state, before, context)
}

const makeReplica = (options: GenericProtocol.RoleOptions, rules: EPaxosRules): Role.Role => {
  const { conflicts, patience, quorums: { phase1: majority }, size } = options
  const contextOf = ({ from: { node: from }, members, self: { node: self } }: StepContext): Context => ({
    conflicts,
    patience,
    majority,
    size,
    rules,
    members: members.toSorted(),
    self,
    from,
  })
  const on = <M>(handler: Handler<M>) => (state: State, message: M, context: StepContext): Action =>
    run(handler, state, message, contextOf(context))
  const step = (action: (state: State, context: Context) => Action) => (state: State, context: StepContext): Action =>
    run((state, _, context) => action(state, context), state, null, contextOf(context))
  return Role.make("Replica", {
    receives: [GenericProtocol.Submit, ...messages],
    sends: messages,
    emits: [GenericProtocol.Committed, GenericProtocol.Executed],
    timers,
    state: fields,
    durable: ["instances"],
    initial,
    onStart: step(start),
    on: {
      Submit: on(submit),
      PreAccept: on(preAccept),
      PreAcceptOK: on(preAcceptOK),
      Accept: on(unlessCommitted(accept)),
      AcceptOK: on(acceptOK),
      Commit: on(commit),
      Recover: on(unlessCommitted(recover)),
      RecoverOK: on(recoverOK),
      Validate: on(unlessCommitted(validate)),
      ValidateOK: on(validateOK),
      Waiting: on(waiting),
      CatchUp: on(catchUp),
      CatchUpOK: on(catchUpOK),
    },
    onTimer: { Recover: step(recoverStalled), SlowPath: step(leaveFastPath), Poll: step(poll) },
  })
}

/** How a variant differs from EPaxos. It keeps every claim that it does not state. */
export interface EPaxosChanges<S = State, Own extends Message.Any = never>
  extends Omit<GenericProtocol.Definition, "makeRoles" | "setsOf"> {
  /** Takes the rules of EPaxos, and returns those that differ. */
  readonly rules?: RuleChange<EPaxosRules>
  /** Handlers that replace those of EPaxos. Only `original` goes on to execute what has been committed. */
  readonly on?: Overrides<S, Received | Own, Action<S, Own>, EPaxosRules>
  /** Handlers that replace those of its timers. */
  readonly onTimer?: TimerOverrides<S, "Recover" | "SlowPath" | "Poll", Action<S, Own>, EPaxosRules>
}

/** EPaxos as a value. */
export interface EPaxos extends GenericProtocol.GenericProtocol {
  /** EPaxos with these changes, as a protocol of its own. */
  readonly variant: {
    <F extends Role.Fields = Record<never, never>, const Messages extends ReadonlyArray<Message.Kind> = readonly []>(
      changes: Additions<F, Messages> & NoInfer<EPaxosChanges<Extended<State, F>, Message.Of<Messages>>>,
    ): GenericProtocol.GenericProtocol
    // `Parameters` sees only the last signature.
    (changes: NoAdditions & EPaxosChanges): GenericProtocol.GenericProtocol
  }
}

const variant = (changes: Omit<EPaxosChanges, "on" | "onTimer"> & RoleChanges): GenericProtocol.GenericProtocol =>
  GenericProtocol.make({
    flexibleQuorums: false,
    orderedAt: "execution",
    ...Struct.omit(changes, ["rules", "on", "onTimer", "messages", "state"]),
    makeRoles: (options) => {
      const rules = changeRules(changes.name, rulesOf(options.size, options.quorums.phase1), changes.rules)
      return [changeRole(changes)(makeReplica(options, rules), rules)]
    },
  })

/** EPaxos with the corrected recovery. It has no leader, and orders only the commands that conflict. */
export const epaxos: EPaxos = { ...variant({ name: "epaxos" }), variant }
