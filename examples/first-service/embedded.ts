/** The theatre inside a program of your own: one node of a cluster, and a client of that cluster. */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { Console, Effect, Layer } from "effect"
import { Server, ServerDisk, ServerNetwork } from "@synod/synod/serve"
import { Theatre } from "./theatre.ts"

const visit = Effect.gen(function* () {
  const theatre = yield* Theatre.client
  yield* theatre.Book({ seat: "1A", guest: "Edsger" })
  yield* Console.log(yield* theatre.Seated())
})

const directory = mkdtempSync(`${tmpdir()}/theatre-`)

// A cluster of one node, on any free ports.
const settings = { node: "a", members: "a=127.0.0.1:0:0", secret: crypto.randomUUID(), directory, disk: "new" }
const node = Server.layer({ services: [Theatre], settings }).pipe(
  Layer.provide([ServerNetwork.layerWebSocket, ServerDisk.layerSqlite]),
)

await Effect.runPromise(Effect.provide(visit, node))

rmSync(directory, { recursive: true })
