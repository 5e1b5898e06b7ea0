/**
 * One lease, one outbox and one watch, which all members in a process share. The watch hands each change to all of them
 * before it turns to the next. So the process sees all its groups in the order of the log.
 *
 * @module
 */
import { Cause, Clock, Data, Deferred, Effect, Latch, Schedule, type Scope, Semaphore, Stream } from "effect"
import {
  type CallError,
  type Rejected,
  type TokenRefused,
  Unavailable,
  type WatchError,
} from "../../replicated/client/errors.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { LimitExceeded } from "../LimitExceeded.ts"
import { checkTimeToLive, maxLetters, maxMessageLength, maxParcels, maxUnsent } from "./limits.ts"
import {
  type Change,
  type Client,
  type Letter,
  type Notice,
  type Parcel,
  type ProcessExpired,
  ProcessGroups,
} from "./service.ts"

/** Why a process has lost all its memberships at once. Each member reports it as the error named in `as`. */
export class Loss extends Data.TaggedError("Loss")<{
  readonly as: "Expelled" | "TooSlow"
  readonly problem: string
  /** Whether the layer or its client has closed, so that no join can follow. */
  readonly isFinal?: true
  /** Whether the lease has ended, or ends in a moment. Otherwise the process gives it back. */
  readonly isExpired: boolean
}> {}

/** The service has ended the lease. */
const expired = (): Loss =>
  new Loss({ as: "Expelled", problem: "the cluster has not heard from its process in time", isExpired: true })

/** The layer or its client has closed. */
const closed = (problem: string): Loss => new Loss({ as: "Expelled", problem, isExpired: false, isFinal: true })

/** The process cannot go on for another reason. */
const broken = (problem: string): Loss => new Loss({ as: "Expelled", problem, isExpired: false })

// ---------------------------------------------------------------------------------------------------------------------
// The one lease of a process, for all its groups.

/** The part of a lease's time on which the process relies. The rest covers differences between clocks. */
const trustedShare = 0.9
/** The part of a lease's time after which it is renewed, and the part between attempts of a call. */
const renewalShare = 1 / 3
const retryShare = 1 / 30

/** How long a closing scope waits for the cluster to confirm that a member or a process has left. */
const leaveTimeoutMs = 1000

const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos) / 1_000_000)

/** A lease that the service has granted. */
interface Lease {
  readonly id: string
  /** The topic of the process, and the index of the first change that may concern it. */
  readonly address: string
  readonly from: number
  /** The pause before a call is repeated. */
  readonly retries: Schedule.Schedule<unknown>
  /** Renews the lease. Fails before the service may have ended it, by this machine's monotonic clock. */
  readonly keep: Effect.Effect<never, Loss>
  /** Gives the lease back. If that fails, it soon ends by itself. */
  readonly close: Effect.Effect<void>
}

/** Asks for a lease. If the answer is lost, a lease without members is left behind, and expires. */
const openLease: (client: Client, timeToLiveMs: number) => Effect.Effect<Lease, LimitExceeded | CallError> = Effect
  .fnUntraced(function* (client, timeToLiveMs) {
    let sentMs = yield* nowMs
    const { address, from, lease } = yield* client.Open({ timeToLiveMs })
    const retries = Schedule.spaced(timeToLiveMs * retryShare)
    const leftMs = (share: number) => Effect.map(nowMs, (now) => Math.max(0, sentMs + share * timeToLiveMs - now))
    const renew = Effect.tap(nowMs, client.Renew({ lease })).pipe(
      Effect.retry({ while: ({ _tag }) => _tag !== "ProcessExpired", schedule: retries }),
      Effect.mapError(expired),
    )
    const problem = "its process could not renew its lease in time"
    const keep = Effect.gen(function* () {
      // Renewals are moved forward to round times of the wall clock. Those of many processes then share an entry of the log.
      const dueMs = yield* leftMs(renewalShare)
      yield* Effect.sleep(Math.max(0, dueMs - ((yield* Clock.currentTimeMillis) + dueMs) % (timeToLiveMs * retryShare)))
      sentMs = yield* Effect.timeoutOrElse(renew, {
        duration: yield* leftMs(trustedShare),
        orElse: () => Effect.fail(new Loss({ as: "Expelled", problem, isExpired: true })),
      })
    })
    const close = Effect.ignore(
      Effect.timeout(client.Close({ lease }), Math.min(leaveTimeoutMs, timeToLiveMs * renewalShare)),
    )
    return { id: lease, address, from, retries, keep: Effect.forever(keep), close }
  })

// ---------------------------------------------------------------------------------------------------------------------
// The outbox: everything that a process tells the service about its groups. One call is under way at a time, and is
// repeated until it is answered. So each letter is sent once and in order, and those that wait meanwhile share the next
// call.

/** An item takes its place at once, even if its sender must then wait for room. So none overtakes another. */
class ReservingQueue<A extends object> {
  private readonly items = new Set<A>()
  private readonly hasItems = Latch.makeUnsafe()
  private taken = Deferred.makeUnsafe<void>()

