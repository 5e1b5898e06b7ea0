/**
 * Client sessions. They make a command take effect once, however often it is in the log (Ongaro's dissertation 6.3; Lee
 * et al., "Implementing Linearizability at Large Scale and Low Latency", SOSP 2015).
 *
 * @module
 */
import { Iterable, Schema, Struct } from "effect"
import { InFlight } from "../../../internal/InFlight.ts"
import { violated } from "../../../internal/invariant.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import { Exit } from "../../wire/calls.ts"
import { isFarTooLong } from "../../wire/frames.ts"
import { tooLongToKeep } from "../../wire/wording.ts"
import type { Call } from "../Batch.ts"
import { type Caller, Form } from "../callers/Form.ts"
import { guestSessionLength, guestShare, type Limits } from "../limits.ts"
import { Values } from "../callers/Provided.ts"
import { CodedDefect } from "../run/CodedDefect.ts"

interface Address {
  length: number
  /** The least recently used first. */
  readonly sessions: Set<string>
}

/**
 * Counts the sessions of guests, and chooses the one to end when they take too much room.
 *
 * Anybody can open such a session. If a full node refused new ones, a few guests could keep all others out. So it ends
 * an old one instead. That is safe: the client opens another, and only a call whose answer was lost fails.
 */
class GuestSessions {
  size = 0
  /** The length of all sessions and their kept answers, in UTF-16 units. */
  private length = 0
  private readonly addresses = new Map<string, Address>()

  begin(guest: string, session: string): void {
    if (!this.addresses.has(guest)) this.addresses.set(guest, { length: 0, sessions: new Set() })
    this.size++
    this.use(guest, session)
    this.grow(guest, guestSessionLength)
  }

  use(guest: string, session: string): void {
    const { sessions } = this.at(guest)
    sessions.delete(session)
    sessions.add(session)
  }

  /** Notes a change in the length of a guest's answers. */
  grow(guest: string, length: number): void {
    this.at(guest).length += length
    this.length += length
  }

  /** Removes a session whose answers no longer count. */
  end(guest: string, session: string): void {
    this.size--
    this.grow(guest, -guestSessionLength)
    const { sessions } = this.at(guest)
    sessions.delete(session)
    if (sessions.size === 0) this.addresses.delete(guest)
  }

  /** If guests take more than `room`, the least recently used session of the address that takes most. */
  surplus(room: number): string | undefined {
    if (this.length <= room) return undefined
    let largest = ""
    let maxLength = 0
    // A snapshot does not keep the order of the addresses, so their names break a tie.
    for (const [guest, { length }] of this.addresses) {
      if (length > maxLength || (length === maxLength && guest < largest)) [largest, maxLength] = [guest, length]
    }
    return this.at(largest).sessions.values().next().value
  }

  private at(guest: string): Address {
    return this.addresses.get(guest) ?? violated(`the guest "${guest}" has no session`)
  }
}

/** The answer to a request, kept in a session. */
export interface KeptAnswer {
  readonly request: number
  readonly exit: Exit
  /** Names the procedure and the caller, if middleware has let the call in. Nobody else gets the answer. */
  readonly owner?: string | undefined
  /** Its length in a snapshot, in UTF-16 units. */
  readonly length: number
}

interface Session {
  /** The address of the guest whose session it is. */
  readonly guest: string | undefined
  settled: number
  usedMs: number
  /** The length of its kept answers, in UTF-16 units. */
  length: number
  /** By request, in the order of the log. */
  readonly answers: InFlight<number, KeptAnswer>
}

type KeptImage = readonly [request: number, exit: Exit, owner?: string]

/** The part of a snapshot for a session. */
export const SessionImage = Schema.Struct({
  id: Schema.String,
  guest: Schema.optionalKey(Schema.String),
  settled: Schema.Natural,
  usedMs: Schema.Natural,
  answers: Schema.Array(Schema.Tuple([Schema.Natural, Exit, Schema.optionalKey(Schema.String)])),
})
export type SessionImage = typeof SessionImage.Type

/** The owner of an answer. With a form, it also says which fields the caller lacks. */
export const ownerWith = ({ procedure, service }: Call, values: Values, form?: Form): string =>
  JSON.stringify(form === undefined ? [service, procedure, values] : [service, procedure, values, form])

export const ownerOf = (call: Call): string | undefined =>
  call.owner ?? (call.provided && ownerWith(call, call.provided))

const parseOwner = Schema.decodeUnknownSync(
  Schema.fromJsonString(Schema.Tuple([Schema.String, Schema.String, Values, Schema.optionalKey(Form)])),
)

