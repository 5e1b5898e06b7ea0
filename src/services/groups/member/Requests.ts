/**
 * The messages and questions of a member that are under way.
 *
 * @module
 */
import { Array as Arr, Deferred, Effect, type Equivalence, Exit, Latch, Option, Result } from "effect"
import { type MembershipError, NoAnswer, type TooLarge } from "../errors.ts"
import type { AskError, Peer, Reply, View } from "../Member.ts"
import type { Letter } from "../service.ts"
import { type Compiled, nameOf } from "./Codec.ts"
import type { Flow } from "./Flow.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The answers to one question, and the rules that say when they are enough.

/** How far a poll has come. */
interface Tally<Answer> {
  readonly asked: number
  /** How many may still answer. */
  readonly waiting: number
  readonly replies: ReadonlyArray<Reply<Answer>>
  readonly failures: ReadonlyArray<string>
}

/** Gives the result, or none if there can be none any more. Gives `undefined` while that is open. */
export type Rule<Answer, Result> = (tally: Tally<Answer>) => Option.Option<Result> | undefined

export const firstAnswer = <Answer>(): Rule<Answer, Answer> => ({ replies: [reply], waiting }) =>
  reply !== undefined ? Option.some(reply.answer) : waiting === 0 ? Option.none() : undefined

/** Members that leave still count as asked. Otherwise the wrong ones could become a majority. */
export const majorityAnswer = <Answer>(agree: Equivalence.Equivalence<Answer>): Rule<Answer, Answer> => {
  const candidates: Array<{ readonly answer: Answer; votes: number }> = []
  let [counted, maxVotes] = [0, 0]
  return ({ asked, replies, waiting }) => {
    for (const { answer } of replies.slice(counted)) {
      const candidate = candidates.find((candidate) => agree(candidate.answer, answer)) ?? { answer, votes: 0 }
      if (candidate.votes++ === 0) candidates.push(candidate)
      if (2 * candidate.votes > asked) return Option.some(candidate.answer)
      maxVotes = Math.max(maxVotes, candidate.votes)
    }
    counted = replies.length
    return 2 * (maxVotes + waiting) > asked ? undefined : Option.none()
  }
}

export const allAnswers =
  <Answer>(): Rule<Answer, Arr.NonEmptyReadonlyArray<Reply<Answer>>> => ({ failures, replies, waiting }) => {
    if (failures.length > 0) return Option.none()
    if (waiting > 0) return undefined
    return Option.liftPredicate(replies.toSorted((a, b) => a.from.id - b.from.id), Arr.isArrayNonEmpty)
  }

/** A question that is under way. */
class Poll<Answer, Result> {
  readonly done = Deferred.makeUnsafe<Result, NoAnswer | MembershipError>()
  /** The members that may still answer; `undefined` until the question has its place in the order. */
  waiting: Set<number> | undefined
  private asked = 0
  private readonly replies: Array<Reply<Answer>> = []
  private readonly failures: Array<string> = []
  private readonly group: string
  private readonly agree: Equivalence.Equivalence<Answer>
  private readonly rule: Rule<Answer, Result>

  constructor(group: string, agree: Equivalence.Equivalence<Answer>, rule: Rule<Answer, Result>) {
    this.group = group
    this.agree = agree
    this.rule = rule
  }

  begin(members: ReadonlyArray<Peer>): void {
    this.waiting = new Set(members.map(({ id }) => id))
    this.asked = members.length
    this.judge(this.waiting)
  }

  answered(from: Peer, answer: Answer): void {
    if (this.waiting?.delete(from.id) !== true) return
    this.replies.push({ from, answer })
    this.judge(this.waiting)
  }

  failed(from: Peer, problem: string): void {
    if (this.waiting?.delete(from.id) !== true) return
    this.failures.push(`${nameOf(from)}: ${problem}`)
    this.judge(this.waiting)
  }

  left({ id }: Peer): void {
    if (this.waiting?.delete(id) === true) this.judge(this.waiting)
  }

  abandon(exit: Exit.Exit<never, MembershipError>): void {
    Deferred.doneUnsafe(this.done, exit)
  }

