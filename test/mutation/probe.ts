/**
 * The calls that `instrument` puts into a source file. They turn on the mutant that `SYNOD_MUTANT` names, and note
 * which other mutants would have changed a value.
 */
import process from "node:process"

const active = Number(process.env["SYNOD_MUTANT"] ?? -1)

/** What the probes have seen. A worker reads and resets it. */
export const seen = {
  /** The mutants that would have changed a value. Any other mutant would have behaved exactly like this program. */
  changing: new Set<number>(),
  calls: 0,
  /** After this many calls the program counts as hung, and the process ends. */
  maxCalls: Infinity,
}

/** The exit code of a process that has hung. */
export const hungCode = 3

/** The original value, or the mutated one if this mutant is turned on. */
export const either = <A>(mutant: number, mutated: A, original: A): A => {
  if (++seen.calls > seen.maxCalls) process.exit(hungCode)
  if (mutated === original) return original
  seen.changing.add(mutant)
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