  /** The result waits while the queue is too long. Interrupting that wait withdraws the item. */
  add(item: A): Effect.Effect<void> {
    const { items, taken } = this
    const hasRoom = items.add(item).size <= maxUnsent
    this.hasItems.openUnsafe()
    return hasRoom
      ? Effect.void
      : Effect.onInterrupt(Deferred.await(taken), () => Effect.sync(() => items.delete(item)))
  }

  /** Yields before it takes, so that items that are added together stay together. */
  readonly takeAll: Effect.Effect<ReadonlyArray<A>> = this.hasItems.await.pipe(
    Effect.andThen(Effect.yieldNow),
    Effect.map(() => {
      const [items, taken] = [Array.from(this.items), this.taken]
      this.items.clear()
      this.hasItems.closeUnsafe()
      this.taken = Deferred.makeUnsafe()
      Deferred.doneUnsafe(taken, Effect.void)
      return items
    }),
  )

  /** From now on, no sender waits. */
  readonly close: Effect.Effect<unknown> = Effect.sync(() => Deferred.doneUnsafe(this.taken, Effect.void))
}

/** A letter from the member in a seat. */
interface Post extends Omit<Parcel, "letters"> {
  readonly letter: Letter
}

type Joining = Omit<Parameters<Client["Join"]>[0], "lease" | "turn">

/** The service will not take this call, however often it is repeated. */
type Refusal = LimitExceeded | Rejected | TokenRefused

type Turn = { readonly lease: string; readonly turn: number }
type Call = (turn: Turn) => Effect.Effect<void, ProcessExpired | LimitExceeded | CallError>

/** A join or a leave, and its caller. */
interface MembershipCall {
  readonly call: Call
  readonly onDone: Effect.Effect<unknown>
  readonly onRefused: (refusal: Refusal) => Effect.Effect<unknown, Loss>
}

/** The letters for one call. */
class Batch {
  readonly parcels: Array<Parcel & { readonly letters: Array<Letter> }> = []
  private letters = 0
  private length = 0

  /** Returns false if the batch has no room for it. */
  add({ letter, seat, to }: Post): boolean {
    const last = this.parcels.at(-1)
    const isAlike = last?.seat === seat && last.to === to
    const isFull = this.letters === maxLetters || (!isAlike && this.parcels.length === maxParcels)
    if (isFull || this.length + letter.text.length > maxMessageLength) return false
    if (isAlike) last.letters.push(letter)
    else this.parcels.push({ seat, to, letters: [letter] })
    this.letters++
    this.length += letter.text.length
    return true
  }
}

const batched = (items: ReadonlyArray<Post | MembershipCall>): ReadonlyArray<Batch | MembershipCall> => {
  const calls: Array<Batch | MembershipCall> = []
  for (const item of items) {
    const last = calls.at(-1)
    if ("call" in item) calls.push(item)
    else if (!(last instanceof Batch && last.add(item))) {
      const batch = new Batch()
      if (!batch.add(item)) throw new Error(`a letter of ${item.letter.text.length} characters fits into no call`)
      calls.push(batch)
    }
  }
  return calls
}

/** The calls of a process. Their callers must stop waiting when `run` ends. */
interface Outbox {
  /** Puts the letter in line at once. The result waits while the queue is too long. */
  readonly post: (post: Post) => Effect.Effect<void>
  readonly join: (joining: Joining) => Effect.Effect<void, Refusal>
  /** The member leaves even if the caller stops waiting. */
  readonly leave: (seat: number) => Effect.Effect<void>
  readonly run: Effect.Effect<never, Loss>
}

const giveUp = ({ message }: Refusal) => Effect.fail(broken(`a call was refused (${message})`))

