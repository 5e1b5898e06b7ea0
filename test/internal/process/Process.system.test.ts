import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { platform } from "../../../bench/harness/platform.ts"
import { start } from "../../../src/internal/Process.ts"

it.effect("a process that has ended is reported with its last error line, even if its output closed first", () =>
  Effect.gen(function* () {
    // More than a pipe holds, so the last line is written long after the output has closed.
    const child = yield* start({ command: "sh", args: ["-c", "exec >&-; seq 200000 >&2; echo the end >&2"] })
    const { problem } = yield* Effect.flip(child.hear(Schema.Never))
    expect(problem).toMatch(/^it has ended\n[\d\n]+\n200000\nthe end$/)
  }).pipe(Effect.provide(platform)))