/** The caller in an owner; `undefined` if it has called another procedure. */
export const callerIn = (owner: string, call: Call): Caller | undefined => {
  const [service, procedure, values, form] = parseOwner(owner)
  return service === call.service && procedure === call.procedure ? { values, form } : undefined
}

/** Leaves out the value of a defect. It may have a stack, which differs between replicas. */
const imageOf = (request: number, exit: Exit, owner: string | undefined): KeptImage => {
  const stored: Exit = exit._tag === "Died" ? Struct.omit(exit, ["value"]) : exit
  return owner === undefined ? [request, stored] : [request, stored, owner]
}

/** Older versions drop the code of a defect, and all replicas must count the same length. */
const asCounted = (exit: Exit): Exit => exit._tag === "Died" ? { _tag: "Died", defect: exit.defect } : exit

export const measure = (request: number, exit: Exit, owner?: string): KeptAnswer => ({
  request,
  exit,
  owner,
  length: JSON.stringify(imageOf(request, asCounted(exit), owner)).length + ",".length,
})

const measureOrEstimate = (request: number, exit: Exit, owner?: string): KeptAnswer => {
  try {
    return measure(request, exit, owner)
  } catch (error) {
    // No string can be that long.
    if (error instanceof RangeError && isFarTooLong(exit)) return { request, exit, length: JsonLength.of(exit) }
    throw error
  }
}

/**
 * Measures an answer. Throws if a single answer is longer than all answers together may be, unless it reports a defect.
 */
export const measureWithin = (request: number, exit: Exit, { answersLength }: Limits, owner?: string): KeptAnswer => {
  const kept = measureOrEstimate(request, exit, owner)
  if (kept.length <= answersLength || exit._tag === "Died") return kept
  throw new CodedDefect("TooLarge", tooLongToKeep(kept.length, answersLength))
}

/**
 * The state of a request: its answer if it was applied, "new" if it must be applied now, or the reason why it must not
 * be.
 */
export type Known = Exit | "new" | "no session" | "too many answers" | "another's"

/** A session gives way to another if it keeps more than so many times as much. */
const farMore = 16

/** All open sessions, the least recently used first. That one also expires first, because the clock never goes back. */
export class Sessions {
  private readonly open = new Map<string, Session>()
  /** The length of all kept answers except those of guests, in UTF-16 units. */
  private length = 0
  private readonly guests = new GuestSessions()
  /** The result of the latest search of `inTheWayOf`. It is no part of the state. */
  private largest: string | undefined

  constructor(images: ReadonlyArray<SessionImage> = []) {
    for (const { answers, guest, id, settled, usedMs } of images) {
      this.begin(id, usedMs, guest, settled)
      for (const [request, exit, owner] of answers) this.keep(id, measure(request, exit, owner))
    }
  }

  /** A copy that can change by itself. It shares the answers. */
  copy(): Sessions {
    const copy = new Sessions()
    for (const [id, { answers, guest, settled, usedMs }] of this.open) {
      copy.begin(id, usedMs, guest, settled)
      for (const kept of answers.values()) copy.keep(id, kept)
    }
    return copy
  }

  get size(): number {
    return this.open.size
  }

  /** Whether another session may begin. Those of guests do not count, and always may. */
  hasRoom({ sessions }: Limits): boolean {
    return this.open.size - this.guests.size < sessions
  }

  begin(id: string, nowMs: number, guest?: string, settled = 0): void {
    this.open.set(id, { guest, settled, usedMs: nowMs, length: 0, answers: new InFlight() })
    if (guest !== undefined) this.guests.begin(guest, id)
  }

  /** Ends sessions of guests until they fit their room. */
  makeRoom({ answersLength }: Limits): void {
    const room = answersLength * guestShare
    for (let id = this.guests.surplus(room); id !== undefined; id = this.guests.surplus(room)) this.end(id)
  }

  end(id: string): void {
    const session = this.open.get(id)
    if (session === undefined) return
    this.grow(session, -session.length)
    if (session.guest !== undefined) this.guests.end(session.guest, id)
    this.open.delete(id)
  }

  has(id: string): boolean {
    return this.open.has(id)
  }

  isGuest(id: string): boolean {
    return this.open.get(id)?.guest !== undefined
  }

  /** Whether `use` would change a session. */
  isBehind(id: string, nowMs: number, settled: number): boolean {
    const session = this.open.get(id)
    return session !== undefined && (session.usedMs !== nowMs || settled > session.settled)
  }

  /** Notes that a session is used, and no longer needs the answers below `settled`. */
  use(id: string, nowMs: number, settled: number): void {
    const session = this.open.get(id)
    if (session === undefined) return
    if (session.usedMs !== nowMs) {
      session.usedMs = nowMs
      this.open.delete(id)
      this.open.set(id, session)
      if (session.guest !== undefined) this.guests.use(session.guest, id)
    }
    if (settled > session.settled) this.settle(session, settled)
  }

