/** The page on changing the members, followed on six machines while one client writes and watches. */
import { spawn } from "node:child_process"
import process from "node:process"
import { chmodSync, existsSync, mkdirSync, writeFileSync } from "node:fs"
import { Effect, Fiber, ManagedRuntime, Stream } from "effect"
import { expect, it, onTestFinished } from "vitest"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { follow, freePorts, type Running, running, synodItself, temporaryDirectory } from "../cli/program.ts"
import { blocksOf, commandsOf, sh } from "./page.ts"

it("the commands of the page replace every machine and the protocol under a client, and recover from one survivor", async () => {
  const root = temporaryDirectory()
  const ports = [freePorts(), freePorts()].flatMap((port) => [port, port + 1, port + 2])
  const portOf = (machine: string) => ports[Number(machine) - 1] ?? 0
  /** A text of the page as it is for one of these nodes. */
  const at = (name: string, text: string) =>
    text.replaceAll(/(?<=[\s"])\/(etc|var)\b/g, `${root}/${name}/$1`)
      .replaceAll(/10\.0\.0\.(\d):7100:7200/g, (_, machine) => `127.0.0.1:${portOf(machine)}:${portOf(machine) + 100}`)
      .replaceAll(/10\.0\.0\.(\d):7200/g, (_, machine) => `127.0.0.1:${portOf(machine) + 100}`)
      .replaceAll("0.0.0.0", "127.0.0.1")
  const urlOf = (machine: number) => at("", `http://10.0.0.${machine}:7200`)
  writeFileSync(`${root}/synod`, `#!/bin/sh\nexec ${running(synodItself).map((word) => `"${word}"`).join(" ")} "$@"\n`)
  chmodSync(`${root}/synod`, 0o755)
  const [settings = ""] = blocksOf("docs/operating.md", "toml")
  for (const name of "abcde") {
    const own = settings.replace(`node = "a"`, `node = "${name}"`)
    mkdirSync(`${root}/${name}/etc`, { recursive: true })
    writeFileSync(`${root}/${name}/etc/synod.toml`, at(name, name < "d" ? own : own.replace(/^members.*$/m, "")))
  }
  const env = {
    PATH: `${root}:${process.env["PATH"]}`,
    NO_COLOR: "1",
    SYNOD_NODES: [urlOf(1), urlOf(4)].join(),
    SYNOD_SECRET: "correct horse battery staple",
    // A node counts as away if it does not report within this time, and other tests keep the machine busy.
    SYNOD_ELECTION_TIMEOUT_MIN: "2 seconds",
    SYNOD_ELECTION_TIMEOUT_MAX: "3 seconds",
  }
  const run = (command: string, name = "") => sh(at(name, command), env)
  const start = (name: string, command: string): Running =>
    follow(
      spawn("sh", ["-c", `exec ${at(name, command)}`], {
        env: { ...process.env, ...env },
        stdio: ["ignore", "pipe", "pipe"],
      }),
    )
  // operating.system.test.ts replaces a disk.
  const lines = commandsOf("docs/members.md").filter((line) => !line.endsWith("--disk replaced"))
  const next = () => lines.shift() ?? expect.unreachable("the page has fewer commands")

  const found = (name: string) => start(name, "synod serve --config /etc/synod.toml --disk new")
  const [a, b, c] = [found("a"), found("b"), found("c")]
  await Promise.all([a, b, c].map((node) => node.printed(/leads|follows/)))
  const client = ManagedRuntime.make(WebSocketClient.layer({ urls: [1, 2, 3].map(urlOf), timeout: "1 minute" }))
  onTestFinished(() => client.dispose())
  let written = 0
  const write = () =>
    client.runPromise(Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: `key${++written}`, value: "v" })))
  const watched = client.runFork(
    Effect.flatMap(ReplicatedClient, ({ watch }) => Stream.runCollect(Stream.take(watch(KeyValue.name, 1), 7))),
  )
  await write()
  expect((await run(next())).match(/in sync/g)).toHaveLength(3)

  const d = start("d", next())
  await d.printed(/waiting to join: the cluster does not list d yet/)
  expect(await run(next())).toMatch(/done, in view 3: d is a member; the members are a, b, c, d$/)
  await write()

  expect(await run(next())).toMatch(/the members are b, c, d$/)
  await a.printed(/was removed from the cluster/)
  expect((await fetch(`${urlOf(1)}/ready`, { method: "HEAD" })).status).toBe(503)
  await a.stop()
  await write()

  await c.stop("SIGKILL")
  await write()
  const refused = await fetch(`${urlOf(2)}/v1/members/changes`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ _tag: "Remove", node: "b" }),
  })
  expect(await refused.json()).toMatchObject({ status: 409, detail: expect.stringContaining("c would be away") })
  const e = start("e", next())
  expect(await run(next())).toMatch(/the members are b, d, e$/)
  await write()

  await b.stop()
  const moving = start("", next())
  await moving.printed(/waiting for b to start/)
  const moved = start("b", next())
  expect(await moving.ended).toBe(0)

  for (const protocol of ["raft", "multi-paxos"]) {
    expect(await run(next())).toContain(`the cluster runs ${protocol}`)
    await write()
  }
  expect((await client.runPromise(Fiber.join(watched))).map(({ index }) => index)).toEqual([1, 2, 3, 4, 5, 6, 7])
  const status = JSON.parse(await run("synod status --json"))
  expect(status.map(({ node }: { node: string }) => node).sort()).toEqual(["b", "d", "e"])

  const keysAtD = async () => (await (await fetch(`${urlOf(4)}/v1/kv`)).json()).entries
  expect(await keysAtD()).toHaveLength(written)
  await client.dispose()
  await Promise.all([moved.stop("SIGKILL"), e.stop("SIGKILL")])
  await d.stop()
  const recover = next()
  await expect(run(`echo no | ${recover}`, "d")).rejects.toThrow(/may lose writes.*nothing was changed/s)
  expect(existsSync(`${root}/d/var/lib/synod-2`)).toBe(false)
  const [serve = ""] = /synod serve .*/.exec(await run(`echo yes | ${recover} 2>&1`, "d")) ?? []
  await start("d", serve.replace("HOST:PEER-PORT:CLIENT-PORT", "10.0.0.4:7100:7200")).printed(/leads/)
  expect(await keysAtD()).toHaveLength(written)
  expect(lines).toEqual([])
})
