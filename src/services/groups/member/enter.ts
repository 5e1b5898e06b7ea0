/**
 * The life of a member: it joins, takes part, and leaves when it fails or its scope closes.
 *
 * @module
 */
import {
  Cause,
  type Context,
  Deferred,
  Effect,
  Exit,
  Fiber,
  Latch,
  Option,
  Result,
  type Scope,
  Semaphore,
} from "effect"
import * as Transaction from "../../../replicated/client/transactions/Transaction.ts"
import { type Connection, forkUntil, type Loss, type Order } from "../Connection.ts"
import type { JoinOptions } from "../Definition.ts"
import { Expelled, type JoinError, type MembershipError, TooSlow } from "../errors.ts"
import { checkCapacity, usualCapacity } from "../limits.ts"
import type { Asked, AskError, Event, Listener, Member, Office, Peer, View } from "../Member.ts"
import type { Notice } from "../service.ts"
import type { Codec, Compiled } from "./Codec.ts"
import { Arrival } from "./handover.ts"
import { Inbox, read } from "./Inbox.ts"
import { answering, Membership, unlessAnswering } from "./Membership.ts"
import * as Poll from "./Poll.ts"
import type { Rule } from "./Poll.ts"
import { Requests } from "./Requests.ts"

// ---------------------------------------------------------------------------------------------------------------------
// How a coordinator hands out work. Each worker has one job at a time, so a slow one gets fewer. One that fails a job
// rests for a while. Otherwise a broken worker would always be free, and take nearly all jobs.

/** The part of a membership that the coordinator needs. */
interface Coordinator {
  readonly self: Peer
  readonly view: View
  awaitView(isWanted: (view: View) => boolean): Effect.Effect<View>
}

/** The worker's answer, or none if it has left. */
const unlessLeft = <Answer>(): Rule<Answer, Option.Option<Answer>> => ({ failures, replies: [reply], waiting }) => {
  if (waiting > 0) return undefined
  return failures.length > 0
    ? Option.none()
    : Option.some(Option.map(Option.fromUndefinedOr(reply), (one) => one.answer))
}

/** The rest after a failed job. It doubles with each further failure in a row. */
const [shortestRestMs, longestRestMs] = [250, 30_000]

/** Makes `Office.assign`. */
const makeAssign = Effect.fnUntraced(function* <Question, Answer>(
  coordinator: Coordinator,
  requests: Pick<Requests<never, Question, Answer>, "assign">,
  codec: Codec<Question>,
  lost: Effect.Effect<never, AskError>,
): Effect.fn.Return<(question: Question) => Effect.Effect<Answer, AskError>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const busy = new Set<Peer>()
  const rests = new WeakMap<Peer, { readonly ms: number; isOver: boolean }>()
  const [line, changed] = [yield* Semaphore.make(1), yield* Latch.make()]
  const follow = Effect.suspend(() => {
    const { view } = coordinator
    return Effect.andThen(changed.open, coordinator.awaitView((next) => next !== view))
  })
  yield* Effect.forkScoped(Effect.forever(follow))

  /** If all workers rest, the jobs are probably at fault, so none has to. */
  const freeWorker = (): Peer | undefined => {
    const workers = coordinator.view.members.filter(({ answers, id }) => answers && id !== coordinator.self.id)
    const fit = workers.filter((worker) => rests.get(worker)?.isOver !== false)
    return (fit.length > 0 ? fit : workers).find((worker) => !busy.has(worker))
  }
  const untilFree: Effect.Effect<void> = Effect.suspend(() => {
    if (freeWorker() !== undefined) return Effect.void
    changed.closeUnsafe()
    return Effect.andThen(changed.await, untilFree)
  })
  const startRest = (worker: Peer) => {
    const last = rests.get(worker)
    const rest = { ms: last === undefined ? shortestRestMs : Math.min(2 * last.ms, longestRestMs), isOver: false }
    rests.set(worker, rest)
    return Effect.sleep(rest.ms).pipe(
      Effect.map(() => rest.isOver = true),
      Effect.andThen(changed.open),
      Effect.forkIn(scope),
    )
  }

  /** If the caller stops waiting, the job is cancelled. The worker stays busy until it has stopped. */
  const attempt = (job: string): Effect.Effect<Option.Option<Answer>, AskError> =>
    Effect.uninterruptibleMask((restore) =>
      Effect.flatMap(restore(line.withPermit(untilFree)), () => {
        const worker = freeWorker()
        if (worker === undefined) return Effect.succeedNone
        busy.add(worker)
        const unwanted = Deferred.makeUnsafe<void>()
        return requests.assign(job, unlessLeft(), worker, Deferred.await(unwanted)).pipe(
          Effect.tap(() => Effect.sync(() => rests.delete(worker))),
          Effect.tapErrorTag("NoAnswer", () => startRest(worker)),
          Effect.ensuring(Effect.andThen(Effect.sync(() => busy.delete(worker)), changed.open)),
          Effect.forkIn(scope, { startImmediately: true }),
          Effect.flatMap((fiber) =>
            Effect.onInterrupt(restore(Fiber.join(fiber)), () => Deferred.succeed(unwanted, undefined))
          ),
        )
      })
    )
  const insist = (job: string): Effect.Effect<Answer, AskError> =>
    Effect.flatMap(attempt(job), Option.match({ onSome: Effect.succeed, onNone: () => insist(job) }))
  return (job) =>
    Effect.raceFirst(lost, Effect.flatMap(Effect.suspend(() => Effect.fromResult(codec.encode(job))), insist))
})

