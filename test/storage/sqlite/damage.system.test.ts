/** A damaged directory is refused, or holds exactly what was synced, wherever the damage is. */
import { copyFileSync, mkdtempSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { afterAll, beforeAll, describe, expect, it } from "vitest"
import { Effect, Random } from "effect"
import type { Contents, Write } from "../../../src/storage/mod.ts"
import { DirectoryRefused } from "../../../src/storage/sqlite/mod.ts"
import { between, oneOf } from "../../support/chance.ts"
import { blocks, range, replay } from "../../support/seeds.ts"
import { applyAll, change, set } from "../model.ts"
import { copyFiles, optionsFor, syncEach, using } from "./fixture.ts"

const file = "test/storage/sqlite/damage.system.test.ts"

/** The first index of the log. It moves now and then, so that most syncs only append. */
const firstAt = (i: number): number => Math.max(0, i - i % 10 - 30)

/** Appends one entry to the log. */
const added = (i: number): Write =>
  change("log", firstAt(i), i + 1, { [i]: { round: i, value: "y".repeat(100 + (i * 37) % 3000) } })

/** Syncs whose records overwrite, truncate and drop each other, so that older frames hold records that were once correct. */
const steps: ReadonlyArray<ReadonlyArray<Write>> = Array.from(
  { length: 120 },
  (_, i) =>
    i % 3 > 0 ? [added(i), set("chosen", i)] : [
      set("promised", { round: i, node: "a" }),
      set(`cell ${i % 7}`, "x".repeat(i * 13)),
      ...(i % 40 < 20 ? [set(`wide ${i % 20}`, `${i}`.repeat(1000)), change(`old log ${i % 2}`, 0, 1, { 0: i })] : []),
      added(i),
      ...(i % 9 === 6 ? [change("log", firstAt(i), i + 1, { [i - 1]: "again", [i]: "again" })] : []),
    ],
)

const upTo = (count: number): Contents => applyAll(steps.slice(0, count).flat())

describe("SqliteStorage: damage", () => {
  const root = mkdtempSync(join(tmpdir(), "synod-"))
  const data = `${root}/data`
  /** Directories after a stop or a crash, with the number of syncs that each holds. */
  const images = { "older": 60, "stopped": 80, "after a crash": 120 } as const
  type Image = keyof typeof images
  let copies = 0

  beforeAll(() => {
    using(optionsFor(data, "new"), (opened) => syncEach(opened, steps.slice(0, 40)))
    using(optionsFor(data), (opened) => {
      syncEach(opened, steps.slice(40, 60))
      copyFiles(data, `${root}/older`)
      syncEach(opened, steps.slice(60, 80))
    })
    copyFiles(data, `${root}/stopped`)
    using(optionsFor(data), (opened) => {
      syncEach(opened, steps.slice(80))
      copyFiles(data, `${root}/after a crash`)
    })
  })
  afterAll(() => rmSync(root, { recursive: true }))

  const copyOf = (image: Image): string => {
    const to = `${root}/copy ${copies++}`
    copyFiles(`${root}/${image}`, to)
    return to
  }
  /** Starts a node on the directory. Returns its contents, or the reason why it is refused. */
  const start = (directory: string): Contents | DirectoryRefused => {
    try {
      return using(optionsFor(directory), ({ storage }) => Effect.runSync(storage.load))
    } catch (cause) {
      if (cause instanceof DirectoryRefused) return cause
      throw cause
    }
  }

  it("an undamaged directory holds what was synced", () => {
    for (const image of ["older", "stopped", "after a crash"] as const) {
      expect(start(copyOf(image))).toEqual(upTo(images[image]))
    }
  })

  const damages = {
    "bits flipped": (path: string) =>
      Effect.gen(function* () {
        const bytes = readFileSync(path)
        for (let flips = yield* oneOf(1, 1, 2, 10); flips > 0; flips--) {
          const at = yield* between(0, bytes.length)
          bytes[at] = (bytes[at] ?? 0) ^ (1 << (yield* between(0, 7)))
        }
        writeFileSync(path, bytes)
      }),
    "a range zeroed": (path: string) =>
      Effect.gen(function* () {
        const bytes = new Uint8Array(readFileSync(path))
        const from = yield* between(0, bytes.length)
        bytes.fill(0, from, from + (yield* oneOf(1, 32, 512, 4096, 65536)))
        writeFileSync(path, bytes)
      }),
    "cut off": (path: string) =>
      Effect.flatMap(
        between(0, statSync(path).size),
        (length) => Effect.sync(() => truncateSync(path, length)),
      ),
    "a page written over another": (path: string) =>
      Effect.gen(function* () {
        const bytes = readFileSync(path)
        const pages = Math.max(1, Math.floor(bytes.length / 4096))
        const [from, to] = [(yield* between(0, pages - 1)) * 4096, (yield* between(0, pages - 1)) * 4096]
        bytes.copyWithin(to, from, from + 4096)
        writeFileSync(path, bytes)
      }),
    "deleted": (path: string) => Effect.sync(() => rmSync(path)),
    "from an older copy": (path: string) =>
      Effect.sync(() => copyFileSync(path.replace(/\/copy \d+\//, "/older/"), path)),
  }

  it.each(blocks(10, 60).map((seeds) => [range(seeds), seeds] as const))(
    "damage at any byte of any file is refused, or does no harm (seeds %s)",
    (_, seeds) => {
      let refused = 0
      for (const seed of seeds) {
        const [directory, image, damage, name] = Effect.runSync(Random.withSeed(
          Effect.gen(function* () {
            const image = yield* oneOf<Image>("stopped", "after a crash")
            const directory = copyOf(image)
            const [damage, harm] = yield* Random.choice(Object.entries(damages))
            const name = yield* oneOf("synod.db", "synced", "journal-0000000001", "journal-0000000001")
            yield* harm(`${directory}/${name}`)
            return [directory, image, damage, name] as const
          }),
          seed,
        ))
        const found = start(directory)
        const what = `${image}: ${name}: ${damage}; ${replay(file, seed)}`
        if (found instanceof DirectoryRefused) {
          refused++
          expect(["Damaged", "TooNew", "NotOurs"], `${what}: ${found.message}`).toContain(found.reason)
          // Nothing is lost by looking: a second start finds the same damage.
          expect(String(start(directory)), what).toBe(String(found))
        } else {
          expect(found, what).toEqual(upTo(images[image]))
          using(optionsFor(directory), (opened) => syncEach(opened, [[set("later", 1)]]))
          expect(start(directory), what).toEqual(applyAll([...steps.slice(0, images[image]).flat(), set("later", 1)]))
        }
        rmSync(directory, { recursive: true })
      }
      expect(refused).toBeGreaterThan(0)
    },
  )
})
