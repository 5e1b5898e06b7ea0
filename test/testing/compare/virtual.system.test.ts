import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { multiPaxos } from "../../../src/protocols/multipaxos/mod.ts"
import { paxos } from "../../../src/protocols/paxos/mod.ts"
import type { Protocol } from "../../../src/protocols/Protocol.ts"
import { raft } from "../../../src/protocols/raft/mod.ts"
import { viewstamped } from "../../../src/protocols/viewstamped/mod.ts"
import {
  fiveRegions,
  quorumRoundTripMs,
  roundTripMs,
  threeRegions,
  type Topology,
  uniform,
} from "../../../src/testing/compare/Topology.ts"
import { alone, contended, costAt } from "../../../src/testing/compare/virtual.ts"

const logs = [multiPaxos, raft, viewstamped]

const on = (protocol: Protocol, topology: Topology, leader = 0) => ({ protocol, topology, leader })

for (const topology of [uniform(3, 0.1), uniform(4, 0.1), uniform(5, 0.1), threeRegions, fiveRegions]) {
  describe(`commit latency of ${topology.name}`, () => {
    it.effect("Paxos takes exactly two round trips from the proposer to its nearest majority (PMS 2.2)", () =>
      Effect.gen(function* () {
        const expected = topology.regions.map((_, place) => 2 * quorumRoundTripMs(topology, place))
        expect(yield* alone(on(paxos, topology))).toEqual(expected)
      }))

    it.effect.each(logs)(
      "$name takes exactly one from the leader to its nearest majority, and one to the leader, wherever that is",
      (log) =>
        Effect.gen(function* () {
          for (const leader of [0, 2]) {
            const quorumMs = quorumRoundTripMs(topology, leader)
            const expected = topology.regions.map((_, place) => quorumMs + roundTripMs(topology, place, leader))
            expect(yield* alone(on(log, topology, leader))).toEqual(expected)
          }
        }),
    )
  })
}

describe("commit latency of two proposers at once", () => {
  it.effect("Paxos: the first commits at best as if it were alone, and the second has to start again (PMS 2.4)", () =>
    Effect.gen(function* () {
      const duels = yield* contended(on(paxos, uniform(3, 2)), 5)
      expect(duels).toHaveLength(15)
      for (const duel of duels) {
        const [first, second] = duel.map(({ ms }) => ms).sort((a, b) => a - b)
        expect(first).toBeGreaterThanOrEqual(4)
        // The other node learns the outcome after three delays: the first proposer's acceptor and its own are a majority.
        expect(second).toBeGreaterThanOrEqual(3 + 4)
      }
    }))

  it.effect.each(logs)(
    "$name: both commit as if they were alone, because one leader orders them",
    (log) =>
      Effect.gen(function* () {
        for (const { ms, place } of (yield* contended(on(log, fiveRegions), 3)).flat()) {
          expect(ms).toBe(quorumRoundTripMs(fiveRegions, 0) + roundTripMs(fiveRegions, place, 0))
        }
      }),
  )
})

it.effect("counts the messages and syncs of a commit, but not the heartbeats", () =>
  Effect.gen(function* () {
    const group = on(multiPaxos, uniform(3, 10))
    expect(yield* costAt(group, 0)).toEqual({ ms: 10, messages: 6, syncs: 3 })
    expect(yield* costAt(group, 1)).toEqual({ ms: 20, messages: 8, syncs: 3 })
  }))

it("measures a quorum's round trip to the farthest member of the nearest majority, which includes the place itself", () => {
  expect(quorumRoundTripMs(threeRegions, 0)).toBe(86)
  expect(quorumRoundTripMs(threeRegions, 2)).toBe(140.5)
  expect(quorumRoundTripMs(fiveRegions, 0)).toBe(123)
})
