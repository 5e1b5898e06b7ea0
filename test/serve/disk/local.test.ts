import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Logger, Option, PlatformError, Stdio } from "effect"
import { recover, restore } from "../../../src/cli/restore.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { checkLocal } from "../../../src/serve/ServerDisk.ts"

const mounts = `/dev/vda / ext4 rw 0 0
files:/export /mnt/shared\\040files nfs4 rw 0 0
/dev/vdb /mnt/shared\\040files/local ext4 rw 0 0
//files/share /smb cifs rw 0 0
`
const realPaths: Record<string, string> = { "/link": "/smb/data", "/smb": "/smb", "/smbless": "/smbless", "/": "/" }
for (const path of ["/mnt/shared files", "/mnt/shared files/local"]) realPaths[path] = path

const files = FileSystem.layerNoop({
  readFileString: () => Effect.succeed(mounts),
  realPath: (path) =>
    realPaths[path] === undefined
      ? Effect.fail(PlatformError.systemError({ _tag: "NotFound", module: "FileSystem", method: "realPath" }))
      : Effect.succeed(realPaths[path]),
})

it.effect.each([["/mnt/shared files/a", "nfs4"], ["/smb", "cifs"], ["/link/a/b", "cifs"]] as const)(
  "a new disk on a network file system is refused, and an existing one opens with a warning: %s",
  ([directory, type]) =>
    Effect.gen(function* () {
      const problem = `is on a network file system (${type})`
      expect((yield* Effect.flip(checkLocal({ directory, disk: "new" }))).message).toContain(problem)
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
      yield* Effect.provide(checkLocal({ directory, disk: "existing" }), logger)
      expect(lines).toEqual([expect.stringContaining(problem)])
    }).pipe(Effect.provide(files)),
)

it.effect("restore and recover refuse a directory on a network file system", () =>
  Effect.gen(function* () {
    const options = { from: "backup", cluster: "next", directory: "/smb/a", protocol: Option.none() }
    const refusal = { _tag: "NotRestored", problem: expect.stringContaining("is on a network file system (cifs)") }
    expect(yield* Effect.flip(restore({ ...options, node: NodeId.make("a") }))).toMatchObject(refusal)
    expect(yield* Effect.flip(recover({ ...options, isAgreed: true }))).toMatchObject(refusal)
  }).pipe(Effect.provide([files, Stdio.layerTest({})])))

it.effect.each(["/var/lib/synod", "/smbless/a", "/mnt/shared files/local/a"])(
  "a new disk on a local file system is accepted: %s",
  (directory) =>
    Effect.gen(function* () {
      expect(yield* Effect.isSuccess(checkLocal({ directory, disk: "new" }))).toBe(true)
    }).pipe(Effect.provide(files)),
)
