/**
 * The messages and questions of a member that are under way.
 *
 * @module
 */
import { Deferred, Effect, type Exit, Result } from "effect"
import type { MembershipError, NoAnswer } from "../errors.ts"
import type { Peer, View } from "../Member.ts"
import type { Seat } from "../process/Connection.ts"
import type { Letter } from "../service/messages.ts"
import type { Codec } from "./Codec.ts"
import { Poll, type Rule } from "./Poll.ts"

export class Requests<Answer> {
  private numbers = 0
  private members: ReadonlyArray<Peer> = []
  private readonly sends = new Map<number, Deferred.Deferred<void, MembershipError>>()
  private readonly polls = new Map<number, Omit<Poll<Answer, unknown>, "done">>()
  private ending: Exit.Exit<never, MembershipError> | undefined
  private readonly group: string
  private readonly codec: Codec<Answer>
  private readonly post: Seat["post"]

  constructor(group: string, codec: Codec<Answer>, post: Seat["post"]) {
    this.group = group
    this.codec = codec
    this.post = post
  }

  /** Sends a message, and waits until it comes back. */
  send(text: string): Effect.Effect<void, MembershipError> {
    const done = Deferred.makeUnsafe<void, MembershipError>()
    return this.during(
      this.sends,
      done,
      (number) => Effect.andThen(this.post(null, { kind: "message", number, text }), Deferred.await(done)),
    )
  }

  /** Asks the whole group. */
  ask<A>(text: string, rule: Rule<Answer, A>): Effect.Effect<A, NoAnswer | MembershipError> {
    const poll = new Poll(this.group, rule)
    return this.during(
      this.polls,
      poll,
      (number) => Effect.andThen(this.post(null, { kind: "question", number, text }), Deferred.await(poll.done)),
    )
  }

  /** Asks one member. */
  assign<A>(text: string, rule: Rule<Answer, A>, worker: Peer): Effect.Effect<A, NoAnswer | MembershipError> {
    const poll = new Poll(this.group, rule)
    return this.during(this.polls, poll, (number) => {
      poll.begin([worker])
      if (!this.members.includes(worker)) poll.left(worker)
      return Effect.andThen(this.post(worker.id, { kind: "job", number, text }), Deferred.await(poll.done))
    })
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
    if (poll === undefined) return
    if (kind === "failure") return poll.failed(from, text)
    Result.match(this.codec.decode(text), {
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

  /** Keeps a request under a new number until `use` ends. */
  private during<Request, A, E>(
    open: Map<number, Request>,
    request: Request,
    use: (number: number) => Effect.Effect<A, E>,
  ): Effect.Effect<A, E | MembershipError> {
    return Effect.suspend((): Effect.Effect<A, E | MembershipError> => {
      if (this.ending !== undefined) return this.ending
      const number = ++this.numbers
      open.set(number, request)
      return Effect.ensuring(use(number), Effect.sync(() => open.delete(number)))
    })
  }
}
