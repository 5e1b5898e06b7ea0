/**
 * Notices that a replica is cut off from its cluster. Its watches and live queries would just fall silent, and their
 * clients could not tell that from a quiet service.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import type { Reads } from "./Reads.ts"

/** How often a replica confirms that it is up to date, and how long that may take. */
const confirmMs = 2000

/** Clients that wait at a replica for as long as they like. */
export interface Subscribers {
  readonly isEmpty: boolean
  /** Sends them to another node. */
  dismiss(why: string): void
}

/**
 * While there are subscribers, confirms by a read that the replica is up to date. If it cannot, it dismisses them. Returns a
 * function that stops the checks.
 */
export const dismissWhenCutOff = (
  all: ReadonlyArray<Subscribers>,
  reads: Pick<Reads, "whenCurrent">,
  after: Timers["after"],
  onConfirmed: () => void,
): () => void => {
  const confirm = (): void => {
    let isInDoubt = all.some(({ isEmpty }) => !isEmpty)
    cancel = after(confirmMs, () => {
      if (isInDoubt) { for (const some of all) some.dismiss("it cannot confirm that it is up to date") }
      confirm()
    })
    const onCurrent = () => {
      isInDoubt = false
      onConfirmed()
    }
    if (isInDoubt) reads.whenCurrent({ onCurrent, onRefused: () => {} })
  }
  let cancel = after(confirmMs, confirm)
  return () => cancel()
}
