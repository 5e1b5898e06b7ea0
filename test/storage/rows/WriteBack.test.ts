import { appendFileSync, rmSync } from "node:fs"
import { basename } from "node:path"
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { GrowingFiles } from "../../../src/storage/rows/WriteBack.ts"
import { temporaryDirectory } from "../sqlite/fixture.ts"

const database = Effect.map(temporaryDirectory, (directory) => {
  const files = new GrowingFiles(directory)
  return {
    grow: (name: string, mebibytes: number) =>
      appendFileSync(`${directory}/${name}`, new Uint8Array(mebibytes * 2 ** 20)),
    remove: (name: string) => rmSync(`${directory}/${name}`),
    take: () => files.take().map((path) => basename(path)),
  }
})

it.effect("a file is synced again each time that it has grown by a megabyte", () =>
  Effect.map(database, ({ grow, take }) => {
    const taken = [0.5, 0.25, 0.25, 0, 0.75, 2].map((mebibytes) => (grow("000007.sst", mebibytes), take()))
    expect(taken).toEqual([[], [], ["000007.sst"], [], [], ["000007.sst"]])
  }))

it.effect("only the four latest files of rows are looked at, however many there are", () =>
  Effect.map(database, ({ grow, take }) => {
    for (const name of ["999997.sst", "999998.sst", "999999.blob", "1000000.sst", "1000001.blob", "LOG"]) grow(name, 1)
    expect(take()).toEqual(["999998.sst", "999999.blob", "1000000.sst", "1000001.blob"])
  }))

it.effect("a file that RocksDB has removed is not synced", () =>
  Effect.map(database, ({ grow, remove, take }) => {
    grow("000007.sst", 1)
    remove("000007.sst")
    expect(take()).toEqual([])
  }))
