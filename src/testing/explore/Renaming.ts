/**
 * Exchanges the names of nodes in plain data.
 *
 * @module
 */

/** Maps names to the names that replace them. Names that it does not contain stay the same. */
export type Renaming = ReadonlyMap<string, string>

/** Replaces every string that equals a node's name, including keys of objects. */
export const rename = <A>(data: A, to: Renaming): A => {
  const renamed = (value: unknown): unknown => {
    if (typeof value === "string") return to.get(value) ?? value
    if (typeof value !== "object" || value === null) return value
    if (Array.isArray(value)) return value.map(renamed)
    if (value instanceof Set) return new Set(Array.from(value, renamed))
    if (value instanceof Map) return new Map(Array.from(value, ([key, field]) => [renamed(key), renamed(field)]))
    return Object.fromEntries(Object.entries(value).map(([key, field]) => [to.get(key) ?? key, renamed(field)]))
  }
  // Only names are replaced, so the shape stays the same.
  return renamed(data) as A
}

/** Every permutation of the names within each set; the first one changes nothing. */
export const permutations = (sets: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<Renaming> =>
  sets.reduce<ReadonlyArray<Renaming>>(
    (renamings, names) =>
      orders(names).flatMap((order) =>
        renamings.map((renaming) =>
          new Map([...renaming, ...names.map((name, i) => [name, order[i] ?? name] as const)])
        )
      ),
    [new Map()],
  )

const orders = (names: ReadonlyArray<string>): ReadonlyArray<ReadonlyArray<string>> =>
  names.length <= 1 ? [names] : names.flatMap((name, i) => orders(names.toSpliced(i, 1)).map((rest) => [name, ...rest]))
