/**
 * Checks that writes that were acknowledged before a restart of all nodes are found after it.
 *
 * Linearizability gives the same verdict on a history that ends with these reads, but needs a search. This check looks
 * at each write once, so it can handle millions.
 *
 * @module
 */

/** A write of a value that is written only once under this name. Times are in milliseconds of one clock. */
export interface Write {
  readonly name: string
  /** `null`: the name was deleted. The same name may be deleted more than once. */
  readonly value: string | null
  readonly invokedMs: number
  /** When the write was acknowledged; `null` if its outcome is unknown. */
  readonly acknowledgedMs: number | null
}

/** The writes before the restart, and the values after it. Leave out failed writes: their values must not be found. */
export interface RestartHistory {
  readonly writes: ReadonlyArray<Write>
  /** Every name that has a value after the restart, while nobody writes. */
  readonly found: ReadonlyMap<string, string>
}

/** The state before any write. */
const absent = (name: string): Write => ({ name, value: null, invokedMs: -Infinity, acknowledgedMs: -Infinity })

const words = (value: string | null): string => value === null ? "nothing" : JSON.stringify(value)

/**
 * The violations, if any:
 *
 * - validity: every value found was written under that name;
 * - lost: no other acknowledged write began after every write of the found value had been acknowledged.
 */
export const violations = ({ found, writes }: RestartHistory): ReadonlyArray<string> => {
  const faults: Array<string> = []
  const byName = Map.groupBy(writes, ({ name }) => name)
  for (const name of new Set([...byName.keys(), ...found.keys()])) {
    const value = found.get(name) ?? null
    const all = [absent(name), ...byName.get(name) ?? []]
    const sources = all.filter((write) => write.value === value)
    if (sources.length === 0) {
      faults.push(`validity: ${name} is ${words(value)}, which nobody wrote`)
      continue
    }
    const latestMs = sources.reduce(
      (latest, { acknowledgedMs }) => Math.max(latest, acknowledgedMs ?? Infinity),
      -Infinity,
    )
    const lost = all.find((write) =>
      write.value !== value && write.acknowledgedMs !== null && write.invokedMs > latestMs
    )
    if (lost !== undefined) {
      faults.push(
        `lost: ${name} is ${words(value)}, but ${words(lost.value)} was acknowledged at ${lost.acknowledgedMs} ms`,
      )
    }
  }
  return faults
}
