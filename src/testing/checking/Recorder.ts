import type { Event, History } from "./History.ts"

/** Records one history. The caller passes the time, in milliseconds of one clock that never goes back. */
export class Recorder<I, O> {
  private readonly events: Array<Event<I, O>> = []

  /** The events so far. Operations that have not ended count as unknown. */
  get history(): History<I, O> {
    return this.events
  }

  invoked(process: string, input: I, atMs: number): void {
    this.events.push({ _tag: "Invoked", process, atMs, input })
  }

  returned(process: string, output: O, atMs: number): void {
    this.events.push({ _tag: "Returned", process, atMs, output })
  }

  /** The operation had no effect, and never will. */
  failed(process: string, atMs: number): void {
    this.events.push({ _tag: "Failed", process, atMs })
  }

  /** The operation may have had an effect, or may still have one. */
  unknown(process: string, atMs: number): void {
    this.events.push({ _tag: "Unknown", process, atMs })
  }
}
