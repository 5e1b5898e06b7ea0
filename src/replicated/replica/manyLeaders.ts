/**
 * A replica on a log in which every member proposes. It acts as the leader of its own clients, and shares the service's
 * time with all others. No write set could name its predecessor there, so the log holds commands.
 *
 * @module
 */
import { type Clock, Effect, Option, type Scope, Stream, SubscriptionRef } from "effect"
import { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { Slot } from "../../model/Slot.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { harmlessMs, maxStepMs } from "../machine/commands/concurrent.ts"
import { uncountedIn } from "../machine/commands/Digest.ts"
import type * as Service from "../machine/Service.ts"
import type { StateMachine } from "../machine/StateMachine.ts"
import { gain, ServiceClock } from "./clocks.ts"

/** Why these services cannot run on such a log; `undefined` if they can. */
export const problemWithServices = (services: ReadonlyArray<Service.Any>): string | undefined => {
  for (const { name, state } of services) {
    const part = uncountedIn(state)
    if (part === undefined) continue
    return `service "${name}" has a type in its state that nodes cannot compare (${
      part.annotations?.["expected"] ?? "a class"
    }), ` +
      "and here every node runs the handlers: store it as text, such as base64, or as a Schema.Class (docs/many-leaders.md)"
  }
  const migrated = services.find(({ migrations }) => migrations?.[0] !== undefined)
  return migrated &&
    `service "${migrated.name}" has a migration, which needs a single leader, and here every node proposes: let the ` +
      "Schema decode the old form too (docs/many-leaders.md)"
}

/** Sleeps by the node's timers. */
export const sleep = ({ after }: Timers, ms: number): Effect.Effect<void> =>
  Effect.callback((resume) => Effect.sync(after(ms, () => resume(Effect.void))))

/** How often a replica confirms that it is up to date, and how long that may take. */
const [confirmEveryMs, confirmWithinMs] = [500, 2000]

/**
 * Wraps a log so that it names this node as its leader while a quorum confirms that it is up to date. Otherwise it
 * names none, so that clients leave a node that is cut off. It also names none until `mayServe` has ended.
 */
export const ledBy: (
  self: NodeId,
  log: ReplicatedLogService,
  mayServe?: Effect.Effect<void>,
) => Effect.Effect<ReplicatedLogService, never, Scope.Scope> = Effect.fnUntraced(
  function* (self, log, mayServe = Effect.void) {
    const timers = yield* Timers
    const known = yield* SubscriptionRef.make(Option.none<NodeId>())
    const leader = SubscriptionRef.get(known)
    // A compacted slot has been reached too. The log's other readers report a failed node.
    const reach = (end: Slot) =>
      end === 0 ? Effect.void : Effect.ignore(Stream.runHead(log.decidedSlots(Slot.make(end - 1))))
    const confirm = Effect.gen(function* () {
      const isCurrent = yield* Effect.raceFirst(
        Effect.isSuccess(Effect.andThen(Effect.flatMap(log.readIndex, reach), mayServe)),
        Effect.as(sleep(timers, confirmWithinMs), false),
      )
      if (isCurrent === Option.isSome(yield* leader)) return
      yield* SubscriptionRef.set(known, isCurrent ? Option.some(self) : Option.none())
      yield* Effect.logInfo(isCurrent ? "proposes for its clients" : "no quorum confirms that this node is up to date")
    })
    yield* Effect.forkScoped(Effect.forever(Effect.all([confirm, sleep(timers, confirmEveryMs)], { concurrency: 2 })))
    return {
      ...log,
      leader,
      leaderChanges: SubscriptionRef.changes(known),
      status: Effect.zipWith(log.status, leader, (status, leader) => ({ ...status, leader })),
    }
  },
)

/** How the batches with one time limit the clock. It may reach `freeMs` at once, and go further only along a line. */
interface Limit {
  readonly timeMs: number
  readonly freeMs: number
  /** The line is this far above `SharedClock.fastMs`. */
  readonly offsetMs: number
}

/**
 * The service's time at one of many leaders. If each took over the time of every batch, as a follower does, the time
 * would stand still while batches travel, which is always. So this clock follows the fastest one, under a limit from
 * each applied batch: once it is more than a harmless step beyond that batch, as much real time has passed since, but
 * for a twentieth. `machine/commands/concurrent.ts` covers the batches that this replica has not applied yet.
 */
export class SharedClock extends ServiceClock {
  /** The limits of the last `maxStepMs`, oldest first. */
  private readonly recent: Array<Limit> = []
  /** One line stands for all earlier limits. */
  private earlierOffsetMs = Infinity
  private batches = 0
  private readonly machine: Pick<StateMachine, "batches" | "serviceDue">

  constructor(clock: Clock.Clock, machine: SharedClock["machine"]) {
    super(clock)
    this.machine = machine
  }

  override read(): ReturnType<ServiceClock["read"]> {
    const [{ dateMs, nowMs }, { fastMs }] = [super.read(), this]
    const mostMs = this.recent.reduce(
      (most, { freeMs, offsetMs }) => Math.min(most, Math.max(freeMs, fastMs + offsetMs)),
      fastMs + this.earlierOffsetMs,
    )
    return { nowMs: Math.min(nowMs, Math.floor(mostMs)), dateMs }
  }

  override observe(timeMs: number): void {
    const { machine: { batches, serviceDue }, recent } = this
    const [offsetMs, isNext] = [timeMs - this.fastMs, batches === this.batches + 1]
    this.batches = batches
    if (batches === 0) return
    super.observe(timeMs, "itself")
    for (let oldest; (oldest = recent[0]) !== undefined && oldest.timeMs + maxStepMs < timeMs; recent.shift()) {
      this.earlierOffsetMs = Math.min(this.earlierOffsetMs, oldest.offsetMs)
    }
    // The proposer of this time has kept to the earlier limits, and may have applied their batches long before.
    this.earlierOffsetMs = Math.max(this.earlierOffsetMs, offsetMs)
    // A snapshot hides its batches. The last ones may be a whole step back, and yet brand new.
    if (isNext) this.add({ timeMs, freeMs: harmlessMs(timeMs, serviceDue), offsetMs })
    else this.add({ timeMs, freeMs: timeMs, offsetMs: offsetMs - maxStepMs })
  }

  /** The monotonic clock, at the highest speed that the service's time may have. */
  private get fastMs(): number {
    return Math.floor(this.runMs * (1 + gain))
  }

  private add(limit: Limit): void {
    const { freeMs, offsetMs, timeMs } = this.recent.at(-1)?.timeMs === limit.timeMs && this.recent.pop() || limit
    this.recent.push({ timeMs, freeMs: Math.min(freeMs, limit.freeMs), offsetMs: Math.min(offsetMs, limit.offsetMs) })
  }
}
