/** A cluster loses all disks, and is restored from the copy of one. */
import { chmodSync, readdirSync, rmSync } from "node:fs"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { Console, Effect, Fiber, Option, Schema, Stdio } from "effect"
import { describe, expect, it } from "vitest"
import * as Restore from "../../src/cli/restore.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import type { Write } from "../../src/storage/mod.ts"
import { applyAll, change, set } from "../storage/model.ts"
import { copyFiles, optionsFor, syncEach, using } from "../storage/sqlite/fixture.ts"
import { needs } from "../support/programs.ts"
import { command } from "./inProcess.ts"
import { addressesAt, freePorts, outputAsUser, run, type Running, synod, temporaryDirectory } from "./program.ts"

needs("setpriv")

const names = ["a", "b", "c"]

/** Three nodes of a cluster. Their disks are in a directory with the cluster's name. */
interface Cluster {
  readonly cluster: string
  readonly port: number
  readonly root: string
}

const diskOf = ({ cluster, root }: Omit<Cluster, "port">, name: string): string => `${root}/${cluster}/${name}`

const serve = (of: Cluster, name: string, disk: "new" | "existing", directory = diskOf(of, name)): Running =>
  run([
    ...["serve", "--node", name, "--cluster", of.cluster, "--directory", directory, "--disk", disk],
    ...["--secret", "x".repeat(32), "--members"],
    names.map((name, index) => `${name}=127.0.0.1:${of.port + index}:${of.port + 100 + index}`).join(","),
  ])

/** Starts all three, and returns them once each knows a leader. */
const serveAll = async (of: Cluster, disk: "new" | "existing") => {
  const nodes = new Map(names.map((name) => [name, serve(of, name, disk)]))
  const all = [...nodes.values()]
  await Promise.all(all.map((node) => node.printed(/leads|follows/)))
  return { stop: (name: string) => nodes.get(name)?.stop(), stopAll: () => Promise.all(all.map((node) => node.stop())) }
}

/** Writes numbers, several at a time, until it is stopped. Records which were acknowledged. */
const load = (nodes: string) => {
  const acknowledged = new Set<string>()
  const readers = new Set<() => void>()
  let next = 0
  const writer = Effect.gen(function* () {
    const store = yield* KeyValue.client
    while (true) {
      const key = `number/${next++}`
      yield* store.Put({ key, value: key })
      acknowledged.add(key)
      for (const reader of readers) reader()
    }
  })
  const urls = nodes.split(",").map((address) => `ws://${address}`)
  const fiber = Effect.runFork(
    Effect.all(Array.from({ length: 8 }, () => writer), { concurrency: "unbounded" }).pipe(
      Effect.provide(WebSocketClient.layer({ urls })),
    ),
  )
  return {
    acknowledged,
    /** Waits until this many are acknowledged. */
    reached: (count: number) =>
      new Promise<void>((resolve) => {
        const reader = () => {
          if (acknowledged.size < count) return
          readers.delete(reader)
          resolve()
        }
        readers.add(reader)
        reader()
      }),
    stop: () => Effect.runPromise(Fiber.interrupt(fiber)),
  }
}

const entry = (command: string) => ({ ballot: { round: 1, node: "a" }, commands: [command] })

/** A log of three slots. Two of them are known to be decided. */
const known: ReadonlyArray<Write> = [
  change("Replica.log/", 0, 3, { 0: entry("x"), 1: entry("y"), 2: entry("z") }),
  set("Replica.promised/", { round: 1, node: "a" }),
  set("Replica.chosen/", 2),
]

const Report = Schema.fromJsonString(Schema.Struct({
  node: Schema.String,
  cluster: Schema.String,
  of: Schema.Struct({ node: Schema.String, cluster: Schema.String }),
  snapshotEnd: Schema.Int,
  logEnd: Schema.Int,
  dropped: Schema.Int,
  contents: Schema.String,
}))

/** The status of the nodes. Those that answer know the leader. */
const Standings = Schema.fromJsonString(Schema.Array(Schema.Struct({ leader: Schema.optionalKey(Schema.String) })))

/** The current leader, according to the nodes that answer. */
const leaderAmong = async (nodes: string) => {
  const { out } = await command("status", "--json", "--nodes", nodes)
  return Schema.decodeUnknownSync(Standings)(out).flatMap(({ leader }) => leader ?? [])[0] ?? "none"
}

const restore = (from: string, cluster: string, node: string, directory: string, ...more: ReadonlyArray<string>) =>
  synod("restore", "--from", from, "--cluster", cluster, "--node", node, "--directory", directory, ...more)

