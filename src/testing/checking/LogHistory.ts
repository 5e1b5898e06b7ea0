/**
 * Checks what clients and readers observed of a replicated log.
 *
 * @module
 */

/** A command and its position: its slot, and its index within that slot. Both count from 0. */
export interface Placed {
  readonly slot: number
  readonly index: number
  readonly command: string
}

/**
 * The commands that one reader received, from the beginning of the log. A reader that starts again counts as a new one.
 */
export interface Reading {
  readonly reader: string
  /** The commands, in the order received. */
  readonly told: ReadonlyArray<Placed>
}

/** What clients and readers have observed. Each command is proposed once. */
export interface LogHistory {
  readonly proposed: ReadonlySet<string>
  /** Commands that were acknowledged, with the positions that their clients received. */
  readonly acknowledged: ReadonlyArray<Placed>
  /** Commands whose clients learned that they will never be in the log. */
  readonly refused: ReadonlySet<string>
  readonly readings: ReadonlyArray<Reading>
}

const show = (placed: Placed | undefined): string =>
  placed === undefined ? "nothing" : `${placed.command} at ${placed.slot}.${placed.index}`

const equals = (a: Placed | undefined, b: Placed): boolean =>
  a !== undefined && a.slot === b.slot && a.index === b.index && a.command === b.command

const follows = (last: Placed | undefined, next: Placed): boolean =>
  last?.slot === next.slot ? next.index === last.index + 1 : next.index === 0 && next.slot > (last?.slot ?? -1)

const longest = (readings: ReadonlyArray<Reading>): ReadonlyArray<Placed> =>
  readings.reduce<ReadonlyArray<Placed>>((most, { told }) => told.length > most.length ? told : most, [])

/**
 * The violations of a replicated log in a history:
 *
 * - order: readers receive rising slots, and every command of a slot once;
 * - agreement: of any two readings, one begins with the whole other one;
 * - validity: the log contains only proposed commands, and no refused one;
 * - lost: the longest reading has every acknowledged command in its position.
 */
export const violations = (history: LogHistory): ReadonlyArray<string> => {
  const log = longest(history.readings)
  const found: Array<string> = []
  for (const [index, placed] of log.entries()) {
    const last = log[index - 1]
    if (!follows(last, placed)) found.push(`order: a reader received ${show(placed)} after ${show(last)}`)
    if (!history.proposed.has(placed.command)) found.push(`validity: ${show(placed)} was never proposed`)
    if (history.refused.has(placed.command)) found.push(`validity: ${show(placed)} was refused`)
  }
  for (const { reader, told } of history.readings) {
    const at = told.findIndex((placed, index) => !equals(log[index], placed))
    if (at >= 0) found.push(`agreement: ${reader} received ${show(told[at])}, but others ${show(log[at])}`)
  }
  const places = new Map(log.map((placed) => [`${placed.slot}.${placed.index}`, placed]))
  for (const placed of history.acknowledged) {
    const held = places.get(`${placed.slot}.${placed.index}`)
    if (!equals(held, placed)) found.push(`lost: ${show(placed)} was acknowledged, but the log has ${show(held)}`)
  }
  return found
}
