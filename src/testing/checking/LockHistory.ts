/**
 * Checks what clients observed of locks with fencing tokens.
 *
 * @module
 */

/** An owner held a lock. Times are in milliseconds of one clock. */
export interface Held {
  readonly lock: string
  readonly owner: string
  readonly token: number
  /** When the owner asked for the lock. */
  readonly askedMs: number
  /** When the owner learned that it has the lock. */
  readonly fromMs: number
  /** The last time at which the owner relied on the lock, before it asked to release it. `null`: to the end. */
  readonly toMs: number | null
}

/** What the owners of locks, and the resources behind the locks, have observed. */
export interface LockHistory {
  readonly held: ReadonlyArray<Held>
  /** The tokens of the requests that the guarded resources accepted, in order. */
  readonly accepted: ReadonlyArray<{ readonly lock: string; readonly token: number }>
}

const show = ({ fromMs, owner, toMs, token }: Held): string =>
  `${owner} with token ${token} from ${fromMs} ms to ${toMs === null ? "the end" : `${toMs} ms`}`

/**
 * The cases in which two owners held a lock at once. If leases can expire, a paused owner may cause this without a
 * fault of the lock; fencing tokens exist for that case.
 */
export const overlaps = ({ held }: LockHistory): ReadonlyArray<string> => {
  const found: Array<string> = []
  for (const [lock, all] of Map.groupBy(held, ({ lock }) => lock)) {
    let last: Held | undefined
    for (const next of all.toSorted((a, b) => a.fromMs - b.fromMs)) {
      const end = last === undefined ? -Infinity : last.toMs ?? Infinity
      if (last !== undefined && next.fromMs < end) {
        found.push(`exclusion: ${lock} was held by ${show(last)}, and by ${show(next)}`)
      }
      if ((next.toMs ?? Infinity) >= end) last = next
    }
  }
  return found
}

/**
 * The cases in which tokens do not fence:
 *
 * - a lock gives no token twice;
 * - tokens rise: an owner that asks after a token was given gets a higher one;
 * - a guarded resource accepts no token lower than one that it has already accepted.
 */
export const unfenced = ({ accepted, held }: LockHistory): ReadonlyArray<string> => {
  const found: Array<string> = []
  for (const [lock, all] of Map.groupBy(held, ({ lock }) => lock)) {
    const given = new Map<number, Held>()
    for (const one of all) {
      const other = given.get(one.token)
      if (other !== undefined) found.push(`tokens: ${lock} was held by ${show(other)}, and by ${show(one)}`)
      given.set(one.token, one)
    }
    const received = all.toSorted((a, b) => a.fromMs - b.fromMs)
    let highest: Held | undefined
    let index = 0
    for (const asked of all.toSorted((a, b) => a.askedMs - b.askedMs)) {
      for (let next = received[index]; next !== undefined && next.fromMs < asked.askedMs; next = received[++index]) {
        if (highest === undefined || next.token > highest.token) highest = next
      }
      if (highest !== undefined && asked.token < highest.token) {
        found.push(
          `tokens: ${lock} was asked for at ${asked.askedMs} ms and held by ${show(asked)}, after ${show(highest)}`,
        )
      }
    }
  }
  const most = new Map<string, number>()
  for (const { lock, token } of accepted) {
    const before = most.get(lock) ?? token
    if (token < before) found.push(`fencing: the resource behind ${lock} accepted token ${token} after ${before}`)
    most.set(lock, Math.max(before, token))
  }
  return found
}

/** All violations, for locks whose owners never outlive their leases. */
export const violations = (history: LockHistory): ReadonlyArray<string> => [
  ...overlaps(history),
  ...unfenced(history),
]
