/** Changes of the members over HTTP. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Members, Unavailable } from "../../../src/mod.ts"
import { ofChanges } from "../../../src/services/http/problems.ts"
import { founder, id, ids, machines, simulate } from "../../serve/simulated.ts"

it.effect("A change that finds no majority says so, and that it may still take effect", () =>
  simulate(Effect.gen(function* () {
    const { on, site } = yield* machines({ a: founder("a"), b: founder("b"), c: founder("c") })
    yield* Effect.forEach(ids("bc"), site.crash)
    const error = yield* Effect.flip(on("a")(Members.advance({ _tag: "Remove", node: id("c") })))
    expect(Schema.encodeUnknownSync(Schema.Union(ofChanges))(error)).toMatchObject({
      type: "urn:synod:problem:Unavailable",
      title: "The change may still take effect",
      status: 503,
      detail: expect.stringMatching(/may still take effect.*no majority: .* and a does not reach b, c/),
      error: { mayTakeEffect: true },
    })
  })))

it("A change that has reached no node says that nothing was done", () => {
  const error = new Unavailable({ problem: "no node answers", mayTakeEffect: false })
  expect(Schema.encodeUnknownSync(Schema.Union(ofChanges))(error)).toMatchObject({ title: "Nothing was done" })
})
