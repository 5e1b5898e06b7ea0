import { readdirSync, readlinkSync, truncateSync } from "node:fs"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Exit } from "effect"
import { Marker } from "../../../src/storage/sqlite/Directory.ts"
import { serve } from "../../../src/storage/sqlite/serve.ts"
import { set } from "../model.ts"
import { opening, optionsFor, temporaryDirectory } from "./fixture.ts"

/** The kernel accepts writes to this file, and refuses each fsync (EINVAL). */
const unforceable = "/dev/null"

const open = (path: string): Marker => Marker.open(path, "owner", { create: true })

describe("Marker: an fsync in the background", () => {
  it.live("if it fails, the sync that started it succeeds, but all later operations fail", () =>
    Effect.gen(function* () {
      const directory = yield* opening(optionsFor(yield* temporaryDirectory, "new"))
      const marker = yield* Effect.acquireRelease(
        Effect.sync(() => open(unforceable)),
        (it) => Effect.sync(() => it.close()),
      )
      const { disk, storage } = serve({ ...directory, marker })
      for (let n = 1; n <= 16; n++) {
        storage.write([set("n", n)])
        yield* storage.sync
      }
      // The fsync runs in the background until a sync without writes reports it.
      let failed = yield* Effect.exit(storage.sync)
      while (Exit.isSuccess(failed)) {
        yield* Effect.sleep(1)
        failed = yield* Effect.exit(storage.sync)
      }
      expect(String(failed)).toMatch(/invalid argument/i)
      storage.write([set("n", 17)])
      for (const operation of [storage.sync, storage.load, disk.markWhole]) {
        expect(yield* Effect.exit(operation)).toEqual(failed)
      }
      expect(directory.records.syncs).toBe(16)
    }))

  it.live("succeeds even if the file is closed meanwhile, and then releases the file", () =>
    Effect.gen(function* () {
      const path = `${yield* temporaryDirectory}/synced`
      const isOpen = () =>
        readdirSync("/proc/self/fd").some((name) => {
          try {
            return readlinkSync(`/proc/self/fd/${name}`) === path
          } catch {
            // The descriptor with which the directory itself was listed.
            return false
          }
        })
      const marker = open(path)
      marker.write(16)
      marker.close()
      expect(isOpen()).toBe(true)
      while (isOpen()) yield* Effect.sleep(1)
      const again = open(path)
      expect(again.read()).toBe(16)
      again.close()
    }))

  it.effect("the last sync writes the count again, because a background fsync may have lost it", () =>
    Effect.gen(function* () {
      const path = `${yield* temporaryDirectory}/synced`
      const marker = open(path)
      marker.write(15)
      truncateSync(path)
      marker.sync()
      expect(marker.read()).toBe(15)
      marker.close()
    }))
})
