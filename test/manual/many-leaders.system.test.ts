/** The cluster of docs/many-leaders.md, as real processes. */
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { Effect, Layer, Stream } from "effect"
import { expect, it } from "vitest"
import { Server, ServerDisk, ServerNetwork } from "@synod/synod/serve"
import { mencius } from "@synod/synod/variants"
import { read } from "../../src/serve/backup/Reader.ts"
import { command } from "../cli/inProcess.ts"
import { addressesAt, freePorts, run, synod, temporaryDirectory } from "../cli/program.ts"
import { decided as someSlots, fileOf } from "../serve/backup/fixture.ts"

it("takes writes at every node, keeps them through kill -9, and has a backup that another protocol restores", async () => {
  const [directory, port] = [temporaryDirectory(), freePorts()]
  const { printed, shown } = run([
    "start",
    "--protocol",
    "mencius",
    "--port",
    `${port}`,
    "--directory",
    `${directory}/old`,
  ])
  const urlAt = (node: number) => `http://127.0.0.1:${port + 100 + node}/v1/kv/soup`
  const headers = { "content-type": "application/json" }
  const put = async (node: number, value: string) =>
    (await fetch(urlAt(node), { method: "PUT", headers, body: JSON.stringify({ value }) })).ok
  for (const node of "abc") await printed(new RegExp(`^${node} .*serves clients`))
  expect(await Promise.all([0, 1, 2].map((node) => put(node, "leek")))).toEqual([true, true, true])

  process.kill(Number((await printed(/^a .* process (\d+)/))[1]), "SIGKILL")
  expect(await put(1, "tomato")).toBe(true)
  await shown((lines) => lines.filter((line) => /^a .*serves clients/.test(line))[1])
  expect(await (await fetch(urlAt(0))).json()).toMatchObject({ value: "tomato", version: 4 })

  expect(await (await fetch(new URL("/ready", urlAt(1)))).text()).toBe("ready\n")
  expect(JSON.stringify(await synod("status", "--nodes", addressesAt(port)))).toContain("rules 3 (uses 2)")

  await synod("backup", `${directory}/file`, "--nodes", addressesAt(port))
  // It holds a snapshot and no calls, so no later handler can change its data.
  const { decided } = await Effect.runPromise(read(Stream.succeed(readFileSync(`${directory}/file`))))
  expect(decided.slots).toEqual([])
  expect(decided.snapshot.parts.join("")).toContain("tomato")
  for (const source of [["--from", `${directory}/file`], ["--nodes", addressesAt(port)]]) {
    expect(await command("preflight", ...source))
      .toMatchObject({ code: 0, out: expect.stringContaining("cannot tell whether a handler has changed") })
  }
  const restore = ["restore", "--from", `${directory}/file`, "--cluster", "new", "--node", "a"]
  expect(await synod(...restore, "--directory", `${directory}/new`, "--protocol", "multi-paxos")).toMatchObject({
    code: 0,
  })
})

it("restores and exports calls only if the operator says that their handlers are the same", async () => {
  const directory = temporaryDirectory()
  writeFileSync(
    `${directory}/file`,
    fileOf({ ...someSlots, slots: [[{ seen: 0, seenMs: 0 }]] }, { protocol: "mencius" }),
  )
  const restore = ["restore", "--from", `${directory}/file`, "--cluster", "new", "--node", "a"]
  const args = [...restore, "--directory", `${directory}/new`, "--protocol", "raft"]
  expect(await command(...args)).toMatchObject({ code: 1, err: expect.stringContaining("pass --same-handlers") })
  expect(await command(...args, "--same-handlers")).toMatchObject({ code: 0 })
  const exporting = ["export", "Shop.orders", "--from", `${directory}/file`]
  expect(await command(...exporting)).toMatchObject({ code: 1, err: expect.stringContaining("pass --same-handlers") })
  expect((await command(...exporting, "--same-handlers")).err).not.toContain("--same-handlers")
})

it("names a cure that works for a disk that is missing or damaged", async () => {
  const [directory, port] = [temporaryDirectory(), freePorts()]
  const members = ["a", "b", "c"].map((node, at) => `${node}=127.0.0.1:${port + at}:${port + 100 + at}`).join()
  const settings = { cluster: "shop", node: "a", protocol: "mencius", secret: "s".repeat(32), members, directory }
  const start = Server.layer({ settings, protocols: [mencius] }).pipe(
    Layer.provide([ServerNetwork.layerWebSocket, ServerDisk.layerSqlite]),
    Layer.launch,
  )
  await expect(Effect.runPromise(start)).rejects.toThrow(/holds no data.*--disk new\). Under mencius.*lost-disk\)$/)
  writeFileSync(`${directory}/synod.db`, "x".repeat(8192))
  await expect(Effect.runPromise(start)).rejects.toThrow(/^(?!.*replaced).*"synced".* is missing. Under mencius/)
})
