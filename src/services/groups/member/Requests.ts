/**
 * The messages and questions of a member that are under way.
 *
 * @module
 */
import { Deferred, Effect, type Exit, Latch, Result } from "effect"
import type { Seat } from "../Connection.ts"
import type { MembershipError, TooLarge } from "../errors.ts"
import type { AskError, Peer, View } from "../Member.ts"
import type { Letter } from "../service.ts"
import type { Compiled } from "./Codec.ts"
import { Poll, type Rule } from "./Poll.ts"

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
  private readonly post: Seat["post"]

  /** Cancels questions whose answers are no longer needed. */
  readonly run: Effect.Effect<never> = this.stragglers.run

  constructor(codecs: Codecs<Message, Question, Answer>, post: Seat["post"]) {
    this.codecs = codecs
    this.post = post
  }

  /** Sends a message, and waits until it comes back. */
  send(message: Message): Effect.Effect<void, TooLarge | MembershipError> {
    return this.request(() => this.codecs.message.encode(message), (number, text) => {
      const done = Deferred.makeUnsafe<void, MembershipError>()
      this.sends.set(number, done)
      return Effect.andThen(this.post(null, { kind: "message", number, text }), Deferred.await(done))
    }, (number) => this.sends.delete(number))
  }

  /** Asks the whole group. */
  ask<A>(question: Question, rule: Rule<Answer, A>): Effect.Effect<A, AskError> {
    const poll = new Poll(this.codecs.group, this.codecs.agree, rule)
    return this.request(() => this.codecs.question.encode(question), (number, text) => {
      this.polls.set(number, poll)
      this.stragglers.cancelAll()
      return Effect.andThen(this.post(null, { kind: "question", number, text }), Deferred.await(poll.done))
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
      return Effect.andThen(this.post(worker.id, { kind: "job", number, text }), result)
    }, (number) => this.polls.delete(number))
  }

  /** The member has received its own message. */
  delivered(number: number): void {
    const done = this.sends.get(number)
    if (done !== undefined) Deferred.doneUnsafe(done, Effect.void)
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
    if (this.ending === undefined) this.post(to, { kind: "cancel", number, text: "" })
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
