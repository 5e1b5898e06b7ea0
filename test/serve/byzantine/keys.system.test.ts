/** The keys of real nodes: their files, the handshake, and clients. */
import { existsSync, readFileSync, writeFileSync } from "node:fs"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Path, Queue, Redacted, References } from "effect"
import { vi } from "vitest"
import * as KeyFiles from "../../../src/cli/keys.ts"
import { KeyValue, WebSocketClient } from "../../../src/mod.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as Handshake from "../../../src/network/websocket/Handshake.ts"
import { pbft } from "../../../src/protocols/pbft/mod.ts"
import * as ClientKeys from "../../../src/replicated/client/quorum/ClientKeys.ts"
import * as Ed25519 from "../../../src/runtime/Ed25519.ts"
import type { Server } from "../../../src/serve/mod.ts"
import { command } from "../../cli/inProcess.ts"
import { freePorts, temporaryDirectory } from "../../cli/program.ts"
import { deployed } from "../fixture.ts"

const names = ["a", "b", "c", "d"]
const quiet = Effect.provideService(References.MinimumLogLevel, "None")

/** A directory with the keys of a cluster, of another cluster, and of a client. */
const site = Effect.gen(function* () {
  const [directory, port] = [temporaryDirectory(), freePorts()]
  yield* Effect.all([
    KeyFiles.write(directory, names),
    KeyFiles.write(`${directory}/other`, names),
    KeyFiles.write(`${directory}/clients`, ["shop"]),
  ]).pipe(Effect.provide([NodeFileSystem.layer, Path.layer]))
  const at = (file: string) => `${directory}/${file}`
  const read = (file: string) => readFileSync(at(file), "utf8")
  const keys: Record<string, string> = JSON.parse(read("keys.json"))
  const members = names.map((name, index) => `${name}=127.0.0.1:${port + index}:${port + 100 + index}`)
  const usual = (node: string) => ({
    ...{ node, members: members.join(), protocol: "pbft", directory: at(node), disk: "new" },
    ...{ privateKey: at(`${node}.key`), publicKeys: at("keys.json") },
  })
  const node = (name: string, settings: Server.Settings = {}) => {
    const given = Object.entries({ ...usual(name), ...settings }).filter(([, value]) => value !== undefined)
    return deployed(Object.fromEntries(given), { protocols: [pbft] })
  }
  return {
    ...{ at, read, keys, members, node },
    urls: names.map((_, index) => `http://127.0.0.1:${port + 100 + index}`),
    refusalOf: (settings: Server.Settings) =>
      Effect.map(Effect.flip(Effect.provide(Effect.void, node("a", settings))), ({ message }) => message),
    holding: (text: string) => (writeFileSync(at("edited"), text), at("edited")),
  }
})

type Site = Effect.Success<typeof site>

const listing = (change: (keys: Site["keys"]) => object) => ({ holding, keys }: Site) => ({
  publicKeys: holding(JSON.stringify(change(keys))),
})

const withoutKeys = { privateKey: undefined, publicKeys: undefined, secret: "correct horse battery staple" }

it.live.each<readonly [string, (site: Site) => Server.Settings, string]>([
  ["no private key", () => ({ privateKey: undefined }), '"privateKey" is not set, and pbft needs it'],
  ["a secret in place of keys", () => withoutKeys, "the files from synod keys"],
  ["neither keys nor a secret", () => ({ ...withoutKeys, secret: undefined }), "make them with synod keys"],
  ["keys and no protocol", () => ({ protocol: undefined }), '"protocol" is not set'],
  ["a missing file", ({ at }) => ({ privateKey: at("none") }), "there is no such file"],
  ["the key of another node", ({ at }) => ({ privateKey: at("b.key") }), 'holds the key of "b", and this node is "a"'],
  ["the key of another cluster", ({ at }) => ({ privateKey: at("other/a.key") }), "does not belong to a public key"],
  ["public keys as its private key", ({ at }) => ({ privateKey: at("keys.json") }), "one private key in PEM"],
  ["a private key as the public keys", ({ at }) => ({ publicKeys: at("a.key") }), "this is a private key"],
  ["swapped public keys", listing((keys) => ({ ...keys, a: keys.b, b: keys.a })), 'holds the key of "b"'],
  ["one key for two nodes", listing((keys) => ({ ...keys, d: keys.c })), '"c" and "d" have the same key'],
  ["a key that is cut short", listing((keys) => ({ ...keys, d: keys.d?.slice(1) })), 'that of "d" is not a public'],
  ["too few keys", listing(({ d: _, ...keys }) => keys), "there are 3, and at least 4"],
  ["the keys of other members", listing(({ d, ...keys }) => ({ ...keys, e: d })), "both must name the same nodes"],
  [
    "a name twice",
    ({ holding, read }) => ({ publicKeys: holding(read("keys.json").replace('"b"', '"a"')) }),
    "it has a name twice",
  ],
  ["a comma too many", ({ holding }) => ({ publicKeys: holding('{ "a": "x", }') }), "remove that comma"],
  ["a node among the allowed clients", ({ at }) => ({ allowedClients: at("keys.json") }), 'the key of node "a"'],
  ["keys and another protocol", () => ({ protocol: "raft" }), "keys are for a Byzantine fault tolerant protocol"],
  ["three members", ({ members }) => ({ members: members.slice(0, 3).join() }), "4 or more members"],
  ["join", () => ({ join: "127.0.0.1:1" }), "joining would trust a single node"],
  ["a lease", () => ({ lease: "100 millis" }), "would trust a single node"],
  ["a view service", () => ({ viewService: "127.0.0.1:1" }), "uses no view service"],
  ["views to serve", () => ({ serves: "views" }), "would trust a single node"],
  ["other clusters", () => ({ clusters: "west=http://127.0.0.1:1" }), "has no transactions"],
  ["an operator's token", () => ({ operatorToken: "x".repeat(20) }), "every node could use it"],
])("a node with %s says what is wrong, and makes no disk", ([, settingsOf, problem]) =>
  Effect.gen(function* () {
    const here = yield* site
    const refusal = yield* here.refusalOf(settingsOf(here))
    expect(refusal).toContain(problem)
    expect(refusal).not.toContain(here.read("a.key").split("\n")[1])
    expect(existsSync(here.at("a"))).toBe(false)
  }).pipe(quiet))

