import { createHash } from "node:crypto"
import { readFileSync, rmSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { vi } from "vitest"
import { NodeId } from "../../../../src/model/NodeId.ts"
import type { Contents } from "../../../../src/storage/mod.ts"
import { readBackup } from "../../../../src/storage/sqlite/backup.ts"
import { filesOf } from "../../../../src/storage/sqlite/files.ts"
import * as Format from "../../../../src/storage/sqlite/format.ts"
import { Segments } from "../../../../src/storage/sqlite/Segments.ts"
import { copyFiles, journalIn, temporaryDirectory, using } from "../fixture.ts"

const digestOf = ({ cells, logs }: Contents) =>
  createHash("sha256").update([...cells, ...logs].map((one) => JSON.stringify(one)).sort().join()).digest("hex").slice(
    0,
    16,
  )

/** The disks of a stopped node and of a killed one. The digests are of what 9bf6cae3 reads from them. */
describe.each([
  { format: 4, cluster: "compat", node: "a", digest: "1612611c4bd183f8" },
  { format: 5, cluster: "compat", node: "d", digest: "4f4d5ac7091600ac" },
])("a disk of format $format", ({ cluster, digest, format, node }) => {
  const copy = Effect.map(temporaryDirectory, (directory) => {
    copyFiles(new URL(`format-${format}`, import.meta.url).pathname, directory)
    return filesOf(directory)
  })
  const start = (directory: string, as = node) =>
    using({ directory, cluster, node: NodeId.make(as) }, ({ records }) => digestOf(records.load()))

  it.effect("is converted at its first start, with all of its contents", () =>
    Effect.gen(function* () {
      const files = yield* copy
      expect(digestOf((yield* readBackup(files.directory)).contents)).toBe(digest)
      expect(() => start(files.directory, "z")).toThrow(`it belongs to node "${node}"`)
      expect(Format.read(files)).toBe(format)
      expect([start(files.directory), Format.read(files), start(files.directory)]).toEqual([digest, 7, digest])
    }))

  it.effect("is converted again if that was cut off", () =>
    Effect.map(copy, (files) => {
      const { append } = Segments.prototype
      const failing = vi.spyOn(Segments.prototype, "append").mockImplementationOnce(append).mockImplementationOnce(
        () => {
          throw new Error("No space left on device")
        },
      )
      expect(() => start(files.directory)).toThrow("make room")
      failing.mockRestore()
      expect([journalIn(files.directory).length, Format.read(files), start(files.directory)]).toEqual([
        1,
        format,
        digest,
      ])
    }))

  it.effect.each(
    [
      [`UPDATE cells SET value = '"c"' WHERE name <> 'meta'`, /the cell .* is damaged/],
      [`DELETE FROM cells WHERE name <> 'meta'`, /a record is missing/],
      [`UPDATE logs SET first_index = 99999`, /the bounds of the log .* are damaged/],
      [`UPDATE entries_1 SET value = '"c"'`, /is damaged at entry/],
      [`DELETE FROM entries_1 WHERE position = (SELECT min(position) FROM entries_1)`, /has no entry|is missing/],
    ] as const,
  )(
    "is refused if it is damaged, and stays as it is (%#)",
    ([statement, fault]) =>
      Effect.map(copy, ({ database, directory }) => {
        Format.execute(database, statement)
        const before = readFileSync(database)
        expect(() => start(directory)).toThrow(fault)
        expect([readFileSync(database).equals(before), journalIn(directory)]).toEqual([true, []])
      }),
  )
})

it.effect("the disk of a killed node is refused without its write-ahead log", () =>
  Effect.gen(function* () {
    const { directory, writeAheadLog } = filesOf(yield* temporaryDirectory)
    copyFiles(new URL("format-5", import.meta.url).pathname, directory)
    rmSync(writeAheadLog)
    expect((yield* Effect.flip(readBackup(directory))).problem).toMatch(/syncs were acknowledged, but it holds only/)
  }))
