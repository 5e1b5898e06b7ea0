/**
 * The life of a member: it joins, takes part, and leaves when it fails or its scope closes.
 *
 * @module
 */
import { Cause, type Context, Deferred, Effect, Exit, Result, type Scope } from "effect"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import { type Connection, forkUntil, type Loss, type Order } from "../Connection.ts"
import { Expelled, type JoinError, type MembershipError, TooSlow } from "../errors.ts"
import { checkCapacity, defaultCapacity } from "../limits.ts"
import type { Asked, Event, JoinOptions, Listener, Member, Office } from "../Member.ts"
import type { Notice } from "../service.ts"
import { makeAssign } from "./assign.ts"
import type { Compiled } from "./Codec.ts"
import { Flow } from "./Flow.ts"
import { Newcomer } from "./handover.ts"
import { Inbox, read } from "./Inbox.ts"
import { answering, Membership, type Parts, unlessAnswering } from "./Membership.ts"
import { allAnswers, firstAnswer, majorityAnswer, Requests, type Rule } from "./Requests.ts"

/** The options of a member, and what it does in its group. */
export interface Role<State, Question, Answer, R> extends JoinOptions<State, Question, Answer, R> {
  readonly listens: boolean
  readonly coordinates: boolean
}

/** A member that has joined. Its role decides which parts it uses. */
export interface Entered<Name extends string, Message, State, Question, Answer> {
  readonly member: Member<Message, State, Question, Answer>
  readonly listener: Listener<Event<Message, Name>>
  /** Waits until the member is the coordinator. */
  readonly office: Effect.Effect<Office<Message, State, Question, Answer>, never, Scope.Scope>
}

const errorOf = (group: string, { as, isFinal, problem }: Loss): MembershipError => {
  const cure = isFinal ? "keep the layer and its client open as long as their members" : "join again"
  return as === "TooSlow" ? new TooSlow({ group, problem }) : new Expelled({ group, problem, cure })
}

/** The option `answer`, in the context of the join, but outside its transaction. */
const prepare = <State, Question, Answer, R>(
  group: string,
  answer: (question: Question, asked: Asked<State>) => Effect.Effect<Answer, never, R>,
  context: Context.Context<R>,
) =>
(question: Question, asked: Asked<State>): Effect.Effect<Answer> => {
  const effect = answer(question, asked)
  if (!Effect.isEffect(effect)) {
    throw new TypeError(
      `"answer" must return an Effect: wrap a promise in Effect.promise, or a value in Effect.succeed`,
    )
  }
  return Effect.provideContext(Transaction.outside(answering(group, effect)), context)
}

const interfaceOf = <Name extends string, Message, State, Question, Answer>(
  membership: Membership<Name, Message, State, Question, Answer>,
  { agree, group, question: codec }: Compiled<Name, Message, State, Question, Answer>,
  requests: Requests<Message, Question, Answer>,
  lost: Effect.Effect<never, MembershipError>,
): Omit<Entered<Name, Message, State, Question, Answer>, "listener"> => {
  const { inherited, self } = membership
  const current = <A>(get: () => Effect.Effect<A, MembershipError>) => Effect.suspend(() => requests.ending ?? get())
  const ask = <A>(rule: () => Rule<Answer, A>) => (question: Question) =>
    unlessAnswering(group, () => requests.ask(question, rule()))
  const member: Member<Message, State, Question, Answer> = {
    self,
    inherited,
    view: current(() => Effect.succeed(membership.view)),
    state: current(() => membership.stateNow(lost)),
    send: (message) => requests.send(message),
    askFirst: ask(firstAnswer<Answer>),
    askMajority: ask(() => majorityAnswer(agree)),
    askAll: ask(allAnswers<Answer>),
    lost,
  }
  const office = membership.awaitView(({ coordinator }) => coordinator?.id === self.id).pipe(
    Effect.andThen(makeAssign(membership, requests, codec, lost)),
    Effect.map((assign) => ({ ...member, token: self.id, assign })),
  )
  return { member, office }
}