it.live("a disk stays with its keys and its protocol", () =>
  Effect.gen(function* () {
    const { at, members, node, refusalOf } = yield* site
    yield* Effect.provide(Effect.void, node("a"))
    const others = { privateKey: at("other/a.key"), publicKeys: at("other/keys.json") }
    expect(yield* refusalOf({ disk: "existing", ...others })).toContain("a cluster with other keys")
    const plain = { ...withoutKeys, protocol: "multi-paxos", members: members.slice(0, 3).join() }
    expect(yield* refusalOf({ disk: "existing", ...plain })).toContain("runs pbft, which cannot change")
    yield* Effect.provide(Effect.void, node("a", { ...plain, directory: at("plain") }))
    expect(yield* refusalOf({ disk: "existing", directory: at("plain") })).toContain("whose nodes trust each other")
  }).pipe(quiet))

it.live("with allowedClients, the token alone lets nobody call, not even a node", () =>
  Effect.gen(function* () {
    const { at, keys, node, read, urls } = yield* site
    const token = "known to every node, too"
    for (const name of names) yield* Layer.build(node(name, { token, allowedClients: at("clients/keys.json") }))
    const put = (options: Partial<WebSocketClient.Options>) =>
      Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "k", value: "v" })).pipe(
        Effect.provide(WebSocketClient.layer({ urls, keys, token, timeout: "1 minute", ...options })),
      )
    const signingKey = read("clients/shop.key")
    expect([yield* put({ signingKey }), yield* put({ signingKey })]).toEqual([{ revision: 1 }, { revision: 2 }])
    for (const options of [{}, { signingKey: read("a.key") }]) {
      expect((yield* Effect.flip(put(options))).message).toContain('"allowedClients"')
    }
    expect(yield* Effect.flip(put({ signingKey, token: "another" }))).toMatchObject({ _tag: "TokenRefused" })
    const ask = (path: string, init?: RequestInit) =>
      Effect.promise(async () => {
        const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" }
        const response = await fetch(`${urls[0]}${path}`, { ...init, headers })
        return `${response.status} ${await response.text()}`
      })
    expect(yield* ask("/v1/kv/k", { method: "PUT", body: '{"value":"w"}' })).toMatch(/^400 .*allowedClients/)
    for (const path of ["/v1/kv/k", "/v1/members"]) expect(yield* ask(path)).toMatch(/^400 .*allowedClients/)
    const get = { method: "POST", body: '{"key":"k"}' }
    expect(yield* ask("/v1/services/KeyValue/Get", get)).toMatch(/^400 .*allowedClients/)
    expect((yield* ask("/v1/status")).match(/(?<="node":")\w/g)).toEqual(names)
    expect(yield* ask("/v1/backup")).toContain("a backup would trust the node that makes it")
  }).pipe(Effect.scoped, quiet))

it.live("commands need the address of only one node", () =>
  Effect.gen(function* () {
    const { at, node, urls } = yield* site
    const token = "known to every node, too"
    for (const name of names) yield* Layer.build(node(name, { token }))
    const access = ["--nodes", `${urls[2]}`, "--keys", at("keys.json"), "--token", token, "--timeout", "1m"]
    const ask = (line: string) => Effect.promise(() => command(...line.split(" "), ...access))
    expect(yield* ask("kv put k v")).toMatchObject({ code: 0 })
    expect(yield* ask("kv get k")).toMatchObject({ code: 0, out: "v" })
    for (const line of ["status", "snapshot"]) {
      expect(yield* ask(line)).toMatchObject({
        code: 0,
        out: expect.stringMatching(/^\W*a .*^\W*b .*^\W*c .*^\W*d /ms),
      })
    }
  }).pipe(Effect.scoped, quiet))

