/**
 * The simulated hardware that a node runs on: its own clocks and disk, and a processor that can be paused.
 *
 * @module
 */
import { Clock, Context, type Duration, Effect, Random, Scheduler } from "effect"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { Timers } from "../../internal/time/Timers.ts"
import { Disk } from "./Disk.ts"
import { Gate } from "./Gate.ts"
import { ActiveSet } from "./ActiveSet.ts"
import { HardwareClock } from "./HardwareClock.ts"
import * as VirtualClock from "./VirtualClock.ts"

/** The hardware of one node. It outlives the node's crashes. */
export interface Hardware {
  readonly clock: HardwareClock
  readonly disk: Disk
  /** New hardware of the same make, with an empty disk and no faults. */
  readonly another: () => Hardware
  /** Pauses the node. Returns a function that ends this pause; the node then continues where it stopped. */
  readonly pause: () => () => void
  /** Ends all pauses. */
  readonly resume: () => void
  /** Opens a gate for a node that starts now. The previous life must have ended. */
  readonly openLife: () => Gate
  /** Ends a life: its remaining fibers can finish, even while the hardware is paused. */
  readonly endLife: (gate: Gate) => void
  /** The scheduler, clock and timers for a life behind this gate. */
  readonly surroundings: (gate: Gate) => Context.Context<never>
  /** A clock that shows true time, for the disk operations of a life. */
  readonly diskClock: (gate: Gate) => Clock.Clock
}

/** What hardware takes from its world. */
interface Parts {
  readonly world: Clock.Clock
  readonly timers: Timers
  readonly scheduler: Scheduler.Scheduler
  readonly random: Random.Random
  readonly syncTime: Duration.Input
}

const assemble = (parts: Parts): Hardware => {
  const { random, scheduler, syncTime, timers, world } = parts
  const trueMs = () => monotonicMs(world)
  const clock = new HardwareClock(trueMs, timers)
  let life: Gate | undefined
  const pauses = new ActiveSet<true>((all) => all.length > 0 ? life?.shut() : life?.open())

  return {
    clock,
    disk: new Disk(syncTime, random),
    another: () => assemble(parts),
    pause: () => pauses.begin(true),
    resume: () => pauses.endAll(),
    openLife: () => {
      life = new Gate(scheduler)
      if (pauses.isAny) life.shut()
      return life
    },
    endLife: (gate) => {
      if (life === gate) life = undefined
      gate.open()
    },
    surroundings: (gate) => {
      const own = VirtualClock.make({
        monotonicMs: () => clock.monotonicMs,
        wallMs: () => clock.wallMs,
        readyAfter: (delayMs, task) => clock.after(delayMs, () => gate.scheduleTask(task, 0)),
      })
      return Context.make(Scheduler.Scheduler, gate).pipe(
        Context.add(Clock.Clock, own),
        Context.add(Timers, { after: (delayMs, callback) => clock.after(delayMs, () => gate.ring(callback)) }),
      )
    },
    diskClock: (gate) =>
      VirtualClock.make({
        monotonicMs: trueMs,
        wallMs: trueMs,
        readyAfter: (delayMs, task) => timers.after(delayMs, () => gate.scheduleTask(task, 0)),
      }),
  }
}

/** Makes hardware in the current simulated world. */
export const make: (syncTime: Duration.Input) => Effect.Effect<Hardware> = Effect.fnUntraced(function* (syncTime) {
  const [world, timers, scheduler] = [yield* Clock.Clock, yield* Timers, yield* Scheduler.Scheduler]
  return assemble({ world, timers, scheduler, random: yield* Random.Random, syncTime })
})