  /**
   * Looks up a request.
   *
   * A session may keep as much as all sessions together leave free (Choudhury and Hahne, "Dynamic Queue Length
   * Thresholds for Shared-Memory Packet Switches", 1998). So a single session that never settles its calls gets half of
   * the room, and two get a third each; the rest stays free for others.
   */
  find(id: string, request: number, limits: Limits, owner?: string): Known {
    const session = this.open.get(id)
    if (session === undefined || request < session.settled) return "no session"
    const known = session.answers.get(request)
    if (known !== undefined) return known.owner === undefined || known.owner === owner ? known.exit : "another's"
    const isFull = session.answers.size >= limits.answersPerSession ||
      (session.guest === undefined && session.length >= limits.answersLength - this.length)
    return isFull ? "too many answers" : "new"
  }

  /**
   * The session to end, if the answers of others leave this one no room, and that one keeps far more. A client that is
   * idle never settles its last answer. It opens another session, and only a call whose answer was lost fails.
   */
  inTheWayOf(id: string, { answersLength }: Limits): string | undefined {
    // No session can be short of room yet.
    if (2 * this.length < answersLength) return undefined
    const session = this.open.get(id)
    if (session === undefined || session.guest !== undefined || session.length < answersLength - this.length) {
      return undefined
    }
    return this.farLargerThan(session)
  }

  private farLargerThan(session: Session): string | undefined {
    const lengthOf = (other: string | undefined) =>
      (other === undefined ? undefined : this.open.get(other))?.length ?? 0
    const keepsFarMore = () => lengthOf(this.largest) > farMore * session.length
    if (keepsFarMore()) return this.largest
    // Not even all others together keep that much.
    if (this.length - session.length <= farMore * session.length) return undefined
    for (const [other, { guest, length }] of this.open) {
      if (guest === undefined && length > lengthOf(this.largest)) this.largest = other
    }
    return keepsFarMore() ? this.largest : undefined
  }

  /**
   * Whether a full session takes a request all the same, because its client can settle no later one before it. That holds for
   * all that were overtaken while an eighth of the room is free, and then for the oldest. Only a few sessions can be so large.
   */
  isHeldUpBy(id: string, request: number, { answersLength, answersPerSession }: Limits): boolean {
    const session = this.open.get(id)
    if (session === undefined || session.answers.size >= answersPerSession) return false
    const hasRoom = request === session.settled || 8 * this.length < 7 * answersLength
    return hasRoom && farMore * session.length >= answersLength &&
      Iterable.some(session.answers.keys(), (other) => other > request)
  }

  /** Whether the answer to a request is kept. */
  knows(id: string, request: number): boolean {
    return this.open.get(id)?.answers.has(request) === true
  }

  keptFor(id: string, request: number): KeptAnswer | undefined {
    return this.open.get(id)?.answers.get(request)
  }

  /** Keeps the answer to a new request. */
  keep(id: string, kept: KeptAnswer): void {
    const session = this.open.get(id)
    if (session === undefined) return
    session.answers.set(kept.request, kept)
    this.grow(session, kept.length)
  }

  expire(nowMs: number, { sessionTimeToLiveMs }: Limits): void {
    for (const [id, { usedMs }] of this.open) {
      if (usedMs + sessionTimeToLiveMs > nowMs) return
      this.end(id)
    }
  }

  /** When the next session expires if it is not used before then. */
  nextExpiryMs({ sessionTimeToLiveMs }: Limits): number | undefined {
    for (const { usedMs } of this.open.values()) return usedMs + sessionTimeToLiveMs
  }

  get image(): ReadonlyArray<SessionImage> {
    return Array.from(
      this.open,
      ([id, { answers, guest, settled, usedMs }]) => ({
        id,
        ...guest !== undefined && { guest },
        settled,
        usedMs,
        answers: Array.from(answers.values(), ({ exit, owner, request }) => imageOf(request, exit, owner)),
      }),
    )
  }

  /** Costs as much as it drops, or at most as much as is kept: a client may claim to have settled any number. */
  private settle(session: Session, settled: number): void {
    const { answers } = session
    if (settled - session.settled < answers.size) {
      for (let request = session.settled; request < settled; request++) this.drop(session, request)
    } else {
      for (const request of answers.keys()) if (request < settled) this.drop(session, request)
    }
    session.settled = settled
  }

  private drop(session: Session, request: number): void {
    this.grow(session, -(session.answers.get(request)?.length ?? 0))
    session.answers.delete(request)
  }

  private grow(session: Session, length: number): void {
    session.length += length
    if (session.guest === undefined) this.length += length
    else this.guests.grow(session.guest, length)
  }
}
