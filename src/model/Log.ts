/**
 * A replica's log as an immutable value. The cost of appending, setting, truncating and reading depends on what changes
 * or is read, not on the length of the log.
 *
 * A log holds the entries at the absolute indices [firstIndex, endIndex). Compaction drops its prefix: `firstIndex`
 * rises, and the other entries keep their indices. Each operation returns a new log and leaves the old one unchanged.
 * The two share almost all of their nodes, and `diff` uses that to find what must be written to disk.
 *
 * The data structure is a radix-balanced vector with a branching factor of 32 and a tail (P. Bagwell and T. Rompf,
 * "RRB-Trees: Efficient Immutable Vectors", EPFL 2011), arranged by absolute index.
 *
 * @module
 */
import {
  Effect,
  type Equal,
  type Inspectable,
  Schema,
  SchemaAST,
  SchemaIssue,
  SchemaParser,
  SchemaTransformation,
} from "effect"
import * as Tree from "./logTree.ts"
import { LogValue } from "./logTree.ts"

/**
 * Entries at consecutive indices [firstIndex, endIndex), which are safe integers from 0.
 *
 * Two logs are equal (`Equal.equals`) if they hold equal entries at the same indices.
 */
export interface Log<out A> extends Tree.Vector<A>, Iterable<A>, Equal.Equal, Inspectable.Inspectable {}

/** The change from one stored log to another: first drop everything outside [firstIndex, endIndex), then write. */
export interface LogChange<out A> {
  /** Drop all entries below this index. */
  readonly firstIndex: number
  /** Drop all entries from this index on. */
  readonly endIndex: number
  /** Entries to write, in ascending order, each index once. All are within [firstIndex, endIndex). */
  readonly writes: ReadonlyArray<{ readonly index: number; readonly value: A }>
}

const requireIndex = (index: number, operation: string): void => {
  if (!Number.isSafeInteger(index) || index < 0) {
    throw new RangeError(`Log.${operation}: an index must be a safe integer from 0, not ${index}`)
  }
}

const holds = (log: Log<unknown>, index: number): boolean =>
  index >= log.firstIndex && index < log.endIndex && Number.isInteger(index)

/**
 * An empty log whose first entry will get the index `startAt` (default 0).
 *
 * @example
 * ```ts
 * import { Log } from "@synod/synod/role"
 *
 * const log = Log.appendAll(Log.empty<string>(), ["a", "b", "c"])
 * const compacted = Log.dropBefore(log, 2)
 * Log.get(compacted, 2) // "c"
 * Log.diff(log, compacted) // { firstIndex: 2, endIndex: 3, writes: [] }
 * ```
 */
export const empty = <A = never>(startAt: number = 0): Log<A> => {
  requireIndex(startAt, "empty")
  return new LogValue<A>(startAt, startAt, undefined, Tree.leaf<A>(Tree.absent(Tree.slotInLeaf(startAt))))
}

/** A log of `entries`. The first gets the index `startAt` (default 0). */
export const fromIterable = <A>(entries: Iterable<A>, startAt: number = 0): Log<A> =>
  appendAll(empty<A>(startAt), entries)

/** Whether `u` is a log. */
export const isLog: (u: unknown) => u is Log<unknown> = Tree.isLogValue

/** The index of the first entry. In an empty log, the index of the next append. */
export const firstIndex = (log: Log<unknown>): number => log.firstIndex

/** The index after the last entry, which the next append gets. */
export const endIndex = (log: Log<unknown>): number => log.endIndex

/** The number of entries in the log. */
export const length = (log: Log<unknown>): number => log.endIndex - log.firstIndex

/** Whether the log has no entries. */
export const isEmpty = (log: Log<unknown>): boolean => log.firstIndex === log.endIndex

/** The entry at `index`, or `undefined` if the log has none there. */
export const get = <A>(log: Log<A>, index: number): A | undefined =>
  holds(log, index) ? Tree.entryAt(Tree.leafAt(log, index), index) : undefined

