/**
 * How a newcomer inherits the state. Every member keeps the state as of the newcomer's view until it sees the handover. The
 * oldest one sends it, in pieces. If that one leaves, the next begins again.
 *
 * Members whose definition has no `state` take no part in this.
 *
 * The oldest member serves newcomers in the order in which they came. So if it has no state itself, nobody has one.
 *
 * @module
 */
import { Cause, Effect, Latch, Option, Result, Schema } from "effect"
import type { Seat } from "../Connection.ts"
import { type JoinError, TooLarge, TooSlow, type Undecodable } from "../errors.ts"
import { maxMessageLength } from "../limits.ts"
import type { Peer } from "../Member.ts"
import type { Notice } from "../service.ts"
import type { Codec } from "./Codec.ts"
import { Meter } from "./Flow.ts"
import { Backlog } from "./Inbox.ts"
import { summaryOf } from "./summaryOf.ts"

/** The text of a handover: `null` if the pieces are complete, or the reason why they could not be sent. */
const Outcome = Schema.fromJsonString(Schema.toCodecJson(Schema.Union([Schema.Null, TooLarge, Schema.String])))

/** The side of the older members. */
export class StateSender<State> {
  /** The states that newcomers wait for, by their ids. */
  private readonly owed = new Map<number, Effect.Effect<State>>()
  /** The youngest newcomer that this member has begun to serve. */
  private served = 0
  private readonly hasWork = Latch.makeUnsafe()
  private readonly codec: Codec<State>
  private readonly post: Seat["post"]

  readonly run: Effect.Effect<never> = Effect.forever(Effect.gen({ self: this }, function* () {
    yield* this.hasWork.await
    this.hasWork.closeUnsafe()
    for (const [newcomer, state] of this.owed) {
      if (newcomer <= this.served) continue
      this.served = newcomer
      yield* this.give(newcomer, yield* state)
    }
  }))

  constructor(codec: Codec<State>, post: Seat["post"]) {
    this.codec = codec
    this.post = post
  }

  owe(newcomer: number, state: Effect.Effect<State>): void {
    this.owed.set(newcomer, state)
  }

  /** The newcomer has its state, or has left. */
  settle(newcomer: number): void {
    this.owed.delete(newcomer)
  }

  /** Call it at the oldest member. */
  serve(): void {
    this.hasWork.openUnsafe()
  }

  /** A state that cannot be sent is the newcomer's problem. If it ended the donor, one join would end all members in turn. */
  private give(number: number, state: State): Effect.Effect<void> {
    const pieces = Effect.gen({ self: this }, function* () {
      const whole = yield* Effect.fromResult(this.codec.encode(state))
      for (let at = 0; at < whole.length && this.owed.has(number); at += maxMessageLength) {
        yield* this.post(number, { kind: "piece", number, text: whole.slice(at, at + maxMessageLength) })
      }
      return null
    })
    return pieces.pipe(
      Effect.catch(Effect.succeed),
      Effect.catchDefect((defect) => Effect.succeed(summaryOf(Cause.die(defect)))),
      Effect.flatMap((outcome) =>
        this.post(null, { kind: "handover", number, text: Schema.encodeSync(Outcome)(outcome) })
      ),
    )
  }
}

/** A notice, and its place in the order of the process. */
interface Placed {
  readonly notice: Notice
  readonly place: number
}

/** What a member starts with. */
export interface Start<State> {
  readonly self: Peer
  readonly elders: ReadonlyArray<Peer>
  readonly inherited: Option.Option<State>
  /** Begins with its own view. */
  readonly missed: Backlog<Placed>
}

/** A member until it has its state. It keeps what the group does meanwhile. */
export class Newcomer<State> {
  private elders: ReadonlyArray<Peer> | undefined
  private self: Peer | undefined
  /** The ids of the older members with a state that are still there, the oldest first. */
  private donors: ReadonlyArray<number> = []
  private pieces: Array<string> = []
  private readonly missed: Backlog<Placed>
  private readonly codec: Codec<State>

  constructor(codec: Codec<State>, capacity: number) {
    this.codec = codec
    this.missed = new Backlog(new Meter(capacity))
  }

  /** Returns `undefined` while the newcomer must wait. */
  receive(notice: Notice, place: number): Result.Result<Start<State>, JoinError> | undefined {
    if (notice._tag === "Welcomed") return void (this.elders = notice.elders)
    const { elders, missed } = this
    if (elders === undefined) throw new Error(`a newcomer got ${notice._tag} before its welcome`)
    const self = this.self ??= this.join(notice, elders)
    this.keep(notice, place, self)
    if (missed.meter.exceeds(0)) {
      return Result.fail(new TooSlow({ group: notice.group, problem: "too much was sent before it had the state" }))
    }
    const state = notice._tag === "Joined" && notice.member === self && !self.hasState
      ? Result.succeed(Option.none())
      : this.inherit(notice, self)
    return state && Result.map(state, (inherited) => ({ self, elders, inherited, missed }))
  }

  private join(notice: Notice, elders: ReadonlyArray<Peer>): Peer {
    if (notice._tag !== "Joined") throw new Error(`a newcomer got ${notice._tag} before its first view`)
    this.donors = elders.filter(({ hasState }) => hasState).map(({ id }) => id)
    return notice.member
  }

  /** Returns `undefined` while it must wait, and no state if no older member is left. */
  private inherit(notice: Notice, self: Peer): Result.Result<Option.Option<State>, TooLarge | Undecodable> | undefined {
    if (notice._tag === "Left") {
      const [donor] = this.donors
      this.donors = this.donors.filter((id) => !notice.members.includes(id))
      if (this.donors[0] !== donor) this.pieces = []
    }
    if (this.donors.length === 0) return Result.succeed(Option.none())
    if (notice._tag !== "Sent") return undefined
    for (const { kind, number, text } of notice.letters) {
      if (number !== self.id) continue
      if (kind === "piece") this.pieces.push(text)
      if (kind === "handover") return this.finish(Schema.decodeSync(Outcome)(text))
    }
    return undefined
  }

  private finish(outcome: typeof Outcome.Type): Result.Result<Option.Option<State>, TooLarge | Undecodable> {
    if (typeof outcome === "string") throw new Error(`the oldest member cannot encode the group's state: ${outcome}`)
    return outcome === null ? Result.map(this.codec.decode(this.pieces.join("")), Option.some) : Result.fail(outcome)
  }

  private keep(notice: Notice, place: number, self: Peer): void {
    if (notice._tag !== "Sent") return this.missed.add({ notice, place }, 0)
    const letters = notice.letters.filter(({ kind }) => kind !== "piece")
    if (letters.length === 0 || (notice.to ?? self.id) !== self.id) return
    const length = letters.reduce((sum, { text }) => sum + text.length, 0)
    this.missed.add({ notice: { ...notice, letters }, place }, length)
  }
}
