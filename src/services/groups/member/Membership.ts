/**
 * A member that has its state. It takes views and letters in one order, and in one place. So its view, its state, its
 * events and its answers always fit together.
 *
 * @module
 */
import { Context, Deferred, Effect, Exit, Latch, Option, Predicate, Result } from "effect"
import type { Seat } from "../Connection.ts"
import type { MembershipError, TooSlow, Undecodable } from "../errors.ts"
import type { Asked, Event, Peer, View } from "../Member.ts"
import type { Letter, Notice } from "../service.ts"
import type { Compiled } from "./Codec.ts"
import type { Flow, Meter } from "./Flow.ts"
import { type Start, StateSender } from "./handover.ts"
import type { Inbox } from "./Inbox.ts"
import type { Requests } from "./Requests.ts"
import { Skips } from "./Skips.ts"
import { summaryOf } from "./summaryOf.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The questions and jobs that wait for a member. It answers them one at a time, and drops those that nobody waits for.

interface Task {
  readonly from: number
  readonly letter: Letter
  readonly answer: Effect.Effect<string, unknown>
  readonly cancelled: Deferred.Deferred<never, string>
}

/** Whether this fiber is part of an answer to this group that is still under way. */
const IsAnswering = Context.Reference<(group: string) => boolean>("@synod/synod/ProcessGroup/IsAnswering", {
  defaultValue: () => () => false,
})

/** Dies within an answer to the same group. The new question would wait behind that answer. */
export const unlessAnswering = <A, E>(group: string, ask: () => Effect.Effect<A, E>): Effect.Effect<A, E> =>
  IsAnswering.use((isAnswering) =>
    isAnswering(group)
      ? Effect.die(new Error(`"answer" asked its own group "${group}", and would wait for itself: ask another group`))
      : ask()
  )

/** Marks an effect as an answer to a group. Fibers that outlive it may ask again. */
export const answering = <A, R>(group: string, answer: Effect.Effect<A, never, R>): Effect.Effect<A, never, R> => {
  let isOver = false
  return answer.pipe(
    Effect.provideService(IsAnswering, (asked) => !isOver && asked === group),
    Effect.ensuring(Effect.sync(() => isOver = true)),
  )
}

const keyOf = (from: number, number: number): string => `${from} ${number}`

class RequestQueue {
  private readonly tasks = new Map<string, Task>()
  private readonly hasWork = Latch.makeUnsafe()
  private readonly meter: Meter
  private readonly post: Seat["post"]

  constructor(meter: Meter, post: Seat["post"]) {
    this.meter = meter
    this.post = post
  }

  add(from: number, letter: Letter, answer: Task["answer"]): void {
    this.tasks.set(keyOf(from, letter.number), { from, letter, answer, cancelled: Deferred.makeUnsafe() })
    this.meter.add(letter.text.length)
    this.hasWork.openUnsafe()
  }

  /** A cancelled job still gets a reply, which tells the coordinator that this member is free. */
  cancel(from: number, number: number): void {
    const task = this.tasks.get(keyOf(from, number))
    if (task === undefined) return
    if (task.letter.kind !== "job") this.remove(task)
    Deferred.doneUnsafe(task.cancelled, Exit.fail("it was cancelled"))
  }

  /** Cancels all that these members have asked. They have left. */
  forget(members: ReadonlyArray<number>): void {
    const orphans = Array.from(this.tasks.values()).filter(({ from }) => members.includes(from))
    for (const task of orphans) this.remove(task)
    for (const { cancelled } of orphans) Deferred.doneUnsafe(cancelled, Exit.fail("its asker has left"))
  }

