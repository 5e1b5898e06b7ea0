import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { succession } from "../../../src/testing/builtin/worlds/views.ts"
import { Explore } from "../../../src/testing/explore/mod.ts"
import { pinned } from "../../support/pinned.ts"
import * as worlds from "./worlds.ts"

it.effect.each(
  [
    ["a change is asked for twice, and a node crashes", worlds.twice, pinned(71)],
    ["two leaders propose different successors", worlds.twoAtOnce, pinned(11_905)],
    ["the leader dies at any step of a change of members and protocol", worlds.lostLeader, pinned(157_267)],
    ["a machine with an empty disk takes the name of the leader", worlds.reusedName, pinned(624_024)],
    ["a node is removed, misses a view, and is added again", worlds.away, pinned(3367)],
  ] as const,
)("views, explored to the end: %s", ([name, world, states]) =>
  Effect.gen(function* () {
    const report = yield* Explore.check(succession(name, world))
    expect(report).toMatchObject({ verdict: "holds", counterexamples: [], unreached: [] })
    states.expect(report.states)
  }))
