/** A script for four replicas of PBFT. */
import { Commit, pbft, Prepared } from "../../../src/protocols/pbft/mod.ts"
import { batchOf, placed, prePrepare, signed } from "../../protocols/pbft/Replicas.ts"
import { LogScript } from "./LogScript.ts"

export class PbftScript extends LogScript {
  constructor() {
    super("abcd", pbft.makeReplica)
  }

  /** These nodes suspect their primary, and exchange messages. */
  changeView(among: string, ...lost: ReadonlyArray<string>): void {
    this.fire(among, "Election")
    this.exchange(among, ...lost)
  }

  /** A lying primary sends its pre-prepare and its commit for a command in slot 0. */
  push(liar: string, receivers: string, command: string, view: number): void {
    const batch = batchOf(command)
    this.lie(liar, receivers, prePrepare(liar, batch, 0, view))
    this.lie(liar, receivers, Commit({ vote: signed(liar, Prepared(placed(batch, 0, view))) }))
  }
}
