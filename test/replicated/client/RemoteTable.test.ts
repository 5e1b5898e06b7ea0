import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { Rejected } from "../../../src/replicated/client/errors.ts"
import { tableAt } from "../../../src/replicated/client/RemoteTable.ts"

it.effect("a list that is refused after a very long key names that key as the cause", () =>
  Effect.gen(function* () {
    const query = () => Effect.fail(new Rejected({ service: "Feed", procedure: "List", problem: "it is too long" }))
    const { list } = tableAt({ query } as never, "Feed", "actors")
    expect((yield* Effect.flip(list({ after: "x".repeat(2 ** 20) }))).message).toContain("very long key")
    expect((yield* Effect.flip(list({ after: "x" }))).message).not.toContain("very long key")
  }))
