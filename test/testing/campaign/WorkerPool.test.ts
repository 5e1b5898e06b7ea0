/** Days that do not end. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber, Schema } from "effect"
import { TestClock } from "effect/testing"
import { Verdict, WorkerPool } from "../../../src/testing/campaign/mod.ts"
import { platform } from "../../cli/inProcess.ts"
import { verdict } from "./fixture.ts"

const day = (seed: number): WorkerPool.Task => ({ subject: "one", seed, durationMs: 60_000 })

it.effect("A day that never ends is named after 30 seconds, and given up after ten minutes", () =>
  Effect.gen(function* () {
    const slow: Array<string> = []
    const pool = WorkerPool.withDeadline(
      { size: 1, live: () => Effect.never },
      (text) => Effect.sync(() => slow.push(text)),
    )
    const living = yield* Effect.forkChild(Effect.flip(pool.live(day(7))))
    yield* TestClock.adjust("30 seconds")
    expect(slow).toEqual(["one, seed 7, has not ended after 30 s; waiting for up to 10 minutes"])
    yield* TestClock.adjust("570 seconds")
    expect((yield* Fiber.join(living)).message).toMatch(/^one, seed 7, did not end within 10 minutes/)
  }))

/** A worker that never answers seed 1, and dies of seed 2. */
const script = `while read -r task; do case $task in *'"seed":1'*) ;; *'"seed":2'*) exit 1;; *) echo "$0";; esac; done`
const answer = Schema.encodeSync(Schema.fromJsonString(Verdict.Verdict))(verdict())

it.live("A worker that was given up or has died is replaced, and its day is named", () =>
  Effect.gen(function* () {
    const pool = yield* WorkerPool.processes(1, { command: "sh", args: ["-c", script, answer] })
    yield* Fiber.interrupt(yield* Effect.forkChild(pool.live(day(1)), { startImmediately: true }))
    expect((yield* Effect.flip(pool.live(day(2)))).message).toContain("one, seed 2: it has ended")
    expect(yield* pool.live(day(3))).toEqual(verdict())
  }).pipe(Effect.provide(platform)))
