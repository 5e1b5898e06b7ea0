/** The README's theatre as a cluster of processes, and the README's commands on it. It is the one real cluster of the quick tests. */
import { readFileSync } from "node:fs"
import { Effect } from "effect"
import { expect, it } from "vitest"
import { Theatre } from "../../examples/first-service/theatre.ts"
import { WebSocketClient } from "../../src/mod.ts"
import { boot } from "../cli/program.ts"
import { blocksOf, commandsOf, sh } from "./page.ts"
import { answers, commands } from "./readme.ts"

const theatre = "examples/first-service/theatre.ts"

it("the theatre starts as a cluster, answers the commands that the README shows, and sells a seat once", async () => {
  expect(blocksOf("README.md", "ts")).toEqual([readFileSync(theatre, "utf8")])
  expect(commandsOf("README.md")).toContain("deno run -A theatre.ts start")
  const { nodes, port, up } = boot({}, theatre)
  await up()

  const said: Array<string> = []
  for (const line of commands) {
    // These tests have no curl. http.system.test.ts runs that line as it is.
    const [, path] = /^curl localhost:7201(\S+)$/.exec(line) ?? []
    if (path === undefined) said.push(await sh(line, { SYNOD_NODES: nodes }))
    else said.push(await (await fetch(`http://127.0.0.1:${port + 100}${path}`)).text())
  }
  expect(said).toEqual(answers)

  const visit = Effect.gen(function* () {
    const { Book } = yield* Theatre.client
    yield* Book({ seat: "1A", guest: "Edsger" })
    return yield* Effect.flip(Book({ seat: "1A", guest: "Tony" }))
  })
  const client = WebSocketClient.layer({ urls: nodes.split(",").map((address) => `ws://${address}`) })
  expect(await Effect.runPromise(Effect.provide(visit, client))).toMatchObject({ _tag: "SeatTaken", by: "Edsger" })
})
