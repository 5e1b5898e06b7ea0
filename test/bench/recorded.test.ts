import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { platform } from "../../bench/harness/platform.ts"
import { compose, pageOf } from "../../bench/page/page.ts"
import { suites } from "../../bench/suites.ts"

const page = pageOf(suites)

it("the page of benchmarks has a place for every suite, and for nothing else", () => {
  expect(Object.keys(page.contents)).toEqual(suites.map(({ name }) => name))
})

it.effect("both pages are what the recorded results give", () =>
  Effect.gen(function* () {
    const { headlines, text } = yield* compose(page, [])
    const files = yield* FileSystem.FileSystem
    const written = yield* Effect.forEach([page.file, page.headlines.file], (file) => files.readFileString(file))
    expect(written, "change bench/page instead of the page, and run `deno task bench page`").toEqual([text, headlines])
  }).pipe(Effect.provide(platform)))
