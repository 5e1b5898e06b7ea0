/** Checks whether a program can be run, before it is run. */
import { writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { faultOf } from "../../src/cli/lock.ts"
import { temporaryDirectory } from "./program.ts"

it("a program is found by its name on the PATH or by its path, and must be executable", () => {
  const directory = temporaryDirectory()
  writeFileSync(`${directory}/text`, "", { mode: 0o600 })
  expect(["sh", "/bin/sh"].map(faultOf)).toEqual([undefined, undefined])
  expect(["no-such-program", "./no-such-program", "/bin/sh/sh"].map(faultOf)).toEqual(Array(3).fill("NotFound"))
  expect([`${directory}/text`, directory].map(faultOf)).toEqual(["PermissionDenied", "PermissionDenied"])
})
