/** The world in which a reader of the stepper's page is free. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { type Protocol, Raft } from "../../../src/protocols/mod.ts"
import { allWorlds } from "../../../src/testing/worlds/standard/standardWorlds.ts"
import { reading } from "../stepper/reader.ts"

const open = (protocol: Protocol) =>
  Effect.flatMap(allWorlds(protocol, {}), ({ free }) => reading(free, { maxStates: 300 }))

it.effect("pre-votes, heartbeats and forwarded proposals are real, and any node may crash again and again", () =>
  Effect.gen(function* () {
    const reader = yield* open(Raft.raft)
    const steps = [
      /^Fire Election at c/,
      /^Deliver PreVote .* to a$/,
      /^Deliver PreVoted /,
      /^Deliver RequestVote .* to a$/,
      /^Deliver Vote/,
      /^Fire Heartbeat at c/,
      /^Deliver Heartbeat .* to b$/,
      /^Send Propose from client x.* to b$/,
      /^Deliver Propose from b.* to c$/,
    ]
    for (const step of steps) yield* reader.press(reader.buttons().find((words) => step.test(words)) ?? String(step))
    const appended = reader.pageState.trace.events.filter((event) =>
      event._tag === "Changed" && event.self === "Raft@c"
    )
    expect(JSON.stringify(appended.at(-1))).toContain('"x"')
    yield* reader.press("Crash and restart c", "Crash and restart b", "Crash and restart c", "Crash for good a")
    const { notice } = yield* reader.go("search")
    expect(notice?.text).toMatch(/reached its limit after 300 states. This proves nothing/)
  }))

it.effect("a protocol that does not claim to tolerate crashes gets none", () =>
  Effect.gen(function* () {
    const reader = yield* open({ ...Raft.raft, bears: [] })
    expect(reader.buttons().filter((words) => words.startsWith("Crash"))).toEqual([])
  }))
