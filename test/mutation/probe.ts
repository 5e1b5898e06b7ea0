/**
 * The calls that `instrument` puts into a source file. They turn on one mutant, and note which mutants would have
 * changed a value.
 */
import process from "node:process"

/** The number that turns on no mutant. */
export const none = -1

/** What the probes have seen. */
export interface Seen {
  /** How often each mutant would have changed a value. Any other mutant would have behaved exactly like this program. */
  readonly changes: Map<number, number>
  calls: number
}

let active = Number(process.env["SYNOD_MUTANT"] ?? none)
let maxCalls = Infinity
let seen: Seen = { changes: new Map(), calls: 0 }

/** Turns on another mutant. Returns what the probes have seen since the last call. */
export const turnOn = (mutant: number, original?: Pick<Seen, "calls">): Seen => {
  const before = seen
  active = mutant
  maxCalls = original === undefined ? Infinity : 10 * original.calls + 500_000
  seen = { changes: new Map(), calls: 0 }
  return before
}

/** The exit code of a process that has hung: it has made ten times the calls of the original program. */
export const hungCode = 3

/** The original value, or the mutated one if this mutant is turned on. */
export const either = <A>(mutant: number, mutated: A, original: A): A => {
  // Vitest replaces `process.exit`.
  if (++seen.calls > maxCalls) Deno.exit(hungCode)
  if (mutated === original || (active !== none && active !== mutant)) return original
  seen.changes.set(mutant, (seen.changes.get(mutant) ?? 0) + 1)
  return mutant === active ? mutated : original
}

/** The comparisons of order. */
export type Order = "<" | "<=" | ">" | ">="

const compare = (left: number, order: Order, right: number): boolean =>
  order === "<" ? left < right : order === "<=" ? left <= right : order === ">" ? left > right : left >= right

/** A comparison whose mutant gives the other answer for equal operands. */
export const boundary = (mutant: number, left: number, order: Order, right: number): boolean => {
  const original = compare(left, order, right)
  return either(mutant, left === right ? !original : original, original)
}

/** An element of a list of durable fields, which its mutant leaves out. */
export const durable = (mutant: number, field: string): ReadonlyArray<string> =>
  either(mutant, false, true) ? [field] : []
