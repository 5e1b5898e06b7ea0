/** Copies a checkpoint as files, between two folders in the given directory. */
import process from "node:process"
import { Effect } from "effect"
import { RocksEngine } from "../../../src/storage/rows/RocksEngine.ts"
import { Stores } from "../../../src/storage/rows/Store.ts"

const storesIn = (folder: string) =>
  new Stores(new RocksEngine(`${process.argv[2]}/${folder}`, (cause) => new Error("the disk has failed", { cause })))
const [from, to] = [storesIn("from"), storesIn("to")]
const store = from.open()
store.set("1:a", "text", 0)
await Effect.runPromise(store.checkpoint("c"))
const offer = from.files.offer("c")
let position = to.files.receive(offer, 1, 0, "")
while (typeof position === "number") {
  position = to.files.receive(offer, 1, position, from.files.chunk(offer, position, 4096))
}
console.log(position ?? "complete")
