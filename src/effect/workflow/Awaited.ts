/**
 * The deferreds and children that a run has found unfinished. The branches that need them have stopped, and only the next run
 * can continue them.
 *
 * @module
 */
import { Effect } from "effect"
import { stepName } from "../../services/stores/workflow/Execution.ts"
import type { RunLost } from "../../services/stores/workflow/procedures.ts"
import type { Lease } from "./Lease.ts"

export class Awaited {
  /** The run has taken so many of the lease's events into account. */
  seen: number
  readonly #lease: Lease
  readonly #deferreds = new Set<string>()
  readonly #children = new Set<string>()
  /** The number of events before the run asked for the first child that was suspended. */
  #childSince = Infinity

  constructor(lease: Lease) {
    this.#lease = lease
    this.seen = lease.events
  }

  /** The result of a deferred, or `null` if it has none yet. */
  deferred(name: string): Effect.Effect<string | null, RunLost> {
    const lease = this.#lease
    return Effect.gen({ self: this }, function* () {
      // An event during the read may have made its answer outdated.
      for (let events = -1; !lease.steps.has(name) && events !== lease.events;) {
        events = lease.events
        yield* lease.lookUp(name)
      }
      const json = lease.steps.get(name)
      if (json === undefined) this.#deferreds.add(name)
      return json ?? null
    })
  }

  /** Notes a child that was suspended when the run asked for it, after so many events. */
  child(name: string, events: number): void {
    this.#children.add(name)
    this.#childSince = Math.min(this.#childSince, events)
  }

  /** Finds out what the latest events have completed. */
  readonly review: Effect.Effect<void, RunLost> = Effect.suspend(() => {
    const lease = this.#lease
    const { events, steps } = lease
    if (events === this.seen) return Effect.void
    const open = Array.from(this.#deferreds).filter((name) => !steps.has(name))
    return Effect.map(Effect.forEach(open, (name) => lease.lookUp(name), { concurrency: 16, discard: true }), () => {
      this.seen = Math.max(this.seen, events)
    })
  })

  /** Whether one of these deferreds was found incomplete, and is complete by now. */
  hasCome(deferreds: Iterable<string>): boolean {
    return Array.from(deferreds, stepName.deferred).some((name) =>
      this.#deferreds.has(name) && this.#lease.steps.has(name)
    )
  }

  /** For operators: the first few of the children, and of these deferreds if they are incomplete. */
  names(deferreds: Iterable<string>): ReadonlyArray<string> {
    const open = Array.from(deferreds, stepName.deferred).filter((name) => !this.#lease.steps.has(name))
    return [...open, ...this.#children].slice(0, 10).map((name) => name.slice(0, 200))
  }

  /** Any event may be the end of a child. */
  get mayChildHaveEnded(): boolean {
    return this.#lease.events > this.#childSince
  }
}
