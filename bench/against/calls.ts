/**
 * The processor time of a call to an actor by HTTP, on a new node of each side.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import { at } from "../../src/testing/compare/at.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { addsByHttp, manyCallers } from "../actors/loads.ts"
import { Effort } from "../harness/Effort.ts"
import type { Program } from "./Program.ts"
import * as SideCluster from "./SideCluster.ts"
import { means, type Side, type Sides, together } from "./Sides.ts"

/** The processor time of the node per call. */
export interface CallFigures {
  /** With one caller. */
  readonly aloneMicros: number
  /** With many callers. */
  readonly busyMicros: number
}

/** The calls of one turn of each load, and the turns that warm a node up and that are measured. */
const efforts = {
  full: { alone: 700, busy: 5000, coldTurns: 3, turns: 3 },
  quick: { alone: 300, busy: 2000, coldTurns: 1, turns: 1 },
} as const satisfies Record<Effort, unknown>

const members = membersOf(1)

/** Starts a node, and returns a way to load it, which gives its processor time per call in microseconds. */
const startNode = Effect.fnUntraced(function* (synod: Program, ports: ReadonlyArray<number>) {
  const { cpuSeconds, put, serve, urls } = yield* SideCluster.make(synod, ports, members)
  yield* Effect.andThen(Effect.forEach(members, serve), put)
  const add = yield* addsByHttp(at(urls, 0))
  return Effect.fnUntraced(function* (calls: number, callers: number) {
    const before = yield* cpuSeconds
    yield* add(calls, callers)
    return ((yield* cpuSeconds) - before) * 1e6 / calls
  })
})

/** Measures both sides, in several short turns. */
export const measureCalls = Effect.fnUntraced(function* (programs: Sides<Program>, round: number) {
  const { alone, busy, coldTurns, turns } = efforts[yield* Effort]
  const ports = yield* SideCluster.portsOfSides
  const loads = yield* together((side) => startNode(programs[side], ports[side]))
  const warmUp = (side: Side) => Effect.andThen(loads[side](busy, manyCallers), loads[side](alone, 1))
  yield* Effect.replicateEffect(together(warmUp), coldTurns)
  const busyMicros = yield* means(round, Arr.range(1, turns), (side) => loads[side](busy, manyCallers))
  const aloneMicros = yield* means(round, Arr.range(1, turns), (side) => loads[side](alone, 1))
  const figuresOf = (side: Side): CallFigures => ({ aloneMicros: aloneMicros[side], busyMicros: busyMicros[side] })
  return { tree: figuresOf("tree"), commit: figuresOf("commit") }
}, Effect.scoped)