/** The last entry, or `undefined` if the log is empty. */
export const last = <A>(log: Log<A>): A | undefined => get(log, log.endIndex - 1)

/** The log's entries within [from, to). */
export const slice = <A>(log: Log<A>, from: number, to: number): ReadonlyArray<A> => Tree.slice(log, from, to)

/** Adds `value` at the end of the log. */
export const append = <A>(log: Log<A>, value: A): Log<A> => {
  const { firstIndex, endIndex, root } = log
  const end = endIndex + 1
  requireIndex(end, "append")
  const used = Tree.slotInLeaf(endIndex)
  // A tail that ends with this version can be extended in place. Other versions never read beyond their own end.
  const tail = log.tail.entries.length === used ? log.tail : Tree.leaf(log.tail.entries.slice(0, used))
  tail.entries.push(value)
  return Tree.slotInLeaf(end) > 0
    ? new LogValue(firstIndex, end, root, tail)
    : new LogValue(firstIndex, end, Tree.putLeaf(root, firstIndex, endIndex, tail), Tree.leaf<A>([]))
}

/** Adds `values` at the end of the log, in order. */
export const appendAll = <A>(log: Log<A>, values: Iterable<A>): Log<A> => {
  let appended = log
  for (const value of values) appended = append(appended, value)
  return appended
}

/**
 * Replaces the entry at `index` with `value`. Returns the same log if the entry already is that value (`===`).
 *
 * Throws a RangeError if the log has no entry there.
 */
export const set = <A>(log: Log<A>, index: number, value: A): Log<A> => {
  const { firstIndex, endIndex, root } = log
  if (!holds(log, index)) {
    throw new RangeError(`Log.set: no entry at index ${index}; the log holds [${firstIndex}, ${endIndex})`)
  }
  const old = Tree.leafAt(log, index)
  if (Tree.entryAt(old, index) === value) return log
  const inTail = old === log.tail
  const leaf = Tree.leaf(inTail ? old.entries.slice(0, Tree.slotInLeaf(endIndex)) : old.entries.slice())
  leaf.entries[Tree.slotInLeaf(index)] = value
  return inTail
    ? new LogValue(firstIndex, endIndex, root, leaf)
    : new LogValue(firstIndex, endIndex, Tree.putLeaf(root, firstIndex, index, leaf), log.tail)
}

/**
 * Removes the entry at `index` and all later ones. The next append gets `index`.
 *
 * An `index` of `endIndex` or more changes nothing. An `index` below `firstIndex` leaves an empty log that ends at
 * `firstIndex`, since the earlier entries are already gone.
 */
export const truncateFrom = <A>(log: Log<A>, index: number): Log<A> => {
  requireIndex(index, "truncateFrom")
  const { firstIndex, endIndex, root } = log
  if (index >= endIndex) return log
  if (index <= firstIndex) return empty(firstIndex)
  const start = Tree.startOfLeaf(index)
  if (root === undefined || start === Tree.startOfLeaf(endIndex)) return new LogValue(firstIndex, index, root, log.tail)
  const kept = start > firstIndex ? Tree.keepUpTo(root, firstIndex, start - 1) : undefined
  return new LogValue(firstIndex, index, kept, Tree.leafAt(log, index))
}

/**
 * Removes all entries before `index`, which becomes the `firstIndex`. Memory is freed in leaves of 32 entries.
 *
 * An `index` of `firstIndex` or less changes nothing. With an `index` of `endIndex` or more, the log becomes empty and
 * the next append gets `index`. This happens when a replica installs a snapshot that is ahead of its log.
 */
export const dropBefore = <A>(log: Log<A>, index: number): Log<A> => {
  requireIndex(index, "dropBefore")
  const { endIndex, root, tail } = log
  if (index <= log.firstIndex) return log
  if (index >= endIndex) return empty(index)
  const start = Tree.startOfLeaf(endIndex)
  const kept = root === undefined || index >= start ? undefined : Tree.keepFrom(root, index, start - 1)
  return new LogValue(index, endIndex, kept, tail)
}

