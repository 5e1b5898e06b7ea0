/** When a cluster adopts the latest rules. It then refuses a version that does not know them. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect } from "effect"
import { Members } from "@synod/synod"
import { Replica } from "../../src/replicated/mod.ts"
import { ServeParts } from "../../src/serve/node.ts"
import { addressOf, clientPortOf, type Program } from "../../src/testing/cluster/Site.ts"
import { founder, id, joiner, machines, simulate } from "./simulated.ts"

/** A node in a version that knows only rules 1. */
const older = (program: Program): Program => ({
  ...program,
  references: Context.add(program.references, ServeParts, {
    ...ServeParts.defaultValue(),
    replica: ({ host, ...options }) =>
      Replica.layer({ ...options, ...host && { host: { ...host, commonRules: () => 1 } } }),
  }),
  admission: (own) => ({
    ...own,
    introduce: (peer) => Effect.map(own.introduce(peer), ({ rules: _, ...introduction }) => introduction),
  }),
})

const refusal = (node: string) =>
  expect.stringContaining(
    `${node} runs a version that does not know rules 3, which this cluster follows: upgrade ${node}`,
  )

/** A value that needs rules 2. */
const long = "x".repeat(70_000)

describe("A cluster", () => {
  it.effect("waits for an older member, also one that is down, and never goes back afterwards", () =>
    simulate(Effect.gen(function* () {
      const programs = { a: founder("a"), b: founder("b"), c: older(founder("c")) }
      const { put, restart, site, status } = yield* machines(programs)
      yield* site.crash(id("c"))
      yield* Effect.forEach("ab", restart)
      yield* put("a", "while c is down")
      expect(yield* Effect.flip(put("a", "long", long))).toMatchObject({ _tag: "LimitExceeded", most: 65_536 })
      yield* restart("c")
      expect(yield* status("a")).toMatchObject({
        warnings: [expect.stringContaining("has not adopted rules 3")],
        applied: (yield* status("c")).applied,
      })

      programs.c = founder("c")
      yield* restart("c")
      yield* put("a", "long", long)
      yield* site.crash(id("c"))
      yield* Effect.forEach("ab", restart)
      yield* put("a", "long", long)
      programs.c = older(founder("c"))
      yield* restart("c")
      expect([(yield* status("a")).warnings, (yield* status("b")).warnings]).toEqual([[refusal("c")], [refusal("c")]])
    })))

  it.effect("refuses to add a node that does not know its rules, and says why", () =>
    simulate(Effect.gen(function* () {
      const { client, put, status } = yield* machines({
        a: founder("a", "a"),
        d: older(joiner("d", clientPortOf("a"))),
      })
      yield* put("a", "key")
      const adding = Members.change({ _tag: "Add", node: id("d"), address: addressOf("d") })
      yield* Effect.timeoutOption(Effect.provide(adding, client("a")), "10 seconds")
      expect(yield* status("a")).toMatchObject({ warnings: [refusal("d")], view: { members: [{ node: "a" }] } })
    })))
})
