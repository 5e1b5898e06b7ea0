/** Nodes by each protocol, as they are deployed, and what they say of a disk or a peer that runs another. */
import process from "node:process"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Effect, FileSystem } from "effect"
import { describe, expect, it } from "vitest"
import * as Membership from "../../src/model/Membership.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { Members } from "../../src/serve/membership/Members.ts"
import { sqliteLayer } from "../../src/serve/ServerDisk.ts"
import { load } from "../../src/serve/settings/load.ts"
import { Storage, type Write } from "../../src/storage/mod.ts"
import { membersOf } from "../serve/fixture.ts"
import { serveThree } from "../serve/served.ts"
import { change, set } from "../storage/model.ts"
import { command } from "./inProcess.ts"
import { addressesAt, freePorts, run, temporaryDirectory } from "./program.ts"

/** Asks until it is done, as a leader may have to be elected first. */
const ask = async (method: string, url: string, body: object): Promise<void> => {
  const request = { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) }
  while (true) {
    const response = await fetch(url, request)
    await response.body?.cancel()
    if (response.ok) return
    expect(response.status).toBeGreaterThanOrEqual(500)
  }
}

describe("a cluster that is deployed with another protocol than the usual", () => {
  it.each(["raft", "viewstamped"])(
    "serves every service by %s, and keeps all while its nodes restart",
    async (protocol) => {
      let uses = 0
      const useAll = async (address: string): Promise<void> => {
        const [at, name, timeToLiveMs] = [`http://${address}/v1`, `name${uses++}`, 10_000]
        await ask("PUT", `${at}/kv/${name}`, { value: address })
        await ask("POST", `${at}/locks/${name}/claims`, { timeToLiveMs })
        await ask("POST", `${at}/elections/${name}/candidates`, { timeToLiveMs, candidate: address })
      }
      const cluster = await serveThree(temporaryDirectory(), () => ({ protocol }), useAll)
      await cluster.restart(() => ({}))
      const { code, out } = await command("kv", "range", "--nodes", cluster.addresses.join())
      expect(code).toBe(0)
      expect(out.split("\n")).toHaveLength(uses)
    },
  )

  it("is booted by synod start --protocol", async () => {
    const port = freePorts()
    const start = ["start", "--directory", temporaryDirectory(), "--port", `${port}`]
    const cluster = run([...start, "--protocol", "raft"])
    await cluster.printed(/leads, 1/)
    const put = ["kv", "put", "name", "Ada", "--timeout", "60 seconds", "--nodes", addressesAt(port)]
    expect(await command(...put)).toMatchObject({ code: 0, err: "" })
    await cluster.stop()
    const other = run(start)
    await other.printed(/belongs to a cluster that runs raft, and this node was to run multi-paxos/)
  })

  it("is booted by synod start with a view service beside it, and fails over to its only backup", async () => {
    const port = freePorts()
    const flags = ["--protocol", "primary-backup", "--view-service", "local", "--nodes", "2"]
    const cluster = run(["start", "--directory", temporaryDirectory(), "--port", `${port}`, ...flags])
    const [, primary, backup] = await cluster.printed(/primary (\w), backup (\w)/)
    const at = ["--timeout", "60 seconds", "--nodes", addressesAt(port)]
    expect(await command("kv", "put", "name", "Ada", ...at)).toMatchObject({ code: 0 })
    const [, pid] = await cluster.printed(new RegExp(`^${primary} │ process (\\d+)`))
    process.kill(Number(pid), "SIGKILL")
    await cluster.printed(new RegExp(`view \\d+: primary ${backup}`))
    expect(await command("kv", "get", "name", ...at)).toMatchObject({ code: 0, out: "Ada" })
  })
})

/** Starts node a on a disk with this on it, as far as to its members. */
const started = <A>(
  protocol: string,
  writes: ReadonlyArray<Write>,
  use: (members: Members["Service"]) => Effect.Effect<A, string>,
) =>
  Effect.gen(function* () {
    const { makeTempDirectoryScoped } = yield* FileSystem.FileSystem
    const flags = {
      node: "a",
      members: "a=h:1:2,b=h:3:4,c=h:5:6",
      secret: "x".repeat(32),
      directory: `${yield* makeTempDirectoryScoped()}/a`,
      disk: "new",
      protocol,
    }
    const settings = yield* load({ flags, environment: {} })
    return yield* Effect.gen(function* () {
      const { sync, write } = yield* Storage
      write(writes)
      yield* sync
      return yield* Effect.provide(Effect.flatMap(Members, use), membersOf(settings))
    }).pipe(Effect.provide(sqliteLayer(settings)))
  }).pipe(
    Effect.match({
      onFailure: (error) => typeof error === "string" ? error : error.message,
      onSuccess: () => "started",
    }),
    Effect.scoped,
    Effect.provide(NodeFileSystem.layer),
    Effect.runPromise,
  )

describe("a node", () => {
  const disks: ReadonlyArray<readonly [string, ReadonlyArray<Write>]> = [
    ["multi-paxos", [set("Replica.promised/", { round: 1, node: "b" }), change("Replica.log/", 0, 0, {})]],
    ["raft", [set("Replica.firstProtocol/", "raft"), set("Replica.term/", 1)]],
    ["viewstamped", [set("Replica.firstProtocol/", "viewstamped"), set("Replica.whole/", false)]],
  ]
  it.each(disks)("starts on a disk of %s by that protocol alone, and says how to change it", async (name, writes) => {
    for (const protocol of ["multi-paxos", "raft", "viewstamped"]) {
      const said = await started(protocol, writes, () => Effect.void)
      if (protocol === name) expect(said).toBe("started")
      else {expect(said).toContain(
          `runs ${name}, and this node was to run ${protocol}: start it with ${name}. To change`,
        )}
    }
  })

  it("refuses a peer that runs another protocol, and takes one of an earlier version for Multi-Paxos", async () => {
    const told = Membership.introduce({
      node: NodeId.make("b"),
      membership: Membership.make(["a", "b", "c"].map((name) => NodeId.make(name)), "disk of b"),
      past: "new",
    }, NodeId.make("a"))
    const meeting = (protocol: string, introduction: Membership.Introduction) =>
      started(protocol, [], ({ admission }) => admission.meet(NodeId.make("b"), introduction))
    expect(await meeting("raft", { ...told, protocol: "raft" })).toBe("started")
    expect(await meeting("multi-paxos", told)).toBe("started")
    expect(await meeting("multi-paxos", { ...told, protocol: "raft" })).toBe(
      `b runs raft, and this node multi-paxos: give all nodes the same "protocol"`,
    )
    expect(await meeting("raft", told)).toBe(
      `b runs multi-paxos, and this node raft: give all nodes the same "protocol"`,
    )
  })
})