  /** A failure is a reply too, so that no asker waits in vain. */
  readonly run: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    yield* this.hasWork.await
    this.hasWork.closeUnsafe()
    for (const task of this.tasks.values()) {
      const { answer, cancelled, from, letter: { number } } = task
      const exit = yield* Effect.exit(Effect.raceFirst(Deferred.await(cancelled), answer))
      if (!this.remove(task)) continue
      yield* Exit.isSuccess(exit)
        ? this.post(from, { kind: "answer", number, text: exit.value })
        : this.post(from, { kind: "failure", number, text: summaryOf(exit.cause) })
    }
  }).pipe(Effect.forever, Effect.ensuring(Effect.sync(() => this.tasks.clear())))

  private remove({ from, letter }: Task): boolean {
    const wasThere = this.tasks.delete(keyOf(from, letter.number))
    if (wasThere) this.meter.remove(letter.text.length)
    return wasThere
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The member.

const refuse = (): never => {
  throw new TypeError("the state is read-only")
}

const readOnly = { set: { value: refuse }, add: { value: refuse }, delete: { value: refuse }, clear: { value: refuse } }

/**
 * Freezes plain objects, arrays, maps and sets, at any depth. Other classes may need to change their own fields.
 * Newcomers and answers get older states, so a change in place would corrupt them unnoticed.
 */
const frozen = <A>(value: A): A => {
  if (!Predicate.isObjectKeyword(value) || Object.isFrozen(value)) return value
  if (value instanceof Map || value instanceof Set) {
    Object.freeze(Object.defineProperties(value, readOnly))
    for (const part of value.values()) frozen(part)
  } else if (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) {
    Object.freeze(value)
    for (const part of Object.values(value)) frozen(part)
  }
  return value
}

/** What a member works with. */
export interface Parts<Name extends string, Message, State, Question, Answer> {
  readonly definition: Compiled<Name, Message, State, Question, Answer>
  readonly post: Seat["post"]
  readonly capacity: number
  readonly flow: Flow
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
  private state: State
  private readonly peers: Map<number, Peer>
  private nextView = Deferred.makeUnsafe<void>()
  private readonly questions: RequestQueue
  private readonly stateSender: StateSender<State>
  private readonly skips: Skips
  private readonly parts: Parts<Name, Message, State, Question, Answer>

  /** Answers questions, and hands states over. Fails if the member cannot go on. */
  readonly run: Effect.Effect<never, TooSlow>

  constructor({ elders, inherited, self }: Start<State>, parts: Parts<Name, Message, State, Question, Answer>) {
    const { definition, flow, post, requests } = this.parts = parts
    this.self = self
    this.inherited = inherited
    this.state = frozen(Option.getOrElse(inherited, () => definition.initial))
    this.peers = new Map(elders.map((peer) => [peer.id, peer]))
    this.view = this.viewOf(self.id, [], [])
    this.questions = new RequestQueue(flow.questions, post)
    this.stateSender = new StateSender(definition.state, post)
    this.skips = new Skips(post)
    this.run = Effect.raceAllFirst([this.questions.run, this.stateSender.run, this.skips.run, requests.run, flow.run])
  }

  /** The state of this moment. The result waits until that is known to be the group's, or until `lost` fails. */
  stateNow<E = never>(lost: Effect.Effect<never, E> = Effect.never): Effect.Effect<State, E> {
    const { skips: { settled }, state } = this
    return settled === undefined ? Effect.succeed(state) : Effect.raceFirst(lost, Effect.as(settled, state))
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
    return this.take(notice, place) ?? this.parts.flow.update()
  }

  private take(notice: Notice, place: number): Undecodable | undefined {
    switch (notice._tag) {
      case "Joined": {
        const { member } = notice
        this.peers.set(member.id, member)
        if (member.hasState && this.self.hasState && member.id !== this.self.id) {
          this.stateSender.owe(member.id, this.stateNow())
        }
        return void this.enter(this.viewOf(member.id, [member], []), place)
      }
      case "Left": {
        const left = notice.members.map((id) => this.peer(id))
        for (const { id } of left) {
          this.peers.delete(id)
          this.stateSender.settle(id)
        }
        this.questions.forget(notice.members)
        return void this.enter(this.viewOf(notice.view, [], left), place)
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
    return { _tag: "View", group: this.parts.definition.group, id, members, joined, left, coordinator }
  }

  /** Fibers that wait resume at once, so the view comes first. */
  private enter(view: View<Name>, place: number): void {
    const { nextView } = this
    this.view = view
    this.nextView = Deferred.makeUnsafe()
    this.parts.inbox?.add(view, 8 * view.members.length, place)
    this.parts.flow.enter(view)
    this.parts.requests.enter(view)
    if (view.members.find(({ hasState }) => hasState)?.id === this.self.id) this.stateSender.serve()
    Deferred.doneUnsafe(nextView, Effect.void)
  }

  private read(letter: Letter, from: Peer, place: number): Undecodable | undefined {
    const { flow, requests } = this.parts
    if (from.id === this.self.id) flow.returned(letter)
    switch (letter.kind) {
      case "message":
        return this.deliver(letter, from, place)
      case "question":
        if (from.id === this.self.id) requests.asked(letter.number)
        return void this.enqueue(letter, from, undefined)
      case "job":
        return void this.enqueue(letter, from, from.id)
      case "answer":
      case "failure":
        return void requests.replied(from, letter)
      case "cancel":
        if (letter.number > 0) return void this.questions.cancel(from.id, letter.number)
        flow.hear(from, letter.text)
        return void this.skips.hear(from, letter.text)
      case "handover":
        return void this.stateSender.settle(letter.number)
      case "piece":
        throw new Error("a member got a piece of a state that it has already")
    }
  }

  private deliver({ number, text }: Letter, from: Peer, place: number): Undecodable | undefined {
    const { definition: { group, message: codec }, inbox, requests } = this.parts
    const decoded = codec.decode(text)
    if (Result.isFailure(decoded)) return decoded.failure
    const message = decoded.success
    const outcome = this.apply(message, number, from)
    inbox?.add({ _tag: "Delivery", group, from, message }, text.length, place)
    if (from.id === this.self.id) requests.delivered(number, outcome)
    return undefined
  }

  /** Returns the outcome for the sender. */
  private apply(message: Message, number: number, from: Peer): Exit.Exit<void> {
    try {
      this.state = this.parts.definition.apply(this.state, message, from)
      return Exit.void
    } catch (defect) {
      this.skips.add(from, number, this.view, defect)
      return Exit.die(defect)
    }
  }

  /** Puts a question in line, with the state of this moment. */
  private enqueue(letter: Letter, from: Peer, token: number | undefined): void {
    const { answer, definition } = this.parts
    if (answer === undefined) return
    const state = this.stateNow()
    const reply = Effect.suspend(() => Effect.fromResult(definition.question.decode(letter.text))).pipe(
      Effect.flatMap((question) => Effect.flatMap(state, (state) => answer(question, { from, state, token }))),
      Effect.flatMap((value) => Effect.fromResult(definition.answer.encode(value))),
    )
    this.questions.add(from.id, letter, reply)
  }
}