const makeOutbox = (client: Client, { id, retries }: Lease): Outbox => {
  const queue = new ReservingQueue<Post | MembershipCall>()
  let turns = 0
  const untilAnswered = (call: Call): Effect.Effect<void, Loss | Refusal> =>
    call({ lease: id, turn: ++turns }).pipe(
      Effect.retry({
        while: ({ _tag }) => _tag === "Unavailable" || _tag === "OutcomeUnknown" || _tag === "SessionExpired",
        schedule: retries,
      }),
      Effect.catchTag(["Unavailable", "OutcomeUnknown", "SessionExpired"], Effect.die),
      Effect.catchTag("ProcessExpired", () => Effect.fail(expired())),
    )
  const refusals = ["LimitExceeded", "Rejected", "TokenRefused"] as const
  const perform = (next: Batch | MembershipCall): Effect.Effect<unknown, Loss> =>
    next instanceof Batch
      ? Effect.catchTag(untilAnswered((turn) => client.Send({ ...turn, parcels: next.parcels })), refusals, giveUp)
      : untilAnswered(next.call).pipe(Effect.andThen(next.onDone), Effect.catchTag(refusals, next.onRefused))
  return {
    post: (post) => queue.add(post),
    join: Effect.fnUntraced(function* (joining) {
      const done = yield* Deferred.make<void, Refusal>()
      yield* queue.add({
        call: (turn) => client.Join({ ...turn, ...joining }),
        onDone: Deferred.succeed(done, undefined),
        onRefused: (refusal) => Deferred.fail(done, refusal),
      })
      yield* Deferred.await(done)
    }),
    leave: (seat) => {
      const done = Deferred.makeUnsafe<void>()
      const onDone = Deferred.succeed(done, undefined)
      // After a refusal, the others would wait for this member as long as the lease is renewed.
      queue.add({ call: (turn) => client.Leave({ ...turn, seat }), onDone, onRefused: giveUp })
      return Deferred.await(done)
    },
    run: queue.takeAll.pipe(
      Effect.flatMap((items) => Effect.forEach(batched(items), perform, { discard: true })),
      Effect.forever,
      Effect.ensuring(queue.close),
    ),
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The connection, and its watch.

/**
 * Runs an effect until it fails or the scope closes, and then `end`. In a scope that is closed already, `Effect.forkScoped`
 * starts nothing, so it would skip the effect's finalizers too.
 */
export const forkUntil = Effect.fnUntraced(function* <E, R>(
  effect: Effect.Effect<never, E, R>,
  end: (cause: Cause.Cause<E>) => Effect.Effect<void>,
): Effect.fn.Return<void, never, R | Scope.Scope> {
  let isStarted = false
  const life = Effect.suspend(() => {
    isStarted = true
    return Effect.onError(effect, end)
  })
  yield* Effect.forkScoped(life, { startImmediately: true })
  if (!isStarted) yield* end(Cause.interrupt())
})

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
  readonly join: (joining: Omit<Joining, "seat" | "group">) => Effect.Effect<void, Refusal>
  /** Puts the letter in line at once. The result waits while the queue is too long. */
  readonly post: (to: number | null, letter: Post["letter"]) => Effect.Effect<void>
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
  /** The members that the service has welcomed. */
  private readonly byGroup = new Map<string, Set<Recipient>>()
  private seats = 0

  add(recipient: Recipient): number {
    this.bySeat.set(++this.seats, recipient)
    return this.seats
  }

  remove(seat: number, recipient: Recipient): void {
    this.bySeat.delete(seat)
    const members = this.byGroup.get(recipient.group)
    if (members?.delete(recipient) === true && members.size === 0) this.byGroup.delete(recipient.group)
  }

  deliver(notice: Notice, place: number): void {
    const members = this.byGroup.get(notice.group)
    if (notice._tag !== "Welcomed") return members?.forEach((recipient) => recipient.receive(notice, place))
    const newcomer = this.bySeat.get(notice.seat)
    if (newcomer === undefined) return
    this.byGroup.set(notice.group, (members ?? new Set<Recipient>()).add(newcomer))
    newcomer.receive(notice, place)
  }
}

/** Uses a lease until it is lost, or the scope closes. */
const make: (client: Client, lease: Lease, order: Order) => Effect.Effect<
  Connection,
  never,
  ReplicatedClient | Scope.Scope
> = Effect.fnUntraced(function* (client, lease, order) {
  const outbox = makeOutbox(client, lease)
  const recipients = new Recipients()
  const lost = yield* Deferred.make<never, Loss>()

  let letters = 0
  const dispatch = (change: Change): Effect.Effect<void, Loss> => {
    if (change._tag === "Expired") return Effect.fail(expired())
    recipients.deliver(change, ++order.place)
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
          Effect.sleep(leaveTimeoutMs),
        ])
      }),
    }
  }
  return { seat, lost: Deferred.await(lost), isLost: () => Deferred.isDoneUnsafe(lost) }
})

/** The connection of a process. The first join opens it, and the next one after its loss opens another. */
export interface Connector {
  readonly connect: Effect.Effect<Connection, LimitExceeded | CallError>
  readonly order: Order
}

export const makeConnector: (timeToLiveMs: number) => Effect.Effect<Connector, never, ReplicatedClient | Scope.Scope> =
  Effect
    .fnUntraced(function* (timeToLiveMs) {
      const context = yield* Effect.context<ReplicatedClient | Scope.Scope>()
      const scope = yield* Effect.scope
      const client = yield* ProcessGroups.client
      const opening = yield* Semaphore.make(1)
      const order = { place: 0 }
      let current: Connection | undefined
      const open = Effect.uninterruptibleMask((restore) =>
        restore(Effect.andThen(checkTimeToLive(timeToLiveMs), openLease(client, timeToLiveMs))).pipe(
          Effect.flatMap((lease) => make(client, lease, order)),
          Effect.map((connection) => current = connection),
          Effect.setContext(context),
        )
      )
      const connect = Effect.suspend(() => {
        if (scope.state._tag === "Closed") {
          return Effect.fail(new Unavailable({ problem: "ProcessGroup.layer is closed", isRefused: true }))
        }
        return current?.isLost() === false ? Effect.succeed(current) : open
      })
      return { connect: opening.withPermit(connect), order }
    })
