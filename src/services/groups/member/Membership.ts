/**
 * A member that has its state. It takes views and letters in one order, and in one place. So its view, its state, its
 * events and its answers always fit together.
 *
 * @module
 */
import { Deferred, Effect, Option, Result } from "effect"
import { type MembershipError, TooSlow } from "../errors.ts"
import type { Asked, Event, Peer, View } from "../Member.ts"
import type { Seat } from "../process/Connection.ts"
import type { Letter, Notice } from "../service/messages.ts"
import type { Start } from "./Arrival.ts"
import type { Compiled } from "./Codec.ts"
import { Desk } from "./Desk.ts"
import { frozen } from "./frozen.ts"
import { Bequests } from "./Handover.ts"
import type { Inbox } from "./Inbox.ts"
import type { Requests } from "./Requests.ts"

/** What a member works with. */
export interface Parts<Name extends string, Message, State, Question, Answer> {
  readonly definition: Compiled<Name, Message, State, Question, Answer>
  readonly post: Seat["post"]
  readonly capacity: number
  readonly requests: Requests<Message, Question, Answer>
  /** `undefined` if nobody reads the events. */
  readonly inbox: Inbox<Event<Message, Name>> | undefined
  readonly answer: ((question: Question, asked: Asked<State>) => Effect.Effect<Answer>) | undefined
}

/** Each function that takes something in returns the error that ends the membership, if there is one. */
export class Membership<Name extends string, Message, State, Question, Answer> {
  readonly self: Peer
  readonly inherited: Option.Option<State>
  view: View<Name>
  state: State
  private readonly peers: Map<number, Peer>
  private nextView = Deferred.makeUnsafe<void>()
  private readonly questions: Desk
  private readonly bequests: Bequests<State>
  private readonly with: Parts<Name, Message, State, Question, Answer>

  /** Answers questions, and hands states over. */
  readonly run: Effect.Effect<never>

  constructor({ elders, inherited, self }: Start<State>, parts: Parts<Name, Message, State, Question, Answer>) {
    const { capacity, definition, post } = this.with = parts
    this.self = self
    this.inherited = inherited
    this.state = frozen(Option.getOrElse(inherited, () => definition.initial))
    this.peers = new Map(elders.map((peer) => [peer.id, peer]))
    this.view = this.viewOf(self.id, [], [])
    this.questions = new Desk(capacity, post)
    this.bequests = new Bequests(definition.state, post)
    this.run = Effect.raceAllFirst([this.questions.run, this.bequests.run, parts.requests.run])
  }

  /** Waits for a view that meets a condition. */
  awaitView(isWanted: (view: View<Name>) => boolean): Effect.Effect<View<Name>> {
    return Effect.suspend(() =>
      isWanted(this.view)
        ? Effect.succeed(this.view)
        : Effect.andThen(Deferred.await(this.nextView), this.awaitView(isWanted))
    )
  }

  receive(notice: Notice, place: number): MembershipError | undefined {
    switch (notice._tag) {
      case "Joined": {
        const { member } = notice
        this.peers.set(member.id, member)
        if (member.hasState && this.self.hasState && member.id !== this.self.id) {
          this.bequests.owe(member.id, this.state)
        }
        return this.enter(this.viewOf(member.id, [member], []), place)
      }
      case "Left": {
        const left = notice.members.map((id) => this.peer(id))
        for (const { id } of left) {
          this.peers.delete(id)
          this.bequests.settle(id)
        }
        this.questions.forget(notice.members)
        return this.enter(this.viewOf(notice.view, [], left), place)
      }
      case "Sent": {
        if ((notice.to ?? this.self.id) !== this.self.id) return undefined
        const from = this.peer(notice.from)
        for (const letter of notice.letters) {
          const error = this.read(letter, from, place)
          if (error !== undefined) return error
        }
        return undefined
      }
      case "Welcomed":
        throw new Error("a member was welcomed twice")
    }
  }

  private peer(id: number): Peer {
    const peer = this.peers.get(id)
    if (peer === undefined) throw new Error(`member ${id} is not in view ${this.view.id} of "${this.view.group}"`)
    return peer
  }

  private viewOf(id: number, joined: ReadonlyArray<Peer>, left: ReadonlyArray<Peer>): View<Name> {
    const members = Array.from(this.peers.values())
    const coordinator = members.find(({ coordinates }) => coordinates)
    return { _tag: "View", group: this.with.definition.group, id, members, joined, left, coordinator }
  }

  /** Fibers that wait resume at once, so the view comes first. */
  private enter(view: View<Name>, place: number): MembershipError | undefined {
    const { nextView } = this
    this.view = view
    this.nextView = Deferred.makeUnsafe()
    const error = this.tell(view, 8 * view.members.length, place)
    if (error !== undefined) return error
    this.with.requests.enter(view)
    if (view.members.find(({ hasState }) => hasState)?.id === this.self.id) this.bequests.serve()
    Deferred.doneUnsafe(nextView, Effect.void)
    return undefined
  }

  private read(letter: Letter, from: Peer, place: number): MembershipError | undefined {
    const { requests } = this.with
    switch (letter.kind) {
      case "message":
        return this.deliver(letter, from, place)
      case "question":
        if (from.id === this.self.id) requests.asked(letter.number)
        return this.consider(letter, from, undefined)
      case "job":
        return this.consider(letter, from, from.id)
      case "answer":
      case "failure":
        return void requests.replied(from, letter)
      case "cancel":
        return void this.questions.cancel(from.id, letter.number)
      case "handover":
        return void this.bequests.settle(letter.number)
      case "piece":
        throw new Error("a member got a piece of a state that it has already")
    }
  }

  private deliver({ number, text }: Letter, from: Peer, place: number): MembershipError | undefined {
    const { definition: { apply, group, message: codec }, requests } = this.with
    const decoded = codec.decode(text)
    if (Result.isFailure(decoded)) return decoded.failure
    const message = decoded.success
    this.state = apply(this.state, message, from)
    const error = this.tell({ _tag: "Delivery", group, from, message }, text.length, place)
    if (error === undefined && from.id === this.self.id) requests.delivered(number)
    return error
  }

  private tell(event: Event<Message, Name>, length: number, place: number): TooSlow | undefined {
    if (this.with.inbox?.add(event, length, place) !== false) return undefined
    return this.tooSlow(`its events were not read in time. Read them faster, or use "enlist" if you need none`)
  }

  /** Puts a question in line, with the state of this moment. */
  private consider(letter: Letter, from: Peer, token: number | undefined): TooSlow | undefined {
    const { answer, definition } = this.with
    if (answer === undefined) return undefined
    const asked = { from, state: this.state, token }
    const reply = Effect.suspend(() => Effect.fromResult(definition.question.decode(letter.text))).pipe(
      Effect.flatMap((question) => answer(question, asked)),
      Effect.flatMap((value) => Effect.fromResult(definition.answer.encode(value))),
    )
    return this.questions.add(from.id, letter, reply)
      ? undefined
      : this.tooSlow("it did not answer its questions in time")
  }

  private tooSlow(problem: string): TooSlow {
    return new TooSlow({ group: this.with.definition.group, problem })
  }
}
