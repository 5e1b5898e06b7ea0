/** What the log says of actors that have trouble. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { loggedTo } from "../support/loggedTo.ts"
import { Inbox, inbox, Refused, room, run, script } from "./fixture.ts"

const services = [room(), inbox(() => new Refused())]

/** The warnings of the nodes during a call, and for three seconds after it. */
const warningsOf = Effect.fnUntraced(function* (call: ReturnType<typeof run>, level = "Warn") {
  const lines: Array<string> = []
  const cluster = TestCluster.layer({ services, timeLimits: true })
  yield* loggedTo(lines, Effect.provide(Effect.andThen(call, Effect.sleep("3 seconds")), cluster))
  return lines.filter((line) => line.startsWith(level))
})

it.effect("many failed messages are logged up to a budget, and the rest are counted", () =>
  Effect.gen(function* () {
    const puts = Effect.forEach(Array(100).keys(), (n) => Inbox.send(`${n}`).Put({ text: "no" }), { discard: true })
    expect(yield* warningsOf(run(() => puts))).toEqual([
      expect.stringMatching(/the message Inbox.Put from .* has failed/),
      "Warn: warnings about Inbox.Put that were not logged: 99",
    ])
  }))

it.effect("a fast timer that keeps failing is logged once per second, and hides no other procedure", () =>
  Effect.gen(function* () {
    const failing = script(() => new Refused())
    const lines = yield* warningsOf(run(function* (room) {
      yield* room.timer("fast", { every: 20 }).Run(failing)
      yield* Inbox.send("a", { after: 500 }).Put({ text: "no" })
    }))
    expect(lines.filter((line) => line.includes("the timer Room.Run"))).toHaveLength(3)
    expect(lines.filter((line) => line.includes("the message Inbox.Put"))).toHaveLength(1)
  }))

it.effect("the log names the cure for a handler that uses a client", () =>
  Effect.gen(function* () {
    const lines = yield* warningsOf(Effect.ignoreCause(run(() => Inbox.client as never)), "Error")
    expect(lines).toEqual([expect.stringMatching(/a defect in Room.Run.* reach an actor with send or local/)])
  }))

it.effect.each([[400, 0], [3000, 1]] as const)(
  "a run of %d ms gets %d warnings that name it",
  ([ms, count]) =>
    Effect.gen(function* () {
      const lines = yield* warningsOf(run(() => Effect.sync(() => busyFor(ms))))
      expect(lines.filter((line) => /a run of Room.Run for .*hall.* took 3\.0 s/.test(line))).toHaveLength(count)
      expect(lines.filter((line) => line.includes(" took "))).toHaveLength(count)
    }),
)
