/**
 * One lease, one outbox and one watch, which all members in a process share. The watch hands each change to all of them
 * before it turns to the next. So the process sees all its groups in the order of the log.
 *
 * @module
 */
import { Cause, Deferred, Effect, type Scope, Stream } from "effect"
import type { WatchError } from "../../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { Change, Notice } from "../service/messages.ts"
import { type Client, ProcessGroups } from "../service/ProcessGroups.ts"
import { forkUntil } from "./forkUntil.ts"
import { farewellMs, type Lease } from "./Lease.ts"
import { broken, closed, expired, Loss } from "./Loss.ts"
import * as Outbox from "./Outbox.ts"

/** A member, as its connection sees it. */
export interface Recipient {
  readonly group: string
  /** Must not wait, or one member could hold up the others. */
  readonly receive: (notice: Notice, place: number) => void
}

/** Numbers the changes that a process receives, over all its connections. */
export interface Order {
  place: number
}

/** The place of a member in its process. */
export interface Seat {
  readonly join: (joining: Omit<Outbox.Joining, "seat" | "group">) => Effect.Effect<void, Outbox.Refusal>
  /** Puts the letter in line at once. The result waits while the line is too long. */
  readonly post: (to: number | null, letter: Outbox.Post["letter"]) => Effect.Effect<void>
  /** Also ends a join whose outcome is unknown. In an outage it returns early, and the member leaves later. */
  readonly leave: Effect.Effect<void>
}

export interface Connection {
  readonly seat: (recipient: Recipient) => Seat
  /** Fails when all its members are out of their groups. */
  readonly lost: Effect.Effect<never, Loss>
  readonly isLost: () => boolean
}

/** After so many letters, the watch lets the members run. Otherwise a burst would make a fast member look slow. */
const lettersPerTurn = 64

const lossOf = (error: WatchError): Loss => {
  if (error._tag === "Unavailable" && error.isClosed === true) return closed("its client is closed")
  return error._tag === "ChangesCompacted" && error.isVoid !== true
    ? new Loss({ as: "TooSlow", problem: "the nodes no longer keep what its process missed", isExpired: false })
    : broken(`its process cannot watch the cluster (${error.message})`)
}

/** The members of a process, by seat and by group. */
class Recipients {
  private readonly bySeat = new Map<number, Recipient>()
  /** Those that the service has welcomed. */
  private readonly byGroup = new Map<string, Set<Recipient>>()
  private seats = 0

  add(recipient: Recipient): number {
    this.bySeat.set(++this.seats, recipient)
    return this.seats
  }

  remove(seat: number, recipient: Recipient): void {
    this.bySeat.delete(seat)
    const fellows = this.byGroup.get(recipient.group)
    if (fellows?.delete(recipient) === true && fellows.size === 0) this.byGroup.delete(recipient.group)
  }

  hand(notice: Notice, place: number): void {
    const fellows = this.byGroup.get(notice.group)
    if (notice._tag !== "Welcomed") return fellows?.forEach((recipient) => recipient.receive(notice, place))
    const newcomer = this.bySeat.get(notice.seat)
    if (newcomer === undefined) return
    this.byGroup.set(notice.group, (fellows ?? new Set<Recipient>()).add(newcomer))
    newcomer.receive(notice, place)
  }
}

/** Uses a lease until it is lost, or the scope closes. */
export const make: (client: Client, lease: Lease, order: Order) => Effect.Effect<
  Connection,
  never,
  ReplicatedClient | Scope.Scope
> = Effect.fnUntraced(function* (client, lease, order) {
  const outbox = Outbox.make(client, lease)
  const recipients = new Recipients()
  const lost = yield* Deferred.make<never, Loss>()

  let letters = 0
  const dispatch = (change: Change): Effect.Effect<void, Loss> => {
    if (change._tag === "Expired") return Effect.fail(expired())
    recipients.hand(change, ++order.place)
    letters += change._tag === "Sent" ? change.letters.length : 1
    if (letters < lettersPerTurn) return Effect.void
    letters = 0
    return Effect.yieldNow
  }
  // The renewals go to the leader too. So a process that can keep its lease also receives its changes.
  const watch = ProcessGroups.watch({ from: lease.from, topics: lease.address, atLeader: true }).pipe(
    Stream.mapError(lossOf),
    Stream.runForEach(({ changes }) => Effect.forEach(changes, dispatch, { discard: true })),
    Effect.andThen(Effect.die(new Error("the watch of the process groups has ended without an error"))),
  )
  const end = Effect.fnUntraced(function* (cause: Cause.Cause<Loss>) {
    const isClosed = Cause.hasInterruptsOnly(cause)
    yield* Deferred.failCause(lost, isClosed ? Cause.fail(closed("the layer of its process is closed")) : cause)
    if (!cause.reasons.some((reason) => Cause.isFailReason(reason) && reason.error.isExpired)) yield* lease.close
  })
  yield* forkUntil(Effect.raceAllFirst([lease.keep, outbox.run, watch]), end)

  const seat = (recipient: Recipient): Seat => {
    const seat = recipients.add(recipient)
    return {
      join: (joining) => outbox.join({ ...joining, seat, group: recipient.group }),
      post: (to, letter) => outbox.post({ seat, to, letter }),
      leave: Effect.suspend(() => {
        recipients.remove(seat, recipient)
        return Effect.raceAllFirst([
          Effect.ignoreCause(Deferred.await(lost)),
          outbox.leave(seat),
          Effect.sleep(farewellMs),
        ])
      }),
    }
  }
  return { seat, lost: Deferred.await(lost), isLost: () => Deferred.isDoneUnsafe(lost) }
})
