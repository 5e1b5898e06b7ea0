/** `synod backup` with nodes and disks that fail, and `synod restore` with files that it must refuse. */
import { execFileSync } from "node:child_process"
import { lstatSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs"
import { once } from "node:events"
import { createServer } from "node:http"
import { readFile, writeFile } from "node:fs/promises"
import { Deferred, Duration, Effect, Fiber, FileSystem, Option, PlatformError, Stream } from "effect"
import { describe, expect, it } from "vitest"
import { download, replace } from "../../src/cli/backup.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { Replica } from "../../src/replicated/replica/Replica.ts"
import * as ReplicaServer from "../../src/replicated/server/ReplicaServer.ts"
import type { ReplicaService } from "../../src/replicated/wire/Connection.ts"
import type { Status } from "../../src/replicated/wire/messages.ts"
import { run } from "../network/websocket/nodes.ts"
import { FakeCluster } from "../replicated/client/FakeCluster.ts"
import { serve } from "../replicated/server/fixture.ts"
import { decided, fileOf, origin } from "../serve/backup/fixture.ts"
import { command, platform } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

const [good, earlier] = [fileOf(), fileOf({ ...decided, slots: [] })]

type Answer = () => Response

const whole: Answer = () => new Response(good.toString())
const breaks = (end: (controller: ReadableStreamDefaultController) => void): Answer => () =>
  new Response(new ReadableStream({ start: (controller) => controller.enqueue(good.subarray(0, 220)), pull: end }))
const refuses = (status: number, detail: string): Answer => () => Response.json({ detail }, { status })

/** Runs the command against a leader and a follower that answer like this, and add `told` to their status. */
const backUpWith =
  (told: Partial<Status>) => (file: string, leader: Answer, follower: Answer, ...flags: ReadonlyArray<string>) =>
    run(Effect.gen(function* () {
      const cluster = yield* FakeCluster.make("a", "b")
      const urls = yield* Effect.forEach([["a", leader], ["b", follower]] as const, ([name, answer]) => {
        const node = NodeId.make(name)
        const connect: ReplicaService["connect"] = (respond) =>
          cluster.replica(node).connect((said) => respond(said._tag === "Status" ? { ...said, ...told } : said))
        const listen = { hostname: "127.0.0.1", port: 0 }
        return ReplicaServer.make({ node, listen, routes: () => Promise.resolve(answer()) }).pipe(
          Effect.provideService(Replica, { connect, failure: Effect.never }),
        )
      })
      return yield* Effect.promise(() =>
        command("backup", file, "--nodes", urls.map(({ url }) => url).join(), ...flags)
      )
    }))

const backUp = backUpWith({ cluster: origin.cluster })

/** A directory with an earlier backup. */
const withEarlier = () => {
  const directory = temporaryDirectory()
  const file = `${directory}/backup`
  writeFileSync(file, earlier)
  const expectOnly = (bytes: Uint8Array) =>
    expect([readdirSync(directory), readFileSync(file)]).toEqual([["backup"], bytes])
  return { directory, file, expectOnly }
}

describe("synod backup", () => {
  it("replaces an earlier backup by a file that only its owner can read, and reports it", async () => {
    const { expectOnly, file } = withEarlier()
    expect(await backUp(file, whole, whole)).toEqual({
      code: 0,
      out: `${file} holds cluster payments as of 2031-05-04T03:00:00.000Z: 10 slots in 1 KiB, from node b`,
      err: "copying from node b: 1 KiB, snapshot 100 %, log 100 %",
    })
    expectOnly(good)
    expect(statSync(file).mode & 0o777).toBe(0o600)
  })

  it.each<readonly [string, Answer]>([
    ["its backup is unusable, as it is cut short", breaks((controller) => controller.close())],
    ["its backup is unusable, as it is damaged", () => new Response(good.toString().replace("put", "cut"))],
    ["the connection failed", breaks((controller) => controller.error(new Error("the node dies")))],
    [
      'it belongs to cluster "payments" (07e4), not to cluster "payments" (7e57)',
      () => new Response(fileOf(decided, { cluster: { ...origin.cluster, id: "07e4" } }).toString()),
    ],
    ["it is busy", refuses(503, "it is busy")],
    ["it runs a version that makes no backups", refuses(404, "")],
  ])("asks the leader if a follower gives none: %s", async (problem, answer) => {
    const { expectOnly, file } = withEarlier()
    expect(await backUp(file, whole, answer))
      .toMatchObject({ code: 0, err: expect.stringContaining(`node b gave no backup: ${problem}`) })
    expectOnly(good)
  })

  it("asks a replica that differs from another one last, and warns if it has to", async () => {
    const { file } = withEarlier()
    const nodes = [NodeId.make("b"), NodeId.make("c")] as const
    const backUp = backUpWith({ divergences: [{ nodes, service: null, from: 0, end: 1 }] })
    expect((await backUp(file, whole, whole)).err).not.toContain("differs")
    expect((await backUp(file, refuses(503, "it is busy"), whole)).err)
      .toMatch(/^node a gave no backup.*node b differs from another replica/s)
  })

  it("blames a proxy that keeps its prefix, and not the node's version", () =>
    run(Effect.gen(function* () {
      const routes = () => Promise.resolve(refuses(404, "")())
      const url = yield* serve(yield* FakeCluster.make("a"), NodeId.make("a"), { routes })
      const { err } = yield* Effect.promise(() => command("backup", withEarlier().file, "--nodes", `${url}/synod/`))
      expect(err).toContain("the proxy must remove /synod from")
      expect(err).not.toContain("upgrade")
    })))

  it("connects again if a balancer has chosen a dead node", async () => {
    let turn = 0
    await using front = createServer(({ socket }, answer) => turn++ === 0 ? socket.destroy() : answer.end("whole"))
    await once(front.listen(0, "127.0.0.1"), "listening")
    const options = { token: Option.none(), authority: Option.none(), timeout: Duration.minutes(1) }
    const bytes = download(`http://127.0.0.1:${Object(front.address()).port}`, options)
    expect(await run(Stream.mkString(Stream.decodeText(bytes)))).toBe("whole")
  })

  it("gives up on a node that falls silent", () =>
    run(Effect.gen(function* () {
      const routes = () => Promise.resolve(breaks(() => {})())
      const url = yield* serve(yield* FakeCluster.make("a"), NodeId.make("a"), { routes })
      const bytes = download(url, { token: Option.none(), authority: Option.none(), timeout: Duration.millis(50) })
      expect(yield* Effect.flip(Stream.runDrain(bytes))).toMatchObject({ problem: "it was silent for 50ms" })
    })))

  it("keeps the earlier backup if no node gives a whole one in time", async () => {
    const { expectOnly, file } = withEarlier()
    const cut = breaks((controller) => controller.close())
    expect(await backUp(file, cut, cut, "--timeout", "200 millis")).toMatchObject({ code: 1, out: "" })
    expectOnly(earlier)
  })

  it.each([[403, "only the operator may"], [404, "upgrade the nodes"]])(
    "does not wait for its timeout after a %s",
    async (status, problem) => {
      const { expectOnly, file } = withEarlier()
      const answer = refuses(status, "only the operator may")
      expect(await backUp(file, answer, answer, "--timeout", "1 hour"))
        .toMatchObject({ code: 1, err: expect.stringContaining(`is unchanged: ${problem}`) })
      expectOnly(earlier)
    },
  )

  it("replaces the file that a link leads to, and keeps the link", async () => {
    const { expectOnly, file } = withEarlier()
    const link = `${temporaryDirectory()}/latest`
    symlinkSync(file, link)
    expect(await backUp(link, whole, whole)).toMatchObject({ code: 0 })
    expect(lstatSync(link).isSymbolicLink()).toBe(true)
    expectOnly(good)
  })

  it("refuses to replace the backup of another cluster", async () => {
    const { expectOnly, file } = withEarlier()
    const backUp = backUpWith({ cluster: { ...origin.cluster, id: "07e4" } })
    expect(await backUp(file, whole, whole))
      .toMatchObject({ code: 1, err: expect.stringContaining('it holds a backup of cluster "payments" (7e57)') })
    expectOnly(earlier)
  })

  it("refuses to replace anything but a backup, before it asks a node", async () => {
    const directory = temporaryDirectory()
    writeFileSync(`${directory}/notes`, "buy milk")
    const refusals = { notes: "it exists, and is not a backup", ".": "it is a directory", "a/b": "no such file" }
    for (const [name, problem] of Object.entries(refusals)) {
      expect(await command("backup", `${directory}/${name}`, "--nodes", "127.0.0.1:1", "--timeout", "1 hour"))
        .toMatchObject({ code: 1, err: expect.stringContaining(problem) })
    }
    expect(readFileSync(`${directory}/notes`, "utf8")).toBe("buy milk")
  })

  it("keeps the earlier backup, and leaves nothing behind, if it is interrupted", async () => {
    const { directory, expectOnly, file } = withEarlier()
    await Effect.gen(function* () {
      const written = yield* Deferred.make<void>()
      const writing = yield* Effect.forkChild(
        replace(file, (append) => Effect.all([append(good), Deferred.succeed(written, undefined), Effect.never])),
      )
      yield* Deferred.await(written)
      expect(readdirSync(directory)).toHaveLength(2)
      yield* Fiber.interrupt(writing)
    }).pipe(Effect.provide(platform), Effect.runPromise)
    expectOnly(earlier)
  })

  it.each(["writeAll", "sync"])("does so too if the disk turns out to be full at %s", async (method) => {
    const { expectOnly, file } = withEarlier()
    const cause = { code: "ENOSPC" }
    const full = Effect.fail(PlatformError.systemError({ _tag: "Unknown", module: "FileSystem", method, cause }))
    const { message } = await Effect.gen(function* () {
      const files = yield* FileSystem.FileSystem
      const faulty = { writeAll: () => method === "writeAll" ? full : Effect.void, sync: full }
      const open: typeof files.open = (...given) => Effect.map(files.open(...given), (it) => ({ ...it, ...faulty }))
      const writing = replace(file, (append) => append(good))
      return yield* Effect.flip(Effect.provideService(writing, FileSystem.FileSystem, { ...files, open }))
    }).pipe(Effect.provide(platform), Effect.runPromise)
    expect(message).toContain("its disk is full")
    expectOnly(earlier)
  })
})

it.each<readonly [string, Uint8Array, string]>([
  ["is cut", good.subarray(0, -1), "it is cut short"],
  [
    "belongs to a cluster of the new name",
    fileOf(decided, { cluster: { name: "next", id: null, ancestors: [] } }),
    "choose another name",
  ],
  ["names an unknown protocol", fileOf(decided, { protocol: "ours" }), "choose another with --protocol"],
])("synod restore creates nothing from a file that %s", async (_, bytes, problem) => {
  const { directory, expectOnly, file } = withEarlier()
  writeFileSync(file, bytes)
  expect(await command("restore", "--from", file, "--cluster", "next", "--node", "a", "--directory", `${directory}/a`))
    .toMatchObject({ code: 1, err: expect.stringContaining(problem) })
  expectOnly(bytes)
})

describe("a named pipe", () => {
  const makePipe = (): string => {
    const pipe = `${temporaryDirectory()}/pipe`
    execFileSync("mkfifo", [pipe])
    return pipe
  }

  it("takes a backup from the next node if one refuses", async () => {
    const pipe = makePipe()
    const [{ code }, bytes] = await Promise.all([backUp(pipe, whole, refuses(503, "it is busy")), readFile(pipe)])
    expect([code, bytes]).toEqual([0, good])
  })

  it("never takes a second backup after a part of the first", async () => {
    const [pipe, cut] = [makePipe(), breaks((controller) => controller.close())]
    const [{ code, err }, bytes] = await Promise.all([backUp(pipe, whole, cut), readFile(pipe)])
    expect([code, err, bytes]).toEqual([1, expect.stringContaining("Discard the output"), good.subarray(0, 220)])
  })

  it("gives a backup to restore", async () => {
    const pipe = makePipe()
    const restored = command("restore", "--from", pipe, "--cluster", "next", "--node", "a", "--directory", `${pipe}.a`)
    await writeFile(pipe, good)
    expect(await restored).toMatchObject({ code: 0, out: expect.stringContaining("the slots below 10") })
  })
})
