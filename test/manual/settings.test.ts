/** The settings that the pages show are settings that a node takes. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { globSync } from "node:fs"
import { load } from "../../src/serve/settings/load.ts"
import { blocksOf } from "./page.ts"

const flags = { node: "a", members: "a=127.0.0.1:0:7200", secret: "x".repeat(32), directory: "/data" }

const blocks = globSync("docs/*.md").flatMap((page) => blocksOf(page, "toml").map((text) => ({ page, text })))

it("there are pages with settings", () => {
  expect(blocks.map(({ page }) => page)).toEqual(expect.arrayContaining(["docs/operating.md", "docs/security.md"]))
})

it.effect.each(blocks)("$page: a node takes these settings", ({ text }) =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const file = yield* files.makeTempFileScoped()
    yield* files.writeFileString(file, text)
    const named = Array.from(text.matchAll(/^(\w+) = /gm), ([, name]) => name)
    const others = Object.fromEntries(Object.entries(flags).filter(([name]) => !named.includes(name)))
    expect(Object.keys(yield* load({ flags: others, environment: {}, file }))).toEqual(expect.arrayContaining(named))
  }).pipe(Effect.provide(NodeFileSystem.layer)))
