import type { Timers } from "../../internal/time/Timers.ts"

/** The other side counts as gone after this many heartbeats without a sign of life. */
const maxSilentBeats = 3

/** A heartbeat that runs until it is stopped. */
export interface Heartbeat {
  /** Call this at every sign of life of the other side. */
  readonly heard: () => void
  readonly stop: () => void
}

/**
 * Calls `beat` at an interval, with the number of beats since the other side was last heard. After three such beats it
 * calls `silence` instead, and stops. It counts beats, not time, so that a node that was paused reads what has arrived
 * meanwhile before it judges the other side.
 */
export const start = (
  { after }: Timers,
  intervalMs: number,
  on: { readonly beat: (silentBeats: number) => void; readonly silence: () => void },
): Heartbeat => {
  let silentBeats = 0
  let stop = () => {}
  const beat = () => {
    if (silentBeats === maxSilentBeats) return on.silence()
    stop = after(intervalMs, beat)
    on.beat(silentBeats++)
  }
  beat()
  return {
    heard: () => {
      silentBeats = 0
    },
    stop: () => stop(),
  }
}
