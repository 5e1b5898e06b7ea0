/** The first state of a new cluster that runs any protocol, made from what an old one had decided. */
import { describe, expect, it } from "vitest"
import * as Address from "../../../src/model/Address.ts"
import { adopt, keeping, type Kept } from "../../../src/protocols/log/Engine.ts"
import * as Image from "../../../src/protocols/log/Image.ts"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import { ballot, id, options, slot } from "./Replicas.ts"

const nothing = keeping({ snapshot: { end: slot(0), parts: [] }, slots: [] }, id("b"))
const { state: decided } = keeping({ snapshot: { end: slot(2), parts: ["xy"] }, slots: [["z"]] }, id("b"))

/** An ordered log that took its snapshot in round 1, and has come to round 5 since. */
const old: Kept = { state: { ...decided, snapshot: { ...decided.snapshot, round: 1 } }, ballot: ballot(5, "b") }

for (const { engineOf, name } of [multiPaxos, raft, viewstamped]) {
  describe(`${name}: a replica that adopts the log of an old cluster`, () => {
    const engine = engineOf(options(3))
    const self = Address.make(id("a"), engine.role.name)
    const context = { self, from: self, members: Array.from("abc", id) }
    const initial = engine.role.initial(context)

    it("takes part in the old leadership, so that new entries outrank the old ones", () => {
      expect(engine.ballotOf(adopt(initial, old, engine), context).round).toBe(5)
    })

    it("names that round in the snapshot if its own log is ordered, and otherwise none", () => {
      const round = name === multiPaxos.name ? {} : { round: 5 }
      expect(adopt(initial, old, engine).snapshot).toEqual({ ...Image.of(slot(2), ["xy"]), ...round })
    })

    it("has no snapshot if the old cluster had none", () => {
      expect(adopt(initial, nothing, engine).snapshot).toEqual(Image.none)
    })

    it("starts like a new one if the old cluster never had an election", () => {
      expect(adopt(initial, { ...nothing, ballot: ballot(0, "b") }, engine)).toEqual(initial)
    })
  })
}
