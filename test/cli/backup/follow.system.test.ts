/** `synod backup --follow` as a process, beside a cluster with real sockets and its tables on the disk. */
import { Effect, Fiber, Layer, Redacted, References, Schedule } from "effect"
import { expect, it } from "vitest"
import * as Manifest from "../../../src/cli/backup/Manifest.ts"
import * as WebSocketClient from "../../../src/replicated/client/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { deployed } from "../../serve/fixture.ts"
import { serveThree } from "../../serve/served.ts"
import { command } from "../inProcess.ts"
import { freePorts, run, temporaryDirectory } from "../program.ts"

const [token, operatorToken] = ["correct horse battery staple", "the keys to the whole house"]

const succeed = async (...args: ReadonlyArray<string>): Promise<string> => {
  const { code, err, out } = await command(...args)
  expect(code, out + err).toBe(0)
  return out
}

/** Restores three nodes, runs them, and returns their keys. */
const keysAt = async (archive: string, time: string): Promise<ReadonlyArray<string>> => {
  const [root, port, names] = [temporaryDirectory(), freePorts(), ["x", "y", "z"]]
  for (const node of names) {
    await succeed(
      "restore",
      "--from",
      archive,
      "--until",
      time,
      "--cluster",
      "next",
      "--node",
      node,
      "--directory",
      `${root}/${node}`,
    )
  }
  const members = names.map((node, index) => `${node}=127.0.0.1:${port + index}:${port + 100 + index}`).join()
  return await Effect.gen(function* () {
    for (const node of names) {
      yield* Layer.build(deployed({ cluster: "next", members, secret: token, node, directory: `${root}/${node}` }))
    }
    const at = ["--nodes", `127.0.0.1:${port + 100}`, "--timeout", "1m"]
    yield* Effect.promise(() => succeed("kv", "delete", "name", ...at))
    return (yield* Effect.promise(() => succeed("kv", "range", ...at))).split("\n").flatMap((row) => row.split("\t", 1))
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise)
}

it("rows that are deleted by mistake under load come back, exactly as they were acknowledged", async () => {
  const root = temporaryDirectory()
  const archive = `${root}/archive`
  const write = async (at: string) =>
    void await succeed("kv", "put", "name", "Ada", "--nodes", at, "--token", token, "--timeout", "1m")
  const { addresses } = await serveThree(root, () => ({ token, operatorToken, snapshotBytes: "40000" }), write)
  const asOperator = ["--nodes", addresses.join(), "--operator-token", operatorToken]
  expect(await command("backup", "--follow", archive, "--nodes", addresses.join(), "--token", token))
    .toMatchObject({ code: 1, err: expect.stringContaining("operatorToken") })
  const follow = () => run(["backup", "--follow", archive, ...asOperator])

  const rows: Array<{ readonly key: string; readonly sentMs: number; readonly acknowledgedMs: number }> = []
  const mistakeMs = await Effect.gen(function* () {
    const store = yield* KeyValue.client
    const put = Effect.gen(function* () {
      const [key, sentMs] = [crypto.randomUUID(), Date.now()]
      yield* store.Put({ key, value: "é".repeat(1000) })
      rows.push({ key, sentMs, acknowledgedMs: Date.now() })
    })
    const load = Effect.replicateEffect(put, 100, { concurrency: 4 })
    yield* load
    const first = follow()
    yield* Effect.promise(() => first.printed(/Copied a base/))
    yield* load
    yield* Effect.promise(() => first.stop("SIGKILL"))
    const { leader } = JSON.parse(yield* Effect.promise(() => succeed("members", "--json", ...asOperator)))
    yield* Effect.all([load, Effect.promise(() => succeed("members", "remove", leader, ...asOperator))], {
      concurrency: 2,
    })
    yield* load
    follow()
    const loading = yield* Effect.forkChild(load)
    yield* Effect.replicateEffect(put, 5)
    const mistakeMs = Date.now()
    yield* Effect.forEach(rows.slice(0, 50), ({ key }) => store.Delete({ key }), { concurrency: 50 })
    yield* Fiber.join(loading)
    yield* Effect.repeat(Manifest.read(archive), {
      until: ({ current }) => current.untilMs > mistakeMs,
      schedule: Schedule.spaced(50),
    })
    return mistakeMs
  }).pipe(
    Effect.provide(
      WebSocketClient.layer({
        urls: addresses.map((at) => `ws://${at}`),
        token: Redacted.make(token),
        timeout: "1 minute",
      }),
    ),
    Effect.runPromise,
  )

  expect(JSON.parse(await succeed("backup", "verify", archive, "--json"))).toMatchObject({ bases: 1, gaps: [] })
  const metrics = await fetch(`http://${addresses[0]}/metrics`, { headers: { authorization: `Bearer ${token}` } })
  expect(await metrics.text()).toMatch(/^synod_backup_lag_seconds\{/m)
  const keys = new Set(await keysAt(archive, Manifest.iso(mistakeMs)))
  const then = ["--from", archive, "--until", Manifest.iso(mistakeMs)]
  expect(await succeed("preflight", ...then)).toContain(`KeyValue (${keys.size + 1} rows)`)
  expect(rows.filter(({ acknowledgedMs, key }) => acknowledgedMs < mistakeMs && !keys.has(key))).toEqual([])
  expect(new Set(rows.filter(({ sentMs }) => sentMs >= mistakeMs).map(({ key }) => keys.has(key)))).toEqual(
    new Set([false]),
  )
})