it.live.each<readonly [string, (site: Site) => object, string]>([
  ["a signing key alone", ({ read }) => ({ signingKey: read("a.key") }), '"keys" is undefined'],
  ["undefined as its keys", () => ({ keys: undefined }), '"keys" is undefined'],
  ["fewer URLs than keys", ({ keys, urls }) => ({ keys, urls: urls.slice(1) }), "give the address of every one"],
  ["the name of a file as its keys", () => ({ keys: "keys.json" }), "give the text of keys.json"],
  ["the bytes of a file as its keys", () => ({ keys: new Uint8Array(9) }), "give the text of keys.json"],
  [
    "the name of a file as its signing key",
    ({ keys }) => ({ keys, signingKey: "shop.key" }),
    "give the text of its file",
  ],
])("a client with %s is refused", ([, optionsOf, problem]) =>
  Effect.gen(function* () {
    const here = yield* site
    const client = WebSocketClient.layer({ urls: here.urls, ...optionsOf(here) })
    expect((yield* Effect.flip(Effect.provide(Effect.void, client))).message).toContain(problem)
  }))

it.live("a client takes its keys as text", () =>
  Effect.gen(function* () {
    const { read, urls } = yield* site
    const client = WebSocketClient.layer({ urls, keys: read("keys.json") })
    expect(yield* Effect.isSuccess(Effect.provide(Effect.void, client))).toBe(true)
  }))

it("the command line refuses an empty SYNOD_KEYS, which a mistyped variable gives", async ({ onTestFinished }) => {
  vi.stubEnv("SYNOD_KEYS", "")
  onTestFinished(() => void vi.unstubAllEnvs())
  expect(await command("kv", "get", "k", "--nodes", `127.0.0.1:${freePorts()}`, "--timeout", "1 milli"))
    .toMatchObject({ code: 1, err: expect.stringContaining("SYNOD_KEYS is empty") })
})

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]

it.live("a browser and a node accept each other's signatures, and no others", () =>
  Effect.gen(function* () {
    const { privateKey, publicKey } = yield* Ed25519.generate
    const known = { cluster: "one", publicKeys: { a: publicKey } }
    const node = yield* Ed25519.keys({ ...known, node: a, privateKey })
    const page = yield* ClientKeys.make(known, undefined, ClientKeys.ofWeb)
    const { verify } = yield* Ed25519.verifier({ ...known, publicKeys: { b: page.publicKey } })
    expect(verify(b, "grün", yield* page.sign("grün"))).toBe(true)
    expect(yield* page.digest("grün")).toBe(node.digest("grün"))
    const signatures = [node.sign("grün"), node.sign("rot"), "?", ` ${node.sign("grün")}`]
    expect(yield* Effect.forEach(signatures, (one) => page.verify(a, "grün", one))).toEqual([true, false, false, false])
  }))

/** How the handshake ends at "a", when "b" connects with this proof of its name. */
const greeting = Effect.fnUntraced(
  function* (own: Handshake.LocalNode["secret"], ofPeer: Handshake.LocalNode["secret"]) {
    const [toA, toB] = [yield* Queue.unbounded<string>(), yield* Queue.unbounded<string>()]
    const party = { cluster: "synod", versions: { oldest: 1, newest: 1 }, life: "" }
    const between = (hears: Queue.Queue<string>, says: Queue.Queue<string>) => ({
      send: (text: string) => void Queue.offerUnsafe(says, text),
      receive: Queue.take(hears),
    })
    yield* Effect.forkChild(Handshake.connect({ ...party, self: b, secret: ofPeer }, a, between(toB, toA)))
    return yield* Effect.match(
      Handshake.accept({ ...party, self: a, secret: own }, () => Effect.void, between(toA, toB)),
      {
        onSuccess: ({ peer }) => `met ${peer}`,
        onFailure: ({ problem }) => problem,
      },
    )
  },
)

it.live("a member cannot pose as another one to its peers", () =>
  Effect.gen(function* () {
    const keyring = yield* Ed25519.keyring([a, b, c])
    const secret = Redacted.make("correct horse battery staple")
    expect(yield* greeting(keyring(a)!, keyring(b)!)).toBe("met b")
    expect(yield* greeting(keyring(a)!, keyring(c)!)).toContain('"b" has not signed with its key')
    expect(yield* greeting(keyring(a)!, secret)).toContain("one node has keys, and the other a secret")
    expect(yield* greeting(secret, keyring(b)!)).toContain("one node has keys, and the other a secret")
  }))
