import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { platform } from "../../bench/harness/platform.ts"
import { compose, pageOf } from "../../bench/page/page.ts"
import { suites } from "../../bench/suites.ts"

const page = pageOf(suites)

it("the page of benchmarks has a place for every suite, and for nothing else", () => {
  expect(Object.keys(page.contents)).toEqual(suites.map(({ name }) => name))
})

it.effect("docs/benchmarks.md is what the recorded results give", () =>
  Effect.gen(function* () {
    const { text } = yield* compose(page, [])
    const written = yield* (yield* FileSystem.FileSystem).readFileString(page.file)
    expect(written, "change bench/page instead of the page, and run `deno task bench page`").toBe(text)
  }).pipe(Effect.provide(platform)))