  private judge(open: Set<number>): void {
    if (Deferred.isDoneUnsafe(this.done)) return
    const { agree, asked, failures, group, replies } = this
    const [answered, waiting] = [replies.length, open.size]
    const result = this.rule({ asked, waiting, replies, failures })
    if (result === undefined) return
    const left = asked - waiting - answered - failures.length
    const none = () => {
      const distinct = Arr.dedupeWith(replies.map(({ answer }) => answer), agree).length
      return Exit.fail(new NoAnswer({ group, asked, answered, distinct, left, failures: [...failures] }))
    }
    Deferred.doneUnsafe(this.done, Option.match(result, { onSome: Exit.succeed, onNone: none }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The requests.

const graceMs = 1000

/**
 * Questions that have their result, while some members have not answered yet. Those usually answer a moment later, and
 * a cancellation of its own would cost an entry of the log. So it travels with the next question, or after a grace
 * period.
 */
class Stragglers {
  /** The ids of the members that have not answered, by the number of the question. */
  private readonly open = new Map<number, Set<number>>()
  private readonly hasAny = Latch.makeUnsafe()
  private readonly cancel: (number: number) => void

  constructor(cancel: (number: number) => void) {
    this.cancel = cancel
  }

  add(number: number, members: Set<number>): void {
    if (members.size === 0) return
    this.open.set(number, members)
    this.hasAny.openUnsafe()
  }

  replied(number: number, member: number): void {
    const members = this.open.get(number)
    if (members?.delete(member) === true && members.size === 0) this.open.delete(number)
  }

  cancelAll(numbers: Iterable<number> = this.open.keys()): void {
    for (const number of numbers) if (this.open.delete(number)) this.cancel(number)
  }

  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function* () {
    yield* this.hasAny.await
    this.hasAny.closeUnsafe()
    const numbers = Array.from(this.open.keys())
    yield* Effect.sleep(graceMs)
    this.cancelAll(numbers)
  }))
}

type Codecs<Message, Question, Answer> = Pick<
  Compiled<string, Message, unknown, Question, Answer>,
  "group" | "message" | "question" | "answer" | "agree"
>

export class Requests<Message, Question, Answer> {
  private numbers = 0
  private members: ReadonlyArray<Peer> = []
  private readonly sends = new Map<number, Deferred.Deferred<void, MembershipError>>()
  private readonly polls = new Map<number, Omit<Poll<Answer, unknown>, "done">>()
  /** Why the membership has ended. */
  ending: Exit.Exit<never, MembershipError> | undefined
  private readonly stragglers = new Stragglers((number) => this.cancel(null, number))
  private readonly codecs: Codecs<Message, Question, Answer>
  private readonly flow: Flow

  /** Cancels questions whose answers are no longer needed. */
  readonly run: Effect.Effect<never> = this.stragglers.run

  constructor(codecs: Codecs<Message, Question, Answer>, flow: Flow) {
    this.codecs = codecs
    this.flow = flow
  }

  /** Sends a message, and waits until it comes back. */
  send(message: Message): Effect.Effect<void, TooLarge | MembershipError> {
    return this.request(() => this.codecs.message.encode(message), (number, text) => {
      const done = Deferred.makeUnsafe<void, MembershipError>()
      this.sends.set(number, done)
      return this.flow.post(null, { kind: "message", number, text }, Deferred.await(done))
    }, (number) => this.sends.delete(number))
  }

  /** Asks the whole group. */
  ask<A>(question: Question, rule: Rule<Answer, A>): Effect.Effect<A, AskError> {
    const poll = new Poll(this.codecs.group, this.codecs.agree, rule)
    return this.request(() => this.codecs.question.encode(question), (number, text) => {
      this.polls.set(number, poll)
      this.stragglers.cancelAll()
      return this.flow.post(null, { kind: "question", number, text }, Deferred.await(poll.done))
    }, (number) => {
      this.polls.delete(number)
      if (Deferred.isDoneUnsafe(poll.done) && poll.waiting !== undefined) this.stragglers.add(number, poll.waiting)
      else this.cancel(null, number)
    })
  }

  /** Asks one member. Once the job is `unwanted`, this cancels it, and waits until the worker has stopped. */
  assign<A>(
    job: string,
    rule: Rule<Answer, A>,
    worker: Peer,
    unwanted: Effect.Effect<void>,
  ): Effect.Effect<A, AskError> {
    const poll = new Poll(this.codecs.group, this.codecs.agree, rule)
    return this.request(() => Result.succeed(job), (number, text) => {
      this.polls.set(number, poll)
      poll.begin([worker])
      if (!this.members.includes(worker)) poll.left(worker)
      const cancel = unwanted.pipe(Effect.map(() => this.cancel(worker.id, number)), Effect.andThen(Effect.never))
      const result = Effect.raceFirst(Deferred.await(poll.done), cancel)
      return this.flow.post(worker.id, { kind: "job", number, text }, result)
    }, (number) => this.polls.delete(number))
  }

  /** The member has received its own message. */
  delivered(number: number, outcome: Effect.Effect<void>): void {
    const done = this.sends.get(number)
    if (done !== undefined) Deferred.doneUnsafe(done, outcome)
  }

  /** The member has received its own question. */
  asked(number: number): void {
    this.polls.get(number)?.begin(this.members.filter(({ answers }) => answers))
  }

  /** Takes an answer or a failure. */
  replied(from: Peer, { kind, number, text }: Letter): void {
    const poll = this.polls.get(number)
    if (poll === undefined) return this.stragglers.replied(number, from.id)
    if (kind === "failure") return poll.failed(from, text)
    Result.match(this.codecs.answer.decode(text), {
      onSuccess: (answer) => poll.answered(from, answer),
      onFailure: ({ message }) => poll.failed(from, message),
    })
  }

  enter({ left, members }: View): void {
    this.members = members
    for (const peer of left) for (const poll of this.polls.values()) poll.left(peer)
  }

  end(ending: Exit.Exit<never, MembershipError>): void {
    this.ending = ending
    for (const done of this.sends.values()) Deferred.doneUnsafe(done, ending)
    for (const poll of this.polls.values()) poll.abandon(ending)
  }

  private cancel(to: number | null, number: number): void {
    if (this.ending === undefined) this.flow.post(to, { kind: "cancel", number, text: "" }, Effect.void)
  }

  /** Encodes, numbers and begins a request in one step, so that no other fiber can overtake it. */
  private request<A, E>(
    encode: () => Result.Result<string, TooLarge>,
    begin: (number: number, text: string) => Effect.Effect<A, E>,
    finish: (number: number) => void,
  ): Effect.Effect<A, E | TooLarge | MembershipError> {
    return Effect.uninterruptibleMask((restore): Effect.Effect<A, E | TooLarge | MembershipError> => {
      if (this.ending !== undefined) return this.ending
      const text = encode()
      if (Result.isFailure(text)) return Effect.fail(text.failure)
      const number = ++this.numbers
      return Effect.ensuring(restore(begin(number, text.success)), Effect.sync(() => finish(number)))
    })
  }
}