/** Passes the notices to a newcomer, and then to the member that it becomes, until the membership ends. */
const makeLifecycle = <Name extends string, Message, State, Question, Answer>(
  parts: Parts<Name, Message, State, Question, Answer>,
  inbox: Inbox<Event<Message, Name>>,
  order: Order,
) => {
  const { capacity, definition, requests } = parts
  const ended = Deferred.makeUnsafe<never, MembershipError>()
  const started = Deferred.makeUnsafe<Membership<Name, Message, State, Question, Answer>, JoinError>()
  let stage: Newcomer<State> | Membership<Name, Message, State, Question, Answer> | undefined
  stage = new Newcomer(definition.state, capacity)

  const end = (cause: Cause.Cause<MembershipError>, isVoluntary = false): void => {
    if (stage === undefined) return
    stage = undefined
    const exit = Exit.failCause(cause)
    requests.end(exit)
    inbox.end(isVoluntary ? Effect.undefined : exit, order.place, Cause.squash(cause) instanceof TooSlow)
    Deferred.doneUnsafe(started, exit)
    Deferred.doneUnsafe(ended, exit)
  }
  const take = (notice: Notice, place: number): void => {
    if (stage === undefined) return
    if (stage instanceof Membership) {
      const error = stage.receive(notice, place)
      return error && end(Cause.fail(error))
    }
    const start = stage.receive(notice, place)
    if (start === undefined) return
    if (Result.isFailure(start)) return void Deferred.doneUnsafe(started, Exit.fail(start.failure))
    const membership = stage = new Membership(start.success, parts)
    const { missed } = start.success
    for (let next = missed.take(); next !== undefined; next = missed.take()) take(next.notice, next.place)
    Deferred.doneUnsafe(started, Exit.succeed(membership))
  }
  // The user's `apply` may throw. That must end only this member.
  const receive = (notice: Notice, place: number): void => {
    try {
      take(notice, place)
    } catch (defect) {
      end(Cause.die(defect))
    }
  }
  return { started, ended, receive, end }
}

/** Joins a group. After a failure, the caller must close the scope. */
export const enter = Effect.fnUntraced(function* <Name extends string, Message, State, Question, Answer, R>(
  connection: Connection,
  order: Order,
  compiled: Compiled<Name, Message, State, Question, Answer>,
  { answer: given, capacity = defaultCapacity, coordinates, listens, name = "" }: Role<State, Question, Answer, R>,
): Effect.fn.Return<Entered<Name, Message, State, Question, Answer>, JoinError, R | Scope.Scope> {
  yield* checkCapacity(capacity)
  const { group, hasState, state } = compiled
  // Each member starts from its own copy.
  const initial = yield* Effect.fromResult(Result.flatMap(state.encode(compiled.initial), state.decode))
  const definition = { ...compiled, initial }
  const answer = given && prepare(group, given, yield* Effect.context<R>())
  const seat = connection.seat({ group, receive: (notice, place): void => receive(notice, place) })
  const flow = new Flow(group, capacity, seat.post)
  const requests = new Requests(definition, flow)
  const inbox = new Inbox<Event<Message, Name>>(order, flow.events)
  const parts = { definition, post: seat.post, capacity, flow, requests, inbox: listens ? inbox : undefined, answer }
  const { end, ended, receive, started } = makeLifecycle(parts, inbox, order)

  const life = Effect.raceAllFirst([
    Deferred.await(ended),
    Effect.catchCause(connection.lost, (cause) => {
      end(Cause.map(cause, (loss) => errorOf(group, loss)))
      return Deferred.await(ended)
    }),
    Effect.flatMap(
      Deferred.await(started),
      ({ run }) => Effect.tapCause(run, (cause) => Effect.sync(() => end(cause))),
    ),
  ])
  yield* forkUntil(life, () => {
    end(
      Cause.fail(new Expelled({ group, problem: "its scope is closed", cure: "use it only within that scope" })),
      true,
    )
    return seat.leave
  })

  const joined = seat.join({ name, answers: answer !== undefined, coordinates, hasState })
  const membership = yield* Effect.raceFirst(Deferred.await(started), Effect.andThen(joined, Effect.never))
  const listener = { events: read([inbox]), "~feed": inbox }
  return { ...interfaceOf(membership, definition, requests, Deferred.await(ended)), listener }
})
