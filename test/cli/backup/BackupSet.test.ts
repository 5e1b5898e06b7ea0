/** The directory that holds the backup of several partitions. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as BackupSet from "../../../src/cli/backup/BackupSet.ts"
import { writing } from "../../../src/internal/files.ts"
import { temporaryDirectory } from "../program.ts"

it.effect("the later of two first backups to one path is refused in words, and the earlier one stays", () =>
  Effect.gen(function* () {
    const directory = temporaryDirectory()
    const target = join(directory, "backup")
    const membersOf = (digit: string) =>
      [0, 1].map((partition) => ({ partition, clusterId: `c${partition}`, sha256: digit.repeat(64) }))
    const commit = (digit: string) => {
      const draft = join(directory, digit)
      mkdirSync(draft)
      for (const partition of ["0", "1"]) writeFileSync(join(draft, partition), digit)
      return writing(target, () => BackupSet.commit(draft, membersOf(digit), target, []))
    }
    yield* commit("a")
    expect((yield* Effect.flip(commit("b"))).problem).toBe(
      "a directory with this name already exists, and is not empty",
    )
    expect(yield* BackupSet.membersOf(target)).toEqual(membersOf("a"))
  }))
