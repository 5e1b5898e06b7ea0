/**
 * The events of a model, and the values of its history variable.
 *
 * @module
 */
import { normalise, text } from "./Canonical.ts"
import type { Event } from "./Event.ts"
import { InvalidModel } from "./InvalidModel.ts"
import type { History } from "./Model.ts"
import { Pairs } from "./Pairs.ts"
import { bytesOf } from "./Parts.ts"

/** Stores events under ids. */
export interface Chronicle {
  readonly events: ReadonlyArray<Event>
  /** Stores an event and returns its id. */
  event(event: Event): number
}

/** Interned values of the history variable. */
export class Histories<H> implements Chronicle {
  readonly events: Array<Event> = []
  readonly values: Array<H> = []
  private readonly history: History<H> | undefined
  private readonly ids = new Map<string, number>()
  private readonly next = new Pairs()
  private readonly model: string
  private valueBytes = 0

  /** The initial history has the id 0. In a model that records none it is the only one. */
  constructor(model: string, history: History<H> | undefined) {
    this.model = model
    this.history = history
    if (history !== undefined) this.value(history.initial)
  }

  get bytes(): number {
    return this.next.bytes + this.valueBytes + 700 * this.events.length
  }

  /** A number that grows whenever a handler or `record` has run. */
  get runs(): number {
    return this.events.length + this.next.count
  }

  event(event: Event): number {
    return this.events.push(event) - 1
  }

  value(value: H): number {
    const ordered = normalise(value)
    const key = text(ordered)
    const id = this.ids.get(key)
    if (id !== undefined) return id
    this.valueBytes += bytesOf(key)
    this.ids.set(key, this.values.length)
    return this.values.push(ordered) - 1
  }

  /** The id of the history after this event. */
  after(history: number, event: number): number {
    if (this.history === undefined) return history
    const known = this.next.get(history, event)
    return known >= 0 ? known : this.next.add(history, event, this.record(history, event))
  }

  private record(history: number, event: number): number {
    const value = this.values[history]
    const happened = this.events[event]
    if (this.history === undefined || value === undefined && history >= this.values.length || happened === undefined) {
      return history
    }
    try {
      const next = this.history.record(value as H, happened)
      return next === value ? history : this.value(next)
    } catch (cause) {
      throw new InvalidModel({
        model: this.model,
        problem: `its history cannot record an event (${String(cause)}); ` +
          "`record` must return numbers, strings, booleans, arrays, objects, Sets or Maps",
      })
    }
  }
}
