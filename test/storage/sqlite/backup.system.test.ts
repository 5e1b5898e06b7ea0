import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { readBackup } from "../../../src/storage/sqlite/backup.ts"
import { applyAll, change, set } from "../model.ts"
import { copyFiles, optionsFor, syncEach, temporaryDirectory, using } from "./fixture.ts"

const steps = Array.from({ length: 20 }, (_, i) => [set("count", i), change("log", 0, i + 1, { [i]: `entry ${i}` })])

/** The files of a directory, with their contents. */
const filesIn = (directory: string) =>
  new Map(readdirSync(directory).map((name) => [name, readFileSync(`${directory}/${name}`, "utf8")]))

const flip = (path: string): void => {
  const bytes = readFileSync(path)
  for (let at = 100; at < bytes.length; at += 1000) bytes[at] = (bytes[at] ?? 0) ^ 0xff
  writeFileSync(path, bytes)
}

const refusal = (directory: string) =>
  Effect.map(Effect.flip(readBackup(directory)), ({ problem, reason }) => `${reason}: ${problem}`)

describe("a copy of a node's directory", () => {
  it.effect("shows its owner and contents, whether the node was stopped or killed, and stays unchanged", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      using(optionsFor(`${root}/data`, "new"), (opened) => {
        syncEach(opened, steps)
        copyFiles(`${root}/data`, `${root}/killed`)
      })
      copyFiles(`${root}/data`, `${root}/stopped`)
      for (const copy of [`${root}/killed`, `${root}/stopped`]) {
        const before = filesIn(copy)
        expect(yield* readBackup(copy)).toEqual({
          cluster: "test",
          node: "a",
          isReplaced: false,
          contents: applyAll(steps.flat()),
        })
        expect(filesIn(copy)).toEqual(before)
      }
    }))

  it.effect("shows that its disk had replaced a lost one", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      using(optionsFor(root, "replaced"), () => undefined)
      expect(yield* readBackup(root)).toMatchObject({ isReplaced: true })
    }))

  it.effect("is refused if it is damaged, incomplete or missing, with advice that fits a copy", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      using(optionsFor(`${root}/data`, "new"), (opened) => {
        syncEach(opened, steps)
        for (const copy of ["damaged", "cut", "unmarked"]) copyFiles(`${root}/data`, `${root}/${copy}`)
      })
      flip(`${root}/damaged/journal-0000000001`)
      rmSync(`${root}/cut/journal-0000000001`)
      rmSync(`${root}/unmarked/synced`)
      for (const copy of ["damaged", "cut", "unmarked"]) {
        expect(yield* refusal(`${root}/${copy}`)).toMatch(/^Damaged: .*; use another copy, or one of another node$/)
      }
      expect(yield* refusal(`${root}/nowhere`)).toContain(
        `Empty: it holds no node's data (there is no file "synod.db")`,
      )
    }))

  it.effect("cannot be the directory of a running node", () =>
    Effect.gen(function* () {
      const root = yield* temporaryDirectory
      const running = using(optionsFor(root, "new"), () => Effect.runSync(refusal(root)))
      expect(running).toContain("InUse: a node is running on it; stop the node, copy the directory, and use the copy")
    }))
})
