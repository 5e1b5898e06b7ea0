/** Changes of the members over HTTP. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Members } from "../../../src/mod.ts"
import { ofCluster } from "../../../src/services/http/problems.ts"
import { founder, id, ids, machines, simulate } from "../../serve/simulated.ts"

it.effect("A change that finds no majority says so, and that it may still take effect", () =>
  simulate(Effect.gen(function* () {
    const { on, site } = yield* machines({ a: founder("a"), b: founder("b"), c: founder("c") })
    yield* Effect.forEach(ids("bc"), site.crash)
    const error = yield* Effect.flip(on("a")(Members.advance({ _tag: "Remove", node: id("c") })))
    expect(Schema.encodeUnknownSync(Schema.Union(ofCluster))(error)).toMatchObject({
      status: 503,
      detail: expect.stringMatching(/may still take effect.*no majority: .* and a does not reach b, c/),
      error: { mayTakeEffect: true },
    })
  })))
