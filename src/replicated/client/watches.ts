/**
 * Watches. Each delivers every change of a service once, whichever nodes send it.
 *
 * @module
 */
import { Array as Arr, Effect, Stream } from "effect"
import { knobs } from "../../internal/knobs.ts"
import type { Caller } from "../wire/calls.ts"
import { Changed, type Request, Unwatch, Watch, type Watching } from "../wire/messages.ts"
import type { Topics } from "../wire/watches.ts"
import { ChangesCompacted, refused, Rejected, type WatchError } from "./errors.ts"
import { type Answer, PendingRequest, rejectionOf } from "./PendingRequest.ts"
import type { Route } from "./Route.ts"
import { type LongWaits, type OpenStream, streamOf } from "./streams.ts"

/** Options of a watch. */
export interface WatchOptions extends Caller {
  /**
   * The epoch of the last change before the first one, if known. It lets a node notice that its cluster does not have
   * that change.
   */
  readonly epoch?: number | undefined
  /** The topics to watch. A node of an older version still sends all changes. Default: all changes. */
  readonly topics?: Topics | undefined
  /** Whether to deliver empty changes too, which show how far the watch has come. Default: no. */
  readonly progress?: boolean | undefined
  /** Whether to watch at the node that answers this client's calls. Default: no. */
  readonly atLeader?: boolean | undefined
}

interface Watched extends WatchOptions {
  readonly service: string
  /** The index of the first changes; `null` for only new ones. */
  readonly from: number | null
}

/** A watch that is under way. */
class PendingWatch extends PendingRequest {
  private readonly watched: Watched
  private readonly route: Route
  private readonly waits: LongWaits
  /** The next index that the reader needs; `null` until a replica has named one. */
  private next: number | null
  private epoch: number | undefined
  private hasBegun = false
  private unread: Array<Changed> = []
  private failure: Effect.Effect<never, WatchError> | undefined
  private wake: () => void = () => {}

  constructor(watched: Watched, route: Route, waits: LongWaits) {
    super()
    this.watched = watched
    this.next = watched.from
    this.epoch = watched.epoch
    this.route = route
    this.waits = waits
  }

  /** Asks for the changes from its position on. */
  begin(): void {
    this.lapse()
    this.route.ask(this)
  }

  override lapse(): void {
    if (this.isOver) return
    this.waits.begin(
      this,
      () => ({ name: `a watch of ${this.watched.service}`, problem: this.route.hindranceOf(this).problem }),
    )
  }

  override end(): void {
    this.waits.end(this)
    super.end()
  }

  request(id: number): Request {
    const { guest, headers, isLocal, service, span, topics } = this.watched
    return Watch({ id, service, from: this.next, epoch: this.epoch, topics, guest, headers, isLocal, span })
  }

  override cancellation(id: number): Request {
    return Unwatch({ id })
  }

  answer(answer: Answer): void {
    const { service } = this.watched
    this.waits.end(this)
    this.refusedBy = undefined
    switch (answer._tag) {
      case "Watching":
        return this.reach(answer)
      case "Changed":
        return this.take(answer)
      case "ChangesCompacted": {
        const { epoch, first, isVoid, next } = answer
        const isTold = this.watched.progress === true && next !== undefined
        return this.fail(
          new ChangesCompacted({
            service,
            first,
            ...isVoid === true ? { isVoid } : {},
            ...isTold ? { end: { index: next - 1, epoch } } : {},
          }),
        )
      }
      case "Answered": {
        const { exit } = answer
        const problem = exit._tag === "Died" ? exit.defect : "its middleware denied it"
        const denial = exit._tag === "Failure" && { denial: exit.error }
        const code = denial ? "Forbidden" : "BadRequest"
        return this.fail(new Rejected({ service, procedure: "watch", problem, code, ...denial }))
      }
      case "TokenRefused":
        return this.fail(answer)
      case "Unavailable":
        return this.fail(refused(answer))
      default: {
        return this.fail(new Rejected({ service, procedure: "watch", ...rejectionOf(answer, "a watch") }))
      }
    }
  }

  /** Waits for changes that the reader has not seen, and returns them. */
  readonly read: Effect.Effect<Arr.NonEmptyReadonlyArray<Changed>, WatchError> = Effect.suspend(() => {
    const { unread } = this
    if (!Arr.isArrayNonEmpty(unread)) return this.failure ?? Effect.andThen(this.told, this.read)
    this.unread = []
    if (unread.length >= knobs.maxUnreadChanges && this.failure === undefined) this.begin()
    return Effect.succeed(unread)
  })

  private readonly told = Effect.callback<void>((resume) => {
    this.wake = () => resume(Effect.void)
    // Changes may have come since the reader looked, because its fiber yields at times.
    if (this.unread.length > 0 || this.failure !== undefined) this.wake()
  })

  /** The watch has received all changes below `next`. */
  private reach({ epoch, id, next }: Watching): void {
    const isFurther = this.next === null || next > this.next
    if (isFurther || epoch !== undefined) this.epoch = epoch
    if (isFurther) this.next = next
    const isNews = isFurther || !this.hasBegun
    this.hasBegun = true
    if (isNews && this.watched.progress === true) this.tell(Changed({ id, index: next - 1, epoch, changes: [] }))
  }

  private take(changed: Changed): void {
    if (this.next !== null && changed.index < this.next) return
    this.next = changed.index + 1
    this.epoch = changed.epoch
    this.tell(changed)
  }

  private tell(changed: Changed): void {
    // Only the latest progress matters to the reader.
    if (this.unread.at(-1)?.changes.length === 0) this.unread.pop()
    this.unread.push(changed)
    if (this.unread.length >= knobs.maxUnreadChanges) this.at?.link.forget(this)
    this.wake()
  }

  /** Ends the watch with an error, after the reader has seen all earlier changes. */
  fail(error: WatchError): void {
    this.waits.end(this)
    this.failure = Effect.fail(error)
    this.wake()
  }
}

/** Streams the watched changes. */
export const watch = (
  route: Route,
  watched: Watched,
  open: Set<OpenStream>,
  waits: LongWaits,
): Stream.Stream<Changed, WatchError> => {
  const { from, service } = watched
  if (from !== null && !(Number.isSafeInteger(from) && from >= 0)) {
    // A node would treat such a request as malformed, and close the connection.
    const problem = `changes are numbered from 1 on; watch from a whole number that is not negative, not from ${from}`
    return Stream.fail(new Rejected({ service, procedure: "watch", problem, code: "BadRequest" }))
  }
  return streamOf(open, () => new PendingWatch(watched, route, waits), (pending) => pending.begin())
}