describe("synod restore", () => {
  it("restores everything that a leader had acknowledged when it was stopped under load", async () => {
    const root = temporaryDirectory()
    const copy = `${root}/copy`
    const old = { cluster: "old", port: freePorts(), root }
    const before = await serveAll(old, "new")
    const writing = load(addressesAt(old.port))
    await writing.reached(500)
    const name = await leaderAmong(addressesAt(old.port))
    const stopped = before.stop(name)
    const acknowledged = [...writing.acknowledged]
    await stopped
    copyFiles(diskOf(old, name), copy)
    // The others continue, and everything that they acknowledge from now on is lost.
    await writing.reached(writing.acknowledged.size + 100)
    await writing.stop()
    await before.stopAll()
    rmSync(`${root}/old`, { recursive: true })

    const next = { cluster: "next", port: freePorts(), root }
    const reports: Array<typeof Report.Type> = []
    for (const node of names) {
      const { code, out } = await restore(copy, "next", node, diskOf(next, node), "--json")
      expect(code).toBe(0)
      reports.push(Schema.decodeUnknownSync(Report)(out))
    }
    expect(reports.map(({ node }) => node)).toEqual(names)
    expect(new Set(reports.map(({ contents }) => contents)).size).toBe(1)
    expect(reports[0]).toMatchObject({ cluster: "next", of: { node: name, cluster: "old" }, snapshotEnd: 0 })

    const after = await serveAll(next, "existing")
    const at = addressesAt(next.port)
    const { out } = await command("kv", "range", "--prefix", "number/", "--nodes", at)
    const found = new Set(out.split("\n").map((line) => line.split("\t")[0]))
    expect(acknowledged.filter((key) => !found.has(key))).toEqual([])
    expect(await command("kv", "put", "name", "Ada", "--nodes", at)).toMatchObject({ code: 0 })
    expect(await command("kv", "get", "name", "--nodes", at)).toMatchObject({ code: 0, out: "Ada" })

    // The node of the old cluster comes back, at the name and address of a new one.
    await after.stop(name)
    const ghost = serve({ ...next, cluster: "old" }, name, "existing", copy)
    await Promise.all([ghost.printed(/belongs to another cluster/), ghost.printed(/serves clients/)])
    // A new client cannot know which of the two clusters is meant. On a busy machine it may miss a node that is slow.
    const get = () => command("kv", "get", "name", "--nodes", at, "--timeout", "3 seconds")
    await expect.poll(get, { interval: 0, timeout: 60_000 }).toMatchObject({
      code: 1,
      err: expect.stringContaining("give the addresses of one cluster"),
    })
    expect(await command("kv", "get", "name", "--nodes", at, "--cluster", next.cluster)).toMatchObject({
      code: 0,
      out: "Ada",
    })
    await ghost.stop()
    expect(ghost.lines.filter((line) => /leads|follows/.test(line))).toEqual([])
    const disguised = serve(next, name, "existing", copy)
    await disguised.printed(
      new RegExp(`it belongs to node "${name}" of cluster "old", not to node "${name}" of cluster "next"`),
    )
    expect(await disguised.ended).toBe(1)

    // After an orderly stop nothing is dropped, not even the last acknowledged write.
    expect(await command("kv", "put", "last", "1", "--nodes", at)).toMatchObject({ code: 0 })
    const leader = await leaderAmong(at)
    await after.stopAll()
    const again = await restore(diskOf(next, leader), "third", "a", `${root}/third`, "--json")
    expect(Schema.decodeUnknownSync(Report)(again.out)).toMatchObject({ dropped: 0 })
  })

  it("reads a read-only copy, without the rights of root", async () => {
    const root = temporaryDirectory()
    using(optionsFor(`${root}/copy`, "new"), (opened) => syncEach(opened, [known]))
    for (const name of readdirSync(`${root}/copy`)) chmodSync(`${root}/copy/${name}`, 0o400)
    chmodSync(`${root}/copy`, 0o500)
    const args = ["restore", "--from", `${root}/copy`, "--cluster", "next", "--node", "b", "--directory", `${root}/b`]
    const restored = await outputAsUser(args)
    // So that the test can remove the directory.
    chmodSync(`${root}/copy`, 0o700)
    expect(restored).toMatchObject({ code: 0, err: "" })
  })

  it("refuses to drop slots of a killed node, unless the operator accepts the loss", async () => {
    const root = temporaryDirectory()
    using(optionsFor(`${root}/disk`, "new"), (opened) => {
      syncEach(opened, [known])
      copyFiles(`${root}/disk`, `${root}/copy`)
    })
    const args = ["restore", "--from", `${root}/copy`, "--cluster", "next", "--node", "b", "--directory", `${root}/b`]
    expect(await command(...args)).toMatchObject({ code: 1, err: expect.stringContaining("would drop 1 slot") })
    expect(await command(...args, "--accept-loss")).toMatchObject({ code: 0 })
  })

  it("describes what it has restored", async () => {
    const root = temporaryDirectory()
    using(optionsFor(`${root}/copy`, "new"), (opened) => syncEach(opened, [known]))
    const { code, out } = await restore(`${root}/copy`, "next", "b", `${root}/b`)
    expect(code).toBe(0)
    expect(out.split("\n")).toEqual([
      `${root}/b is the disk of node b of cluster next, restored from node a of cluster test:`,
      "  protocol: multi-paxos",
      "  no snapshot",
      "  the log of the slots below 2",
      "  dropped: 1 slot that node a had accepted but did not know to be decided",
      expect.stringMatching(/^ {2}contents [0-9a-f]{16}: start the nodes only if this is the same for all of them$/),
    ])
  })
})