/**
 * The change that takes a disk from `before` to `after`, or `undefined` if there is none.
 *
 * An entry is written unless `before` has the identical value (`===`) at its index. For d changes the cost is O(d log
 * n), if `after` was derived from `before` by any operation except `fromIterable`. Otherwise it is O(n).
 */
export const diff = <A>(before: Log<A>, after: Log<A>): LogChange<A> | undefined => {
  const { firstIndex, endIndex } = after
  const writes: Array<{ readonly index: number; readonly value: A }> = []
  const write = (value: A, index: number) => writes.push({ index, value })
  const from = Math.max(firstIndex, before.firstIndex)
  const to = Math.min(endIndex, before.endIndex)
  Tree.forEach(after, firstIndex, from, write)
  Tree.forEachChanged(before, after, from, to, write)
  Tree.forEach(after, to, endIndex, write)
  const sameRange = firstIndex === before.firstIndex && endIndex === before.endIndex
  return sameRange && writes.length === 0 ? undefined : { firstIndex, endIndex, writes }
}

const hasSafeEnd = Schema.makeFilter(
  ({ firstIndex, entries }: { readonly firstIndex: number; readonly entries: ReadonlyArray<unknown> }) =>
    Number.isSafeInteger(firstIndex + entries.length),
  { expected: "a log whose endIndex is a safe integer" },
)

/** Marks the Schema of a log. */
const logKey = "~synod/model/Log"

/** The Schema of a log. */
export type LogSchema<Item extends Schema.Constraint> = Schema.declareConstructor<
  Log<Item["Type"]>,
  Log<Item["Encoded"]>,
  readonly [Item],
  { readonly firstIndex: number; readonly entries: ReadonlyArray<Item["Iso"]> }
>

/**
 * Makes the Schema of a log whose entries match `item`. Its JSON (`Schema.toCodecJson`) is `{ firstIndex, entries:
 * [...] }`.
 *
 * Encoding or decoding a log takes time proportional to its length, and the result shares nothing with the input. Where
 * the cost must follow the change, encode single entries with `entrySchema` instead.
 */
export const schema = <Item extends Schema.Constraint>(item: Item): LogSchema<Item> =>
  Schema.declareConstructor<
    Log<Item["Type"]>,
    Log<Item["Encoded"]>,
    { readonly firstIndex: number; readonly entries: ReadonlyArray<Item["Iso"]> }
  >()(
    [item],
    ([item]) => {
      const decode = SchemaParser.decodeUnknownEffect(Schema.Array(item))
      return (input, ast, options) => {
        if (!isLog(input)) return Effect.fail(new SchemaIssue.InvalidType(ast, input, options))
        const entries = Array.from(input)
        return Effect.mapBothEager(decode(entries, options), {
          onSuccess: (decoded) => fromIterable(decoded, input.firstIndex),
          onFailure: (issue) =>
            new SchemaIssue.Composite(ast, [new SchemaIssue.Pointer(["entries"], issue)], input, options),
        })
      }
    },
    {
      expected: "Log",
      [logKey]: true,
      toCodec: ([item]) =>
        Schema.link<Log<Item["Encoded"]>>()(
          Schema.Struct({ firstIndex: Schema.Natural, entries: Schema.Array(item) }).check(hasSafeEnd),
          SchemaTransformation.transform({
            decode: ({ firstIndex, entries }) => fromIterable(entries, firstIndex),
            encode: (log) => ({ firstIndex: log.firstIndex, entries: Array.from(log) }),
          }),
        ),
    },
  )

/** The Schema of a log's entries, if `schema` made the log's Schema. Otherwise `undefined`. */
export const entrySchema = ({ ast }: Schema.Constraint): Schema.Codec<unknown, unknown> | undefined => {
  const isLogs = SchemaAST.isDeclaration(ast) && ast.annotations?.[logKey] === true && ast.encoding === undefined
  const [item] = isLogs ? ast.typeParameters : []
  return item && Schema.make(item)
}
