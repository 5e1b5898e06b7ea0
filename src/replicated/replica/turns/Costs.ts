/**
 * Predicts how long a run will take, from the latest runs of the same procedure.
 *
 * The best guide is the same actor. For an actor that is new here, it is the other messages of the same sender, and then the
 * latest other new actor. So one slow actor says nothing about those that have run before, and a burst is known after its
 * first run.
 *
 * @module
 */
import type { Runnable } from "../../machine/Runnable.ts"
import { Recent } from "../Recent.ts"

/** A run that takes this long is slow. */
export const slowMs = 25

/** After a slow run, an actor needs up to ten quick ones to count as quick again. */
const fading = { from: 16 * slowMs, by: 3 / 4 }

/** How many slow actors and senders are remembered per procedure, and at least how many quick actors. */
const maxRemembered = 1024

type Named = Pick<Runnable, "procedure" | "actor" | "sender">

interface Slow {
  readonly ms: number
  /** Whether any of its runs has ended by itself. */
  readonly hasEnded: boolean
  /** The time after which its latest run was stopped, or 0. */
  readonly stoppedMs: number
}

/** The costs of one procedure. */
class OfProcedure {
  /** They are kept apart, so that a crowd of quick actors cannot push them out. */
  readonly slowActors = new Recent<Slow>(maxRemembered)
  readonly slowSenders = new Recent<number>(maxRemembered)
  newcomerMs = 0
  /** Two generations, since every call changes them, and evicting one at a time is slow. */
  private quick = new Map<string, number>()
  private earlier = new Map<string, number>()

  ofActor(actor: string): number | undefined {
    const slow = this.slowActors.isEmpty ? undefined : this.slowActors.get(actor)
    return slow?.ms ?? this.quick.get(actor) ?? this.earlier.get(actor)
  }

  ofSender(sender: string | undefined): number | undefined {
    return sender === undefined || this.slowSenders.isEmpty ? undefined : this.slowSenders.get(sender)
  }

  hasEnded(actor: string): boolean {
    return this.slowActors.get(actor)?.hasEnded ?? this.ofActor(actor) !== undefined
  }

  noteNewcomer(sender: string | undefined, ms: number): void {
    const isOfBurst = this.ofSender(sender) !== undefined
    if (!isOfBurst) this.newcomerMs = ms
    if (sender === undefined) return
    if (ms >= slowMs) this.slowSenders.set(sender, ms)
    else if (isOfBurst) this.slowSenders.delete(sender)
  }

  noteQuick(actor: string, ms: number): void {
    if (!this.slowActors.isEmpty) this.slowActors.delete(actor)
    if (this.quick.set(actor, ms).size < maxRemembered) return
    this.earlier = this.quick
    this.quick = new Map()
  }
}

export class Costs {
  private readonly procedures = new Map<string, OfProcedure>()

  /** The time that a run is expected to take; 0 if its procedure has never run. */
  of({ actor, procedure, sender }: Named): number {
    const known = this.procedures.get(procedure)
    return known === undefined ? 0 : known.ofActor(actor) ?? known.ofSender(sender) ?? known.newcomerMs
  }

  /** Whether a recent run of this procedure for this actor has ended by itself. */
  hasEnded({ actor, procedure }: Named): boolean {
    return this.procedures.get(procedure)?.hasEnded(actor) === true
  }

  /** The time after which the latest run for this actor was stopped; 0 if it was not. */
  wasStoppedAfter({ actor, procedure }: Named): number {
    return this.procedures.get(procedure)?.slowActors.get(actor)?.stoppedMs ?? 0
  }

  /** Notes a run that has ended after this time, or was stopped then. */
  note({ actor, procedure, sender }: Named, ms: number, hasEnded: boolean): void {
    let known = this.procedures.get(procedure)
    if (known === undefined) this.procedures.set(procedure, known = new OfProcedure())
    const lastMs = known.ofActor(actor)
    if (lastMs === undefined) known.noteNewcomer(sender, ms)
    const expectedMs = Math.max(ms, Math.min(lastMs ?? 0, fading.from) * fading.by)
    if (expectedMs < slowMs) known.noteQuick(actor, expectedMs)
    else {known.slowActors.set(actor, {
        ms: expectedMs,
        hasEnded: hasEnded || known.hasEnded(actor),
        stoppedMs: hasEnded ? 0 : ms,
      })}
  }
}
