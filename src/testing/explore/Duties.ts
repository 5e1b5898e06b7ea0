/**
 * Duties: the steps that a model's fairness does not allow to be put off for ever.
 *
 * @module
 */
import { Formatter } from "effect"
import * as Address from "../../model/Address.ts"
import { normalise, text } from "./Canonical.ts"
import type { Event, Handled } from "./Event.ts"
import { environment, type Fair, type Fairness, type Strength } from "./Model.ts"

/** Stands for no duty. */
export const noDuty = -1

const named = (fair: Fair | undefined, name: string): Strength | undefined =>
  typeof fair !== "object" ? fair : Object.hasOwn(fair, name) ? fair[name] : undefined

const strengthOf = (fairness: Fairness, { from, stimulus }: Handled): Strength | undefined => {
  if (stimulus._tag === "Action") return named(fairness.actions, stimulus.name)
  if (stimulus._tag === "Timer") return named(fairness.timers, stimulus.name)
  if (stimulus._tag !== "Message") return undefined
  return from.node === environment
    ? named(fairness.clients, from.role)
    : named(fairness.messages, stimulus.message._tag)
}

/** Numbers the duties of a model: one for each fair stimulus of each role on each node. */
export class Duties {
  /** By duty. */
  readonly strengths: Array<Strength> = []
  private readonly fairness: Fairness | undefined
  private readonly events: ReadonlyArray<Event>
  private readonly ids = new Map<string, number>()
  private readonly byEvent: Array<number | undefined>

  constructor(fairness: Fairness | undefined, events: ReadonlyArray<Event>) {
    this.fairness = fairness
    this.events = events
    this.byEvent = new Array(events.length)
  }

  /** The duties that a transition fulfils. Only a batch has several. */
  of(events: ReadonlyArray<number>, isOptional: boolean): ReadonlyArray<number> {
    const { fairness } = this
    if (fairness === undefined || isOptional) return []
    return events.map((id) => this.byEvent[id] ??= this.dutyOf(fairness, id)).filter((duty) => duty !== noDuty)
  }

  private dutyOf(fairness: Fairness, id: number): number {
    const event = this.events[id]
    if (event?._tag !== "Handled") return noDuty
    const strength = strengthOf(fairness, event)
    if (strength === undefined) return noDuty
    const { from, self, stimulus } = event
    const key = text([Address.format(self), Address.format(from), normalise(stimulus)], Formatter.format)
    const duty = this.ids.get(key) ?? this.strengths.push(strength) - 1
    this.ids.set(key, duty)
    return duty
  }
}
