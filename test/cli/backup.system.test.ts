/** Backups and the operator's token, on clusters with real sockets and disks. */
import { writeFileSync } from "node:fs"
import { Effect, Layer, Redacted, References, Schema } from "effect"
import { expect, it } from "vitest"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { makeAuthority, makeIdentity } from "../network/websocket/certificates.ts"
import { deployed } from "../serve/fixture.ts"
import { serveThree } from "../serve/served.ts"
import { command } from "./inProcess.ts"
import { freePorts, temporaryDirectory } from "./program.ts"

const [token, operatorToken] = ["correct horse battery staple", "the keys to the whole house"]

const post = async (address: string, method: string, path: string, shown: string, body: unknown) => {
  const headers = { authorization: `Bearer ${shown}`, "content-type": "application/json", connection: "close" }
  const response = await fetch(`http://${address}${path}`, { method, headers, body: JSON.stringify(body) })
  return { status: response.status, text: await response.text() }
}

const writeAt = async (address: string) => {
  while ((await post(address, "PUT", "/v1/kv/name", token, { value: "Ada" })).status !== 200);
}

const succeed = async (...args: ReadonlyArray<string>): Promise<string> => {
  const { code, err, out } = await command(...args)
  expect(code, err).toBe(0)
  return out
}

const reportOf = Schema.decodeUnknownSync(Schema.fromJsonString(Schema.Struct({
  protocol: Schema.String,
  snapshotEnd: Schema.Int,
  logEnd: Schema.Int,
  contents: Schema.optionalKey(Schema.String),
})))

/** Restores a cluster of three with new names, runs it, writes to it, and returns its keys. */
const keysIn = async (file: string, protocol: string, logEnd: number): Promise<ReadonlyArray<string>> => {
  const [root, port, names] = [temporaryDirectory(), freePorts(), ["x", "y", "z"]]
  const contents = new Set<string | undefined>()
  for (const node of names) {
    const target = ["--cluster", "next", "--node", node, "--directory", `${root}/${node}`, "--protocol", protocol]
    const report = reportOf(await succeed("restore", "--from", file, ...target, "--json"))
    expect(report).toMatchObject({ protocol, logEnd })
    contents.add(report.contents)
  }
  expect(contents.size).toBe(1)
  const members = names.map((node, index) => `${node}=127.0.0.1:${port + index}:${port + 100 + index}`).join()
  const common = { cluster: "next", members, protocol, secret: token }
  const at = [
    "--nodes",
    `127.0.0.1:${port + 100},127.0.0.1:${port + 101},127.0.0.1:${port + 102}`,
    "--timeout",
    "1 minute",
  ]
  return await Effect.gen(function* () {
    for (const node of names) yield* Layer.build(deployed({ ...common, node, directory: `${root}/${node}` }))
    yield* Effect.promise(() => succeed("kv", "put", "restored", "yes", ...at))
    const rows = yield* Effect.promise(() => succeed("kv", "range", ...at))
    return rows.split("\n").flatMap((row) => row.split("\t", 1))
  }).pipe(Effect.scoped, Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise)
}

it("a backup under load, after changes of members and protocol, restores every earlier write on any protocol", async () => {
  const root = temporaryDirectory()
  const { addresses } = await serveThree(root, () => ({ token, operatorToken, snapshotBytes: "20000" }), writeAt)
  const asOperator = ["--nodes", addresses.join(), "--operator-token", operatorToken]
  await succeed("protocol", "raft", ...asOperator)
  await succeed("members", "remove", "c", ...asOperator)

  const acknowledged: Array<string> = []
  const loaded = Promise.withResolvers<void>()
  const writer = Effect.fnUntraced(function* (name: string) {
    const store = yield* KeyValue.client
    for (let number = 0;; number++) {
      yield* store.Put({ key: `${name}/${number}`, value: "é".repeat(100) })
      if (acknowledged.push(`${name}/${number}`) === 200) loaded.resolve()
    }
  })
  const backUp = Effect.promise(async () => {
    await loaded.promise
    const before = [...acknowledged]
    return { before, report: reportOf(await succeed("backup", `${root}/backup`, "--json", ...asOperator)) }
  })
  const urls = addresses.map((address) => `ws://${address}`)
  const { before, report } = await Effect.all([writer("a"), writer("b"), writer("c")], { concurrency: 3 }).pipe(
    Effect.andThen(Effect.never),
    Effect.raceFirst(backUp),
    Effect.provide(WebSocketClient.layer({ urls, token: Redacted.make(token) })),
    Effect.runPromise,
  )
  expect(report.protocol).toBe("raft")
  expect(report.snapshotEnd).toBeGreaterThan(0)
  for (const protocol of ["multi-paxos", "raft", "viewstamped"]) {
    expect(await keysIn(`${root}/backup`, protocol, report.logEnd))
      .toEqual(expect.arrayContaining([...before, "name", "restored"]))
  }
})

it("the operator's token is introduced node by node, and then only it changes the cluster, at whichever node", async () => {
  const root = temporaryDirectory()
  const { addresses, restart } = await serveThree(root, () => ({ token }), writeAt)
  await restart(() => ({ operatorToken }))
  const change = { _tag: "Protocol", protocol: "multi-paxos" }
  // Followers pass a change on to the leader, since they have passed on a write before.
  for (const address of addresses) {
    await writeAt(address)
    for (const path of ["/v1/members/changes", "/v1/members/%63hanges"]) {
      expect(await post(address, "POST", path, token, change))
        .toEqual({ status: 403, text: expect.stringContaining("operatorToken") })
      expect(await post(address, "POST", path, operatorToken, change)).toMatchObject({ status: 200 })
    }
  }
  const asClient = ["--nodes", addresses.join(), "--token", token, "--timeout", "1 hour"]
  for (const args of [["backup", `${root}/backup`], ["protocol", "raft"], ["members", "remove", "c"]]) {
    expect(await command(...args, ...asClient))
      .toMatchObject({ code: 1, err: expect.stringContaining('show the token of the setting "operatorToken"') })
  }
  expect(await succeed("members", ...asClient)).toContain("View 1 runs multi-paxos")
  await succeed("status", ...asClient)
  expect(await command("status", ...asClient, "--operator-token", "wrong")).toMatchObject({ code: 1 })
})

it("a cluster that has decided nothing is backed up by TLS, and restored", async () => {
  const [root, port] = [temporaryDirectory(), freePorts()]
  const authority = await makeAuthority()
  const { certificate, key } = await makeIdentity("a", authority)
  for (const [name, text] of Object.entries({ authority: authority.certificate, certificate, key })) {
    writeFileSync(`${root}/${name}`, text)
  }
  const node = deployed({
    ...{ node: "a", members: `a=127.0.0.1:${port}:${port + 100}`, secret: token, directory: `${root}/a`, disk: "new" },
    ...{ clientCertificate: `${root}/certificate`, clientKey: `${root}/key`, operatorToken },
  })
  const at = ["--nodes", `127.0.0.1:${port + 100}`, "--authority", `${root}/authority`, "--token", operatorToken]
  const { logEnd } = await Effect.promise(async () =>
    reportOf(await succeed("backup", `${root}/backup`, "--json", ...at))
  )
    .pipe(Effect.provide(node), Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise)
  expect(await keysIn(`${root}/backup`, "raft", logEnd)).toEqual(["restored"])
})
