/**
 * One round of `bench against COMMIT --actors`: calls, messages and timers on new clusters of each side.
 *
 * @module
 */
import { Effect } from "effect"
import { WebSocketClient } from "@synod/synod"
import { counters, manyCallers, secondsOf, sendTo, timersOf } from "../actors/loads.ts"
import { Effort } from "../harness/Effort.ts"
import { type CallFigures, measureCalls } from "./calls.ts"
import type { Program } from "./Program.ts"
import type { Subject } from "./section.ts"
import * as SideCluster from "./SideCluster.ts"
import { inTurn, type Side, type Sides, together } from "./Sides.ts"

interface MessageFigures {
  readonly messagesPerSecond: number
  readonly timersPerSecond: number
  readonly longestCallMs: number
}

/** The figures of one side in one round. */
export type ActorFigures = CallFigures & MessageFigures

/** The messages that warm a cluster up, and the messages and the timers that are measured. */
const efforts = {
  full: { cold: 10_000, many: 20_000 },
  quick: { cold: 1000, many: 2000 },
} as const satisfies Record<Effort, unknown>

/** How long a comparison may take. A round takes about a minute, and a useful spread needs several. */
export const minutesOfActors = 8

const measureMessages = Effect.fnUntraced(function* (programs: Sides<Program>, round: number) {
  const { cold, many } = efforts[yield* Effort]
  const ports = yield* SideCluster.portsOfSides
  const clusters = yield* inTurn(round, (side) => SideCluster.make(programs[side], ports[side]))
  yield* together((side) =>
    Effect.andThen(Effect.forEach(SideCluster.members, clusters[side].serve), clusters[side].put)
  )
  const client = (side: Side) =>
    Effect.provide(WebSocketClient.layer({ urls: clusters[side].urls, timeout: "1 minute" }))
  yield* together((side) => client(side)(sendTo(cold, counters)))
  const messages = yield* inTurn(round, (side) => client(side)(secondsOf(sendTo(many, counters))))
  const timers = yield* inTurn(round + 1, (side) => client(side)(timersOf(many)))
  const figuresOf = (side: Side): MessageFigures => ({
    messagesPerSecond: many / messages[side],
    timersPerSecond: many / timers[side].seconds,
    longestCallMs: timers[side].longestCallMs,
  })
  return { tree: figuresOf("tree"), commit: figuresOf("commit") }
}, Effect.scoped)

/** Measures both sides, in turns. */
export const measureActors = Effect.fnUntraced(function* (programs: Sides<Program>, round: number) {
  const calls = yield* measureCalls(programs, round)
  const messages = yield* measureMessages(programs, round)
  return { tree: { ...calls.tree, ...messages.tree }, commit: { ...calls.commit, ...messages.commit } }
})

/** How these figures are shown. */
export const ofActors: Subject<ActorFigures> = {
  rows: [
    { name: "messages per second", better: "higher", of: ({ messagesPerSecond }) => messagesPerSecond },
    { name: "timers per second", better: "higher", of: ({ timersPerSecond }) => timersPerSecond },
    { name: "longest call beside the timers (ms)", better: "lower", of: ({ longestCallMs }) => longestCallMs },
    { name: "CPU per call by HTTP, 1 caller (µs)", better: "lower", of: ({ aloneMicros }) => aloneMicros },
    { name: `CPU per call by HTTP, ${manyCallers} callers (µs)`, better: "lower", of: ({ busyMicros }) => busyMicros },
  ],
  notes: [
    "Each side's nodes run its own program of `bench actors`. The client is that of the working tree.",
    "Calls by HTTP go to a cluster of one node, after a warm-up. CPU is the processor time of all its threads.",
  ],
}
