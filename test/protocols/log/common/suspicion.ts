import { expect, it } from "@effect/vitest"
import { Clock, Effect, Option } from "effect"
import { Link } from "../../../../src/network/mod.ts"
import { heartbeat, phiAccrual } from "../../../../src/protocols/failure-detector/mod.ts"
import type { Options } from "../../../../src/protocols/log/layer.ts"
import type { Tuning } from "../../../../src/protocols/log/settings.ts"
import { simulate } from "../../../support/simulate.ts"
import { decided, elected, machines, type Running, startAll } from "../machines.ts"

/** Election timeouts so long that only a detector can have reported the leader sooner. */
const pace: Tuning = { heartbeat: 50, electionTimeout: ["10 seconds", "10.1 seconds"] }
const silenceMs = 20_200

/** Far shorter than the random part of those timeouts, so that candidates do not split the vote. */
const links = { ...Link.perfect, delay: Link.constant(0.1) }

const started = (detector: Pick<Options, "detector">) =>
  Effect.flatMap(startAll(machines(["a", "b", "c"], { pace, ...detector })), elected)

/** How long it takes until all these nodes follow the same one of them. */
const electionMs = <const Nodes extends ReadonlyArray<Running>>(nodes: Nodes) =>
  Effect.gen(function* () {
    const before = yield* Clock.currentTimeMillis
    const isLed = Effect.map(
      Effect.forEach(nodes, ({ log }) => log.leader),
      (leaders) => nodes.some(({ machine }) => leaders.every((leader) => Option.contains(leader, machine.id))),
    )
    yield* Effect.repeat(Effect.delay(isLed, 1), { until: (isSo) => isSo })
    return (yield* Clock.currentTimeMillis) - before
  })

/** How long three nodes have no leader after it crashed. Also checks that the log continues where it ended. */
const failOverMs = (detector: Pick<Options, "detector">) =>
  simulate(
    Effect.gen(function* () {
      const [leader, ...others] = yield* started(detector)
      yield* leader.log.propose("before")
      yield* leader.machine.crash
      const ms = yield* electionMs(others)
      const [next] = others
      yield* next.log.propose("after")
      expect((yield* decided(next.log, 2)).map(({ command }) => command)).toEqual(["before", "after"])
      return ms
    }),
    { links },
  )

const detectors = [
  ["phi-accrual", phiAccrual({ every: 50 })],
  ["phi-accrual, pulled", phiAccrual({ every: 50, hearing: "pull" })],
  ["a heartbeat with a timeout", heartbeat({ every: 50, timeout: 200 })],
] as const

for (const [name, detector] of detectors) {
  it.effect(`ReplicatedLog with ${name}: a crashed leader is replaced long before the election timeout`, () =>
    Effect.gen(function* () {
      expect(yield* failOverMs({ detector })).toBeLessThan(1000)
    }))
}

it.effect("ReplicatedLog without a detector: a crashed leader is replaced only after the election timeout", () =>
  Effect.gen(function* () {
    expect(yield* failOverMs({})).toBeGreaterThan(9900)
  }))

it.effect("ReplicatedLog with a detector: a leader that restarts and no longer leads is missed in the end, though nobody suspects it", () =>
  simulate(Effect.gen(function* () {
    const [leader, ...others] = yield* started({ detector: phiAccrual({ every: 50 }) })
    yield* leader.machine.crash
    const again = { ...leader, log: yield* leader.machine.start }
    const ms = yield* electionMs([again, ...others])
    expect(ms).toBeGreaterThan(silenceMs - 100)
    expect(ms).toBeLessThan(silenceMs + 1000)
  })))

it.effect("ReplicatedLog refuses an invalid detector", () =>
  simulate(Effect.gen(function* () {
    const [a] = machines(["a", "b", "c"], { detector: phiAccrual({ window: 0 }) })
    expect(yield* Effect.flip(a.start)).toMatchObject({ _tag: "InvalidDetector" })
  })))
