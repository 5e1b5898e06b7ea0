/**
 * What an import will do. The leader has compared each row with the table, and this compares the rows with each other.
 *
 * @module
 */
import { invariant } from "../../internal/invariant.ts"
import type { Batch, Verdict, Written } from "../../replicated/wire/rows.ts"
import type { Entry, Fault } from "./Fault.ts"
import type { Scratch } from "./Scratch.ts"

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
        if (this.judge(one.line, verdict)) changes.push(one)
      } else this.faults.push(one)
    }
    if (this.faults.length === 0) this.scratch.addBatch(changes)
  }

  /** Returns whether the row must be written. */
  private judge(line: number, { key, problems = [], status, unique = {} }: Verdict): boolean {
    const { counts, faults, mode, scratch } = this
    const refuse = (reason: string) => {
      faults.push({ line, path: [], reason })
      return false
    }
    const first = key === undefined ? undefined : scratch.claim(null, key, line)
    if (first !== undefined) return refuse(`line ${first} has the key ${JSON.stringify(key)} too. Remove one of them`)
    if (status === "different" && mode === "insert") {
      return refuse(`the key ${JSON.stringify(key)} already exists, with another row. Pass --replace or --skip`)
    }
    for (const { message, path, taken } of problems) {
      // If the earlier row keeps that key after all, it has claimed it.
      if (mode === "replace" && taken && scratch.lineOf(null, taken.by) !== undefined) this.needsOrder = true
      else faults.push({ line, path, reason: taken ? `${message}. Change this line, or that row first` : message })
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
      refuse(`line ${other} has ${JSON.stringify(value)} in the unique index "${index}" too. Change one of them`)
    }
    return outcome !== "unchanged"
  }
}
