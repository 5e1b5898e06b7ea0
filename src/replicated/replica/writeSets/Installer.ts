/**
 * Installs the write sets of the log, at every replica. At their leader, it then releases their answers.
 *
 * @module
 */
import { knobs } from "../../../internal/knobs.ts"
import { messageOf } from "../../../internal/messageOf.ts"
import * as JsonLength from "../../../model/JsonLength.ts"
import type { Slot } from "../../../model/Slot.ts"
import { ForeignCommand } from "../../../protocols/ReplicatedLog.ts"
import { type LoggedPart, type Notice, noticeIn, toWriteSet } from "../../machine/log/Chain.ts"
import { costOfRow } from "../../machine/snapshot/Work.ts"
import type { WriteSet } from "../../machine/WriteSet.ts"
import type { Compactor } from "../space/Compactor.ts"
import type { Core } from "../core.ts"
import type { EngineEvents } from "../Engine.ts"
import { bytesIn } from "../space/MemoryBudget.ts"
import type { RowKeeper } from "../space/RowKeeper.ts"
import type { Leader } from "./Leader.ts"

/** The parts that hear of write sets. */
export interface InstallerParts extends Pick<Core, "machine" | "budget" | "soon">, EngineEvents {
  readonly leader: Leader
  readonly compactor: Compactor
  readonly rows: RowKeeper | undefined
  readonly onNotice: (notice: Notice) => void
}

/** A removal takes only a few characters of a write set, but as much of the store's time as a row of this length. */
const lengthPerStoredRow = 128

const writeSetAt = (last: LoggedPart, joined: string, slot: Slot, index: number): WriteSet => {
  try {
    return toWriteSet(last, joined)
  } catch (error) {
    throw new ForeignCommand({ slot, index, problem: `it is not a write set: ${messageOf(error)}` })
  }
}

/** The part of a replica that follows a log of write sets. */
export class Installer {
  private sinceCatchUp = 0
  private readonly with: InstallerParts

  constructor(parts: InstallerParts) {
    this.with = parts
  }

  /** Takes the next part of the log. Returns how much work that was, in entries. */
  install(part: LoggedPart, slot: Slot, index: number): number {
    const { budget, compactor, leader, machine, onAnswered, onInstalled } = this.with
    const link = machine.link(part)
    const length = JsonLength.ofAll(part.texts)
    compactor.applied(length)
    budget.applied(bytesIn(part.texts), 0)
    if (link._tag !== "Complete") {
      const notice = noticeIn(part)
      if (notice === undefined) leader.passed(part, link)
      else this.with.onNotice(notice)
      return 0
    }
    const own = leader.held.evaluationOf(part.id)
    const writeSet = own?.writeSet ?? writeSetAt(part, link.text, slot, index)
    machine.install(writeSet, own)
    onInstalled(writeSet, own)
    leader.installed(writeSet, own)
    onAnswered(own?.late)
    budget.applied(0, writeSet.services.length)
    const hasReadMuch = machine.tables !== undefined && machine.tables.readLength > knobs.readLengthPerCatchUp
    const storedRows = machine.tables === undefined ? 0 : machine.tables.takeChangeInSize(machine.records)
    this.catchUpAfter(Math.max(part.count * length, storedRows * lengthPerStoredRow), hasReadMuch)
    return hasReadMuch ? Infinity : Math.max(writeSet.entries + writeSet.dueRows, part.count * length / costOfRow)
  }

  /** The work that `install` has put off waits until the answers of this turn have left. */
  private catchUpAfter(length: number, isUrgent: boolean): void {
    const { machine, rows, soon } = this.with
    const sum = this.sinceCatchUp += length
    if (!isUrgent && sum < Math.min(knobs.lengthPerCatchUp, rows?.lengthPerLook ?? Infinity)) return
    this.sinceCatchUp = 0
    soon(() => rows === undefined ? machine.catchUp() : rows.installed(sum))
  }
}
