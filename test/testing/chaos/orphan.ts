/** A stand-in for `synod chaos`: it starts one node, prints its process id, and waits until it is killed. */
import process from "node:process"
import { Effect } from "effect"
import { fileURLToPath } from "node:url"
import { startNodeProcess } from "../../../src/testing/chaos/LiveNode.ts"

const [directory = ""] = process.argv.slice(2)

const program = Effect.gen(function* () {
  const { pid } = yield* startNodeProcess({
    program: fileURLToPath(new URL("./fakeNode.ts", import.meta.url)),
    env: { SYNOD_DIRECTORY: `${directory}/a`, SYNOD_DISK: "new" },
    log: `${directory}/a.log`,
    line: (line) => line.includes("serves") && console.log(`node ${pid}`),
  })
  yield* Effect.never
})

await Effect.runPromise(Effect.scoped(program))
