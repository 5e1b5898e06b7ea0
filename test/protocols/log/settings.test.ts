/** The settings that a replica refuses, and those just inside the limits. */
import { expect, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { majority } from "../../../src/model/Quorum.ts"
import { InvalidPace, type LeaseOptions, settle, type Tuning } from "../../../src/protocols/log/settings.ts"

type Settings = Tuning & { readonly lease?: LeaseOptions }

const settled = ({ lease, ...pace }: Settings) => settle(majority(3), pace, { lease })

const leased = (duration: number, maxClockDrift: number): Settings => ({ lease: { duration, maxClockDrift } })

const refused: ReadonlyArray<readonly [Settings, problem: string]> = [
  [{ window: 0 }, "window is 0; make it a whole number from 1"],
  [{ maxBatch: 1.5 }, "maxBatch is 1.5; make it a whole number from 1"],
  [{ maxPending: NaN }, "maxPending is NaN; make it a whole number from 1"],
  [{ maxMessageLength: 0 }, "maxMessageLength is 0; make it a whole number from 1"],
  [{ maxTransfer: -1 }, "maxTransfer is -1; make it a whole number from 1"],
  [{ keep: -1 }, "keep is -1; make it a whole number from 0"],
  [{ keep: 0.5 }, "keep is 0.5; make it a whole number from 0"],
  [{ heartbeat: 0 }, "a heartbeat every 0 ms is impossible; give more than 0"],
  [
    { electionTimeout: [900, 800] },
    "an election timeout cannot go from 900 to 800 ms; give two finite times, the shorter first",
  ],
  [
    { electionTimeout: [900, Infinity] },
    "an election timeout cannot go from 900 to Infinity ms; give two finite times, the shorter first",
  ],
  [
    { heartbeat: 300, electionTimeout: [300, 400] },
    "a follower waits only 300 ms although heartbeats come every 300 ms; let it wait for several of them",
  ],
  [
    leased(501, 0),
    "a lease cannot last 501 ms; give more than 0, and at most the shortest election timeout of 500 ms",
  ],
  [
    leased(0, 0),
    "a lease cannot last 0 ms; give more than 0, and at most the shortest election timeout of 500 ms",
  ],
  [leased(100, 1), "a clock drift of 1 is impossible; give a fraction from 0 to below 1"],
  [leased(100, -0.1), "a clock drift of -0.1 is impossible; give a fraction from 0 to below 1"],
]

for (const [settings, problem] of refused) {
  it.effect(`a replica refuses its settings: ${problem}`, () =>
    Effect.gen(function* () {
      expect(yield* Effect.exit(settled(settings))).toEqual(Exit.fail(new InvalidPace({ problem })))
    }))
}

it.effect("a replica accepts each setting at its limit", () =>
  Effect.gen(function* () {
    expect(yield* settled({ window: 1, keep: 0, electionTimeout: [300, 300], ...leased(300, 0) })).toMatchObject({
      window: 1,
      keep: 0,
      electionTimeout: { minMs: 300, maxMs: 300 },
      lease: { durationMs: 300, maxClockDrift: 0 },
    })
  }))

it.effect("a leader may be silent for the shortest election timeout, and with a failure detector for twice the longest", () =>
  Effect.gen(function* () {
    const pace: Tuning = { electionTimeout: [300, 400] }
    expect(yield* settle(majority(3), pace)).toMatchObject({ silenceMs: 300 })
    expect(yield* settle(majority(3), pace, { isTold: true })).toMatchObject({ silenceMs: 800 })
  }))
