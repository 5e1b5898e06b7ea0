import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { measure } from "../../bench/fail-over/pings.ts"
import { Link } from "../../src/network/mod.ts"

const trial = { link: Link.perfect, pingInterval: 100, missedPings: 2, quiet: "10 seconds", kills: 3 } as const

it.effect("a fail-over takes the missed pings, give or take one, and only a bad link causes false ones", () =>
  Effect.gen(function* () {
    const { failOversMs, falseTakeOvers } = yield* measure(trial)
    expect(falseTakeOvers).toBe(0)
    expect(failOversMs.map((ms) => ms >= 100 && ms <= 300)).toEqual([true, true, true])
    const lossy = yield* measure({ ...trial, link: { ...Link.perfect, loss: 0.3 }, kills: 0 })
    expect(lossy.falseTakeOvers).toBeGreaterThan(0)
  }))

it.effect("a trial goes on if a backup that took over is deposed before its first commit", () =>
  Effect.gen(function* () {
    const link = { ...Link.perfect, delay: Link.logNormal(5, 1.5) }
    const { failOversMs } = yield* measure({ link, pingInterval: 50, missedPings: 2, quiet: "5 minutes", kills: 30 })
    expect(failOversMs.length).toBeGreaterThan(15)
  }))
