/**
 * What an import will do. The leader has compared each row with the table, and this compares the rows with each other.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import type { Key } from "../../model/table/Key.ts"
import type { Batch, Verdict, Written } from "../../replicated/wire/rows.ts"
import type { Entry, Fault, Path } from "./Fault.ts"
import type { Scratch } from "./Scratch.ts"
import { isStruct } from "./Shape.ts"

const folded = (value: unknown): string => JSON.stringify(value).toLowerCase()

/**
 * The field that a key comes from, if the row shows that: the one named like the index, or else the only one that holds a
 * part of the key. Later parts come first, since they are the more specific.
 */
const sourceOf = (row: Entry["row"], key: Key | undefined, index?: string): Path => {
  if (!isStruct(row) || key === undefined) return []
  if (index !== undefined && Object.hasOwn(row, index)) return [index]
  const holders = [key].flat().map((part) => Object.keys(row).filter((name) => folded(row[name]) === folded(part)))
  return holders.findLast(({ length }) => length === 1) ?? []
}

/** It takes the rows in the order of the file. */
export class Plan {
  readonly faults: Array<Fault> = []
  readonly counts: Record<keyof Written, number> = { inserted: 0, replaced: 0, unchanged: 0, skipped: 0 }
  /** Whether a row takes a unique key that an earlier one gives up. */
  needsOrder = false
  readonly scratch: Scratch
  readonly mode: Batch["mode"]

  constructor(scratch: Scratch, mode: Batch["mode"]) {
    this.scratch = scratch
    this.mode = mode
  }

  /** There is a verdict for each row. */
  take(slice: ReadonlyArray<Entry | Fault>, verdicts: ReadonlyArray<Verdict>): void {
    const changes: Array<Entry> = []
    let next = 0
    for (const one of slice) {
      if ("row" in one) {
        const verdict = verdicts[next++]
        invariant(verdict !== undefined, "a row has no verdict")
        if (this.judge(one, verdict)) changes.push(one)
      } else this.faults.push(one)
    }
    if (this.faults.length === 0) this.scratch.addBatch(changes)
  }

  /** Returns whether the row must be written. */
  private judge({ line, row }: Entry, { key, problems = [], status, unique = {} }: Verdict): boolean {
    const { counts, faults, mode, scratch } = this
    const refuse = (reason: string, index?: string) => {
      faults.push({ line, path: sourceOf(row, index === undefined ? key : unique[index], index), reason })
      return false
    }
    const first = key === undefined ? undefined : scratch.claim(null, key, line)
    if (first !== undefined) return refuse(`line ${first} has the key ${JSON.stringify(key)} too. Remove one of them`)
    if (status === "different" && mode === "insert") {
      return refuse(
        `the key ${JSON.stringify(key)} already exists, with another row. Pass --replace, --merge or --skip`,
      )
    }
    const replaces = mode === "replace" || mode === "merge"
    for (const { message, path, taken } of problems) {
      // If the earlier row keeps that key after all, it has claimed it.
      if (replaces && taken && scratch.lineOf(null, taken.by) !== undefined) this.needsOrder = true
      else if (taken) refuse(`${message}. Change this line, or that row first`, taken.index)
      else faults.push({ line, path, reason: message })
    }
    const outcome = status === "new"
      ? "inserted"
      : status === "equal"
      ? "unchanged"
      : mode === "skip"
      ? "skipped"
      : "replaced"
    counts[outcome]++
    if (outcome === "skipped") return false
    for (const [index, value] of Object.entries(unique)) {
      const other = scratch.claim(index, value, line)
      if (other === undefined || outcome === "unchanged") continue
      refuse(`line ${other} has ${JSON.stringify(value)} in the unique index "${index}" too. Change one of them`, index)
    }
    return outcome !== "unchanged"
  }
}
