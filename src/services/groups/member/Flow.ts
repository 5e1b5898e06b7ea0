/**
 * Flow control. A member that is behind tells its group, and the others hold their messages and questions back until
 * it has caught up. Its reserve takes what was under way meanwhile.
 *
 * @module
 */
import { Effect, Latch } from "effect"
import type { Seat } from "../Connection.ts"
import { TooSlow } from "../errors.ts"
import * as Limits from "../limits.ts"
import type { Peer, View } from "../Member.ts"
import type { Letter } from "../service.ts"

/** A notice for the other members. It cancels request 0, which nobody has, so older nodes and members accept it. */
export const signal = (text: string): Letter => ({ kind: "cancel", number: 0, text })

/** `"behind"` is beyond the capacity, and `"far behind"` is beyond half of the reserve too. */
type Lag = "in time" | "behind" | "far behind"

const tickMs = 250

/** How often a sender may go on although a member is behind. The sender may be a reader, which must not stand still. */
const ticksPerException = 4

/** Counts the events, or the questions, that wait for a member. */
export class Meter {
  private size = 0
  private length = 0
  private hasBegun = false
  /** For how many ticks the member has been beyond its capacity, and has taken nothing. */
  private idleTicks = 0
  private readonly capacity: number
  private readonly onRemoved: (() => void) | undefined

  constructor(capacity: number, onRemoved?: () => void) {
    this.capacity = capacity
    this.onRemoved = onRemoved
  }

  add(length: number): void {
    this.size++
    this.length += length
  }

  remove(length: number): void {
    this.size--
    this.length -= length
    this.hasBegun = true
    this.idleTicks = 0
    this.onRemoved?.()
  }

  tick(): void {
    if (this.exceeds(0)) this.idleTicks++
  }

  /** Whether more waits than the capacity and this share of the reserve. */
  exceeds(share: number): boolean {
    return this.size > this.capacity + share * Limits.reserve ||
      this.length > Limits.maxWaitingLength + share * Limits.reserveLength
  }

  /** Nobody need wait for a member that may never read. */
  get isBehind(): boolean {
    return this.hasBegun && this.exceeds(0)
  }

  /** Whether a whole tick has passed without progress. */
  get isIdle(): boolean {
    return this.idleTicks > 1
  }

  get isTooSlow(): boolean {
    return this.exceeds(1) || this.idleTicks * tickMs > (this.hasBegun ? Limits.maxIdleMs : Limits.maxFirstIdleMs)
  }
}

interface Post {
  readonly to: number | null
  readonly letter: Letter
}

/** Whether a letter adds to what waits for the members. Such a letter also comes back to its sender. */
const isCounted = ({ kind }: Letter): boolean => kind === "message" || kind === "question"

/** Both sides of one member: what waits for it, and what it holds back. */
export class Flow {
  readonly events: Meter
  readonly questions: Meter
  private lag: Lag = "in time"
  /** The ids of the members that are behind, and of those among them that are far behind. */
  private readonly behind = new Set<number>()
  private readonly farBehind = new Set<number>()
  private readonly held = new Set<Post>()
  private readonly inFlight = { size: 0, length: 0 }
  /** Set once the member has stood still while it held letters back. It may be waiting for its own sends. */
  private sendsWhileReading = false
  private ticks = 0
  private readonly needsTicks = Latch.makeUnsafe()
  private readonly group: string
  private readonly send: Seat["post"]

  /** Fails when the member is too slow. */
  readonly run: Effect.Effect<never, TooSlow> = this.needsTicks.await.pipe(
    Effect.andThen(Effect.sleep(tickMs)),
    Effect.flatMap(() => this.tick() ?? Effect.void),
    Effect.forever,
  )

  constructor(group: string, capacity: number, send: Seat["post"]) {
    this.group = group
    this.send = send
    this.events = new Meter(capacity, () => this.announce())
    // One question is being answered.
    this.questions = new Meter(capacity + 1, () => this.announce())
  }

  /** Puts a letter in line at once, and returns its `outcome`. Interrupting that withdraws a letter that is still held. */
  post<A, E>(to: number | null, letter: Letter, outcome: Effect.Effect<A, E>): Effect.Effect<A, E> {
    const post = { to, letter }
    if (this.held.size === 0 && this.admits(letter)) {
      this.release(post)
      return outcome
    }
    this.held.add(post)
    this.needsTicks.openUnsafe()
    return Effect.onInterrupt(outcome, () => Effect.sync(() => this.held.delete(post)))
  }

  /** The member has received a letter of its own. */
  returned(letter: Letter): void {
    if (!isCounted(letter)) return
    this.inFlight.size--
    this.inFlight.length -= letter.text.length
  }

  /** Takes the text of a signal. */
  hear({ id }: Peer, text: string): void {
    if (text === "in time") this.behind.delete(id)
    else if (text === "behind" || text === "far behind") this.behind.add(id)
    else return
    if (text === "far behind") this.farBehind.add(id)
    else this.farBehind.delete(id)
  }

  enter({ joined, left }: View): void {
    for (const peer of left) this.hear(peer, "in time")
    if (this.lag === "in time") return
    for (const { id } of joined) this.send(id, signal(this.lag))
  }

  /** Call it after each notice. Returns the error that ends the membership, if there is one. */
  update(): TooSlow | undefined {
    const { events, group, held, questions } = this
    if (questions.isTooSlow) return new TooSlow({ group, problem: "it did not answer its questions in time" })
    if (events.isTooSlow) {
      const problem = `its events were not read in time. Keep reading them, or use "enlist" if you need none`
      return new TooSlow({ group, problem })
    }
    this.announce()
    for (const post of held) {
      if (!this.admits(post.letter)) break
      this.release(post)
    }
    if (held.size > 0 || events.exceeds(0) || questions.exceeds(0)) this.needsTicks.openUnsafe()
    return undefined
  }

  private tick(): TooSlow | undefined {
    const { events, held: [first], questions } = this
    this.needsTicks.closeUnsafe()
    events.tick()
    questions.tick()
    if (first !== undefined) {
      this.sendsWhileReading ||= events.isIdle || questions.isIdle
      if (++this.ticks % ticksPerException === 0 && this.hasRoom) this.release(first)
    }
    return this.update()
  }

  private announce(): void {
    const { events, questions } = this
    const isFar = events.exceeds(1 / 2) || questions.exceeds(1 / 2)
    const lag = isFar ? "far behind" : events.isBehind || questions.isBehind ? "behind" : "in time"
    if (lag === this.lag) return
    this.lag = lag
    this.send(null, signal(lag))
  }

  private get hasRoom(): boolean {
    const { length, size } = this.inFlight
    return size < Limits.maxInFlight && length < Limits.maxInFlightLength && this.farBehind.size === 0
  }

  private admits(letter: Letter): boolean {
    if (!isCounted(letter)) return true
    return this.hasRoom && (this.behind.size === 0 || (this.sendsWhileReading && this.lag === "behind"))
  }

  private release(post: Post): void {
    const { letter, to } = post
    this.held.delete(post)
    if (isCounted(letter)) {
      this.inFlight.size++
      this.inFlight.length += letter.text.length
    }
    this.send(to, letter)
  }
}