// ---------------------------------------------------------------------------------------------------------------------
// The life of a member: it joins, takes part, and leaves when it fails or its scope closes.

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

const offer = <Name extends string, Message, State, Question, Answer>(
  membership: Membership<Name, Message, State, Question, Answer>,
  { agree, group, question: codec }: Compiled<Name, Message, State, Question, Answer>,
  requests: Requests<Message, Question, Answer>,
  lost: Effect.Effect<never, MembershipError>,
): Omit<Entered<Name, Message, State, Question, Answer>, "listener"> => {
  const { inherited, self } = membership
  const current = <A>(get: () => A) => Effect.suspend(() => requests.ending ?? Effect.succeed(get()))
  const ask = <A>(rule: () => Poll.Rule<Answer, A>) => (question: Question) =>
    unlessAnswering(group, () => requests.ask(question, rule()))
  const member: Member<Message, State, Question, Answer> = {
    self,
    inherited,
    view: current(() => membership.view),
    state: current(() => membership.state),
    send: (message) => requests.send(message),
    askFirst: ask(Poll.first<Answer>),
    askMajority: ask(() => Poll.majority(agree)),
    askAll: ask(Poll.all<Answer>),
    lost,
  }
  const office = membership.awaitView(({ coordinator }) => coordinator?.id === self.id).pipe(
    Effect.andThen(makeAssign(membership, requests, codec, lost)),
    Effect.map((assign) => ({ ...member, token: self.id, assign })),
  )
  return { member, office }
}

/** Joins a group. After a failure, the caller must close the scope. */
export const enter = Effect.fnUntraced(function* <Name extends string, Message, State, Question, Answer, R>(
  connection: Connection,
  order: Order,
  compiled: Compiled<Name, Message, State, Question, Answer>,
  { answer: given, capacity = usualCapacity, coordinates, listens, name = "" }: Role<State, Question, Answer, R>,
): Effect.fn.Return<Entered<Name, Message, State, Question, Answer>, JoinError, R | Scope.Scope> {
  yield* checkCapacity(capacity)
  const { group, hasState, state } = compiled
  // Each member starts from its own copy.
  const initial = yield* Effect.fromResult(Result.flatMap(state.encode(compiled.initial), state.decode))
  const definition = { ...compiled, initial }
  const answer = given && prepare(group, given, yield* Effect.context<R>())
  const seat = connection.seat({ group, receive: (notice, place) => receive(notice, place) })
  const requests = new Requests(definition, seat.post)
  const inbox = new Inbox<Event<Message, Name>>(order, capacity)
  const parts = { definition, post: seat.post, capacity, requests, inbox: listens ? inbox : undefined, answer }
  const ended = Deferred.makeUnsafe<never, MembershipError>()
  const started = Deferred.makeUnsafe<Membership<Name, Message, State, Question, Answer>, JoinError>()
  let stage: Arrival<State> | Membership<Name, Message, State, Question, Answer> | undefined
  stage = new Arrival(definition.state, capacity)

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

  const life = Effect.raceAllFirst([
    Deferred.await(ended),
    Effect.catchCause(connection.lost, (cause) => {
      end(Cause.map(cause, (loss) => errorOf(group, loss)))
      return Deferred.await(ended)
    }),
    Effect.flatMap(Deferred.await(started), ({ run }) => run),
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
  return { ...offer(membership, definition, requests, Deferred.await(ended)), listener }
})