describe("a copy that synod restore reads", () => {
  const attempt = (root: string, { cluster = "next", directory = `${root}/b` } = {}) =>
    Effect.runPromise(
      Restore.restore({
        from: `${root}/copy`,
        cluster,
        node: NodeId.make("b"),
        directory,
        protocol: Option.none(),
      }).pipe(
        Effect.provide([NodeFileSystem.layer, Stdio.layerTest({})]),
        Effect.provideService(Console.Console, { ...globalThis.console, log: () => {} }),
        Effect.match({ onFailure: ({ message }) => message, onSuccess: () => "restored" }),
      ),
    )
  const copyOf = (start: "new" | "replaced", ...steps: ReadonlyArray<ReadonlyArray<Write>>): string => {
    const root = temporaryDirectory()
    using(optionsFor(`${root}/copy`, start), (opened) => syncEach(opened, steps))
    return root
  }

  it("becomes a disk that may vote, with all decided slots, for one node of the new cluster", async () => {
    const root = copyOf("new", known)
    expect(await attempt(root)).toBe("restored")
    const mine = { ...optionsFor(`${root}/b`), cluster: "next", node: NodeId.make("b") }
    const { contents, isReplaced } = using(mine, ({ records }) => ({
      contents: records.load(),
      isReplaced: records.meta.isReplaced,
    }))
    expect(isReplaced).toBe(false)
    expect(contents).toEqual(
      applyAll([
        ...known.slice(1),
        set("Replica.firstProtocol/", "multi-paxos"),
        change("Replica.log/", 0, 2, { 0: entry("x"), 1: entry("y") }),
      ]),
    )
  })

  it.each<readonly [string, string, (root: string) => Parameters<typeof attempt>[1]]>([
    ["the name of the old cluster", `it belongs to cluster "test" itself`, () => ({ cluster: "test" })],
    ["a file as the directory", "it is a file, or its path leads through one", () => ({ directory: "deno.json" })],
    ["a directory with something in it", "is not empty; choose an empty one", (root) => ({ directory: root })],
    [
      "a copy without a file",
      `the file "synced", which counts the acknowledged syncs, is missing; use another`,
      (root) => {
        rmSync(`${root}/copy/synced`)
        return {}
      },
    ],
  ])("is not restored with %s", async (_, problem, arrange) => {
    const root = copyOf("new", known)
    const options = arrange(root)
    expect(await attempt(root, options)).toContain(problem)
    expect(readdirSync(root)).toEqual(["copy"])
  })

  it("is restored only if its node had recovered from a lost disk", async () => {
    const [whole, notWhole] = [set("Replica.whole/", true), set("Replica.whole/", false)]
    expect(await attempt(copyOf("replaced"))).toContain("had lost its disk and had not recovered yet")
    expect(await attempt(copyOf("replaced", [...known, notWhole]))).toContain("had not recovered yet")
    expect(await attempt(copyOf("replaced", [...known, notWhole], [whole]))).toBe("restored")
  })

  it("leaves a directory on which no node starts, if the restore breaks off", async () => {
    const root = copyOf("new", known)
    const target = { cluster: "next", node: NodeId.make("b"), directory: `${root}/b` }
    // The disk cannot store this value.
    const writes = [set("Replica.chosen/", Symbol("no JSON"))]
    const brokenOff = Restore.prepare({ ...target, from: `${root}/copy`, protocol: Option.none() }).pipe(
      Effect.flatMap(({ backup, initial }) => Restore.create(target, { backup, initial: { ...initial, writes } })),
      Effect.provide([NodeFileSystem.layer, Stdio.layerTest({})]),
    )
    await expect(Effect.runPromise(brokenOff)).rejects.toThrow()
    const node = serve({ cluster: "next", port: freePorts(), root }, "b", "existing", target.directory)
    const [line] = await node.printed(/.*(is lost|did not finish).*/)
    expect(line).toMatch(/the restore into ".*" did not finish: remove that directory, and run synod restore again/)
    expect(await node.ended).toBe(1)
  })

  it("is not restored if it contains data of another role, or does not match the Schema", async () => {
    expect(await attempt(copyOf("new", known, [set("Acceptor.promised/", 1)]))).toContain(
      `it contains "Acceptor.promised/", which does not belong to a replica; use the program that wrote it`,
    )
    expect(await attempt(copyOf("new", known, [set("Replica.chosen/", -1)]))).toContain(
      `"Replica.chosen/" does not match its Schema`,
    )
  })
})
