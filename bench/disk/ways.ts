/**
 * Two ways to wait for the disk: on the node's thread, and with the whole disk in a worker.
 *
 * @module
 */
import type { Write } from "../../src/storage/mod.ts"
import { open } from "../../src/storage/sqlite/Directory.ts"
import { commit, optionsFor, remove } from "./directory.ts"

/** How to wait for the disk. */
export type Way = "on the thread" | "in a worker"

/** A disk. `sync` returns `undefined` if the writes are durable when it returns. */
export interface Disk {
  readonly sync: (writes: ReadonlyArray<Write>) => Promise<void> | undefined
  readonly close: () => Promise<void>
}

const onThread = (name: string): Disk => {
  const options = optionsFor(name)
  const directory = open(options)
  return {
    sync: (writes) => void commit(directory, writes),
    close: () => {
      directory.close()
      remove(options)
      return Promise.resolve()
    },
  }
}

const inWorker = async (name: string): Promise<Disk> => {
  const worker = new Worker(new URL("./diskWorker.ts", import.meta.url), { type: "module", name })
  let done: () => void = () => {}
  const answer = () => new Promise<void>((resolve) => done = resolve)
  worker.onmessage = () => done()
  await answer()
  return {
    sync: (writes) => {
      const synced = answer()
      worker.postMessage(writes)
      return synced
    },
    close: async () => {
      const closed = answer()
      worker.postMessage("close")
      await closed
      worker.terminate()
    },
  }
}

/** Makes a new disk that waits in this way. */
export const makeDisk = async (name: string, way: Way): Promise<Disk> =>
  way === "in a worker" ? await inWorker(name) : onThread(name)
