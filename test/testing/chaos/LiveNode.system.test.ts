/** The faults of a live node, and what is reported about them. */
import { readFileSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import { NodeId } from "../../../src/model/NodeId.ts"
import { sizeOf } from "../../../src/storage/sqlite/files.ts"
import * as LiveNode from "../../../src/testing/chaos/LiveNode.ts"
import { temporaryDirectory } from "../../storage/sqlite/fixture.ts"
import { needs } from "../../support/programs.ts"
import { until } from "./echo.ts"

needs("prlimit", "setpriv")

/** A node that runs the fake program with these words, and everything that was reported. */
const liveNode = Effect.fnUntraced(function* (fake: string) {
  const root = yield* temporaryDirectory
  const said: Array<string> = []
  const found: Array<string> = []
  const { node: _, ...it } = yield* LiveNode.make({
    node: NodeId.make("a"),
    program: fileURLToPath(new URL("./fakeNode.ts", import.meta.url)),
    env: { FAKE: fake },
    directory: `${root}/a`,
    log: `${root}/a.log`,
    reporter: { happened: (line) => said.push(line), violated: (line) => found.push(line), elected: () => {} },
  })
  const log = () => readFileSync(`${root}/a.log`, "utf8")
  const starts = () => log().matchAll(/started as (\w+)/g).map(([, kind]) => kind).toArray()
  yield* until(() => starts().length === 1)
  /** The last number that the node has written. */
  const number = () => {
    const file = `${root}/a/number`
    return sizeOf(file) === undefined ? 0 : Number(readFileSync(file, "utf8"))
  }
  return { ...it, said, found, starts, log, number }
})

describe("A live node", () => {
  it.live("is killed, and restarts with its disk once the last reason to be down has ended", () =>
    Effect.gen(function* () {
      const { down, found, starts } = yield* liveNode("")
      const [one, other] = [yield* down, yield* down]
      yield* one
      expect(starts()).toEqual(["new"])
      yield* other
      yield* until(() => starts().length === 2)
      expect(starts()).toEqual(["new", "existing"])
      expect(found).toEqual([])
    }))

  it.live("loses its disk, and restarts as replaced", () =>
    Effect.gen(function* () {
      const { diskLost, starts } = yield* liveNode("")
      yield* yield* diskLost
      yield* until(() => starts().length === 2)
      expect(starts()).toEqual(["new", "replaced"])
    }))

  it.live("is reported if it exits by itself, with its exit code", () =>
    Effect.gen(function* () {
      const { found } = yield* liveNode("ends")
      yield* until(() => found.length > 0)
      expect(found[0]).toContain("a exited with code 3; its last line: serves clients at")
    }))

  it.live("gets a new disk if it refuses a damaged one, as its message advises", () =>
    Effect.gen(function* () {
      const { diskDamaged, found, said, starts } = yield* liveNode("refuses and names the cure")
      const end = yield* diskDamaged("corrupt")
      expect(said).toEqual(["a refuses its disk, and says how to fix it"])
      yield* end
      yield* until(() => starts().length === 2)
      expect(starts()).toEqual(["new", "replaced"])
      expect(found).toEqual([])
    }))

  it.live.each(["damaged first", "read-only first"])(
    "may name either fix if its disk is both damaged and read-only: %s",
    (order) =>
      Effect.gen(function* () {
        const node = yield* liveNode("refuses and names the cure, that of a read-only disk first")
        const damaged = node.diskDamaged("corrupt")
        const faults = order === "damaged first" ? [damaged, node.diskReadOnly] : [node.diskReadOnly, damaged]
        for (const end of yield* Effect.all(faults)) yield* end
        yield* until(() => node.starts().length === 2)
        expect(node.starts()).toEqual(["new", "replaced"])
        expect(node.found).toEqual([])
      }),
  )

  it.live("can lose a disk that is read-only", () =>
    Effect.gen(function* () {
      const { diskLost, diskReadOnly, found, starts } = yield* liveNode("read-only")
      const [one, other] = [yield* diskReadOnly, yield* diskLost]
      yield* one
      yield* other
      yield* until(() => starts().length === 2)
      expect(starts()).toEqual(["new", "replaced"])
      expect(found).toEqual([])
    }))

  it.live("is reported if it refuses its disk without saying how to fix it", () =>
    Effect.gen(function* () {
      const { diskDamaged, found } = yield* liveNode("refuses")
      yield* diskDamaged("cut")
      expect(found).toEqual([expect.stringContaining("neither serves nor says how to fix its disk (1)")])
    }))

  it.live("is reported if it serves although its disk is read-only", () =>
    Effect.gen(function* () {
      const { diskReadOnly, found } = yield* liveNode("")
      yield* diskReadOnly
      expect(found).toEqual(["a serves although its disk is read-only"])
    }))

  it.live("fails its writes while its disk is full, may exit because of it, and can write later", () =>
    Effect.gen(function* () {
      const { diskFull, found, log, number, starts } = yield* liveNode("writes")
      const end = yield* diskFull(false)
      yield* until(() => starts().length > 1)
      expect(log()).toMatch(/file too large/i)
      yield* end
      const before = number()
      yield* until(() => number() > before)
      expect(found).toEqual([])
    }))

  it.live("fails a write once", () =>
    Effect.gen(function* () {
      const { diskFull, found, number, starts } = yield* liveNode("writes")
      yield* diskFull(true)
      yield* until(() => starts().length === 2)
      const before = number()
      yield* until(() => number() > before)
      expect(found).toEqual([])
    }))

  it.live("is paused, and continues", () =>
    Effect.gen(function* () {
      const { found, log, number, paused } = yield* liveNode("writes")
      yield* until(() => number() > 0)
      const end = yield* paused
      const [, pid] = /process (\d+)/.exec(log()) ?? []
      yield* until(() => readFileSync(`/proc/${pid}/stat`, "utf8").includes(" T "))
      yield* end
      const before = number()
      yield* until(() => number() > before)
      expect(found).toEqual([])
    }))

  it.live("is starved: it stops and continues by turns", () =>
    Effect.gen(function* () {
      const { found, log, number, starved } = yield* liveNode("writes")
      yield* until(() => number() > 0)
      const [, pid] = /process (\d+)/.exec(log()) ?? []
      const isStopped = () => readFileSync(`/proc/${pid}/stat`, "utf8").includes(" T ")
      const end = yield* starved({ stopMs: 50, runMs: 50 })
      for (const wanted of [true, false, true]) yield* until(() => isStopped() === wanted)
      yield* end
      const before = number()
      yield* until(() => number() > before)
      expect(found).toEqual([])
    }))
})
