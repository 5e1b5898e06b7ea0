/** A primary can leave a correct replica out. That one then learns of each slot late, and only by fetching it. */
import { expect, it } from "vitest"
import { Log } from "../../../src/model/mod.ts"
import { Compact, ProposalsDecided } from "../../../src/protocols/log/messages.ts"
import * as P from "../../../src/protocols/pbft/mod.ts"
import { among, type Letter, Replicas } from "./Replicas.ts"

const leftOut = ({ from, to }: Letter) => !["ad", "da"].includes(from + to)

/** Decides a slot, and makes a snapshot at once. The setting `keep` is 0. */
const advance = (replicas: Replicas, passes: (letter: Letter) => boolean) => {
  replicas.propose("a", "busy")
  replicas.run(passes)
  replicas.tell("abc", "client", Compact({ end: replicas.state("a").chosen, parts: ["part"] }))
  replicas.run(passes)
}

it("a replica that the primary leaves out gets its answer, however often the others compact", () => {
  const replicas = new Replicas()
  replicas.beat(1, leftOut)
  replicas.propose("d", "x")
  for (let round = 0; round < 5; round++) {
    advance(replicas, leftOut)
    replicas.beat(1, leftOut)
  }
  expect(replicas.said("d", ProposalsDecided)).toHaveLength(1)
})

it("a member that claims to lag makes the others keep 64 slots at most, and none once it is silent", () => {
  const replicas = new Replicas("abc")
  const { chosen } = replicas.state("b")
  replicas.tell("b", "d", P.Status({ begun: 0, wish: 0, suspects: 0, chosen, stable: chosen, snapshot: chosen }))
  for (let slot = 0; slot < 70; slot++) advance(replicas, among("abc"))
  expect(Log.length(replicas.state("b").log)).toBe(64)
  replicas.beat(10)
  advance(replicas, among("abc"))
  expect(Log.length(replicas.state("b").log)).toBe(1)
})
