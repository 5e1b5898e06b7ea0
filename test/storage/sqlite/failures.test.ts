import { describe, expect, it } from "vitest"
import { explain } from "../../../src/storage/sqlite/failures.ts"

describe("Errors of the system and of SQLite are explained with a cure:", () => {
  it.each([
    ["database or disk is full", /make room/],
    ["No space left on device (os error 28)", /make room/],
    ["Disk quota exceeded (os error 122)", /make room/],
    ["Unknown system error -122: Unknown system error -122, write", /make room/],
    ["File too large (os error 27)", /raise the limit/],
    ["Read-only file system (os error 30)", /make the file system writable/],
    ["Structure needs cleaning (os error 117)", /may be undamaged: check the disk/],
    ["Unknown system error -117: Unknown system error -117, read", /may be undamaged: check the disk/],
    ["ETIMEDOUT: connection timed out, read", /may be undamaged: check the disk/],
    ["disk I/O error", /may be undamaged: check the disk/],
    ["Input/output error (os error 5)", /check the disk/],
    ["attempt to write a readonly database", /write the directory/],
    ["Permission denied (os error 13)", /write the directory/],
    ["Invalid argument (os error 22)", /on a local disk/],
  ])("%s", (message, cure) => {
    expect(explain(new Error(message))).toEqual({ isDamage: false, problem: expect.stringMatching(cure) })
    expect(explain(new Error(message)).problem).toContain(message)
  })

  it.each(["database disk image is malformed", "file is not a database", "no such table: cells"])("%s", (message) => {
    expect(explain(new Error(message))).toEqual({ isDamage: true, problem: expect.stringMatching(/as "replaced"/) })
    expect(explain(new Error(message)).problem).toContain(`its database is damaged (${message})`)
  })
})

describe.each([
  "orders",
  "anticorruption",
  "malformed: quota",
  "Corruption: x",
  "x: No space left on device (os error 28)",
])(
  "No word in a path changes what an error is taken for (%s):",
  (name) => {
    const path = `${name}/rows/open.1/000009.sst`
    it.each([
      [`Create checkpoint failed: IO error: While appending to file: ${path}: File too large`, /ulimit -f/],
      [
        `Put failed: IO error: No space left on device: While appending to file: ${path}: No space left on device`,
        /make room/,
      ],
      [`Get failed: IO error: While pread offset 0 len 9: ${path}: Input/output error`, /may be undamaged/],
      [`IO error: While open a file for random read: ${path}: Too many open files`, /ulimit -n/],
      [
        `Failed to load persisted column family options for "${name}": IO error: ${path}: Permission denied`,
        /user write/,
      ],
      [`unable to open database file: ${name}/synod.db`, /local disk/],
      [`Permission denied (os error 13): copy '${path}' -> 'b'`, /user write/],
      [`Get failed: Corruption: block checksum mismatch in ${path} offset 0 size 554`, /replaced/],
      [
        `Get failed: IO error: No such file or directory: While open a file for random read: ${path}: No such file or directory`,
        /replaced/,
      ],
    ])("%s", (message, cure) => {
      const { isDamage, problem } = explain(new Error(message))
      expect(problem.replace(message, "")).toMatch(cure)
      expect(isDamage).toBe(cure.source === "replaced")
    })
  },
)
