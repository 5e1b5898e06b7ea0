/** The node as a Layer. With impossible settings, it creates nothing. */
import { appendFileSync, readdirSync, readFileSync, writeFileSync } from "node:fs"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { createServer, type Server as Listener } from "node:net"
import { expect, it } from "@effect/vitest"
import { Deferred, Effect, FileSystem, Layer, Random, Redacted, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { KeyValue, ReplicatedClient, ReplicatedService } from "../../src/mod.ts"
import type { Server } from "../../src/serve/mod.ts"
import { sqliteLayer } from "../../src/serve/ServerDisk.ts"
import { load } from "../../src/serve/settings/load.ts"
import { Tally } from "../cli/tally.ts"
import { definition } from "../replicated/gate/till.ts"
import { deployed } from "./fixture.ts"
import { withCommands } from "./simulated.ts"

/** The settings of a node on this machine, on any free ports. */
const right = { node: "a", members: "a=127.0.0.1:0:0", secret: "x".repeat(32), disk: "new" }

const taken = Effect.acquireRelease(
  Effect.callback<Listener>((resume) => {
    const server = createServer().listen(0, "127.0.0.1", () => resume(Effect.succeed(server)))
  }),
  (server) => Effect.sync(() => server.close()),
).pipe(Effect.map((server) => {
  const address = server.address()
  return typeof address === "object" ? address?.port : undefined
}))

it.effect.each<readonly [string, { readonly [name: string]: string }, string]>([
  ["short secret", { secret: "short" }, "the secret has fewer than 16 characters; make one from 32 random bytes"],
  ["even number of members", { members: "a=h:1:2,b=h:1:2" }, "tolerate no more failures than 1; add or drop one"],
  ["lease that is too long", { lease: "1 minute" }, "at most the shortest election timeout of 500 ms"],
  ["lost disk that no other node can restore", { disk: "replaced" }, "start this node with --join"],
  ["address of another machine", { listen: "192.0.2.1" }, "cannot listen for peers at 192.0.2.1:0"],
  ["taken port for peers", { members: "a=127.0.0.1:TAKEN:0" }, "cannot listen for peers at 127.0.0.1:"],
  ["taken port for clients", { members: "a=127.0.0.1:0:TAKEN" }, "cannot listen for clients at 127.0.0.1:"],
  ["missing certificate", { clientCertificate: "/no", clientKey: "/no" }, "/no cannot be read"],
  [
    "file that is not a certificate",
    { clientCertificate: "deno.json", clientKey: "deno.json" },
    "the certificate cannot be read: it is not PEM text",
  ],
  [
    "file that is not an authority",
    { clientAuthority: "deno.json" },
    "the authority cannot be read: it is not PEM text",
  ],
  ["missing authority", { clientAuthority: "/no" }, "/no cannot be read"],
  [
    "name for certificates without any",
    { peerCertificateName: "{host}" },
    `"peerCertificate" is not set, but "peerCertificateName" is, and TLS needs both`,
  ],
  [
    "name for certificates that two nodes share",
    {
      members: "a=127.0.0.1:0:0, b=127.0.0.1:1:2, c=127.0.0.1:1:2",
      peerCertificateName: "{host}",
      peerCertificate: "deno.json",
      peerKey: "deno.json",
      peerAuthority: "deno.json",
    },
    `"a" and "b" would need a certificate for the same name, 127.0.0.1: use {host} or {node} to make them differ`,
  ],
  ["text that is not an origin", { allowOrigin: "example" }, `"example" is not an origin; write it like https://`],
])(
  "A node with a wrong setting (%s) creates no disk, so it can still start as new",
  ([, wrong, words]) =>
    Effect.gen(function* () {
      const files = yield* FileSystem.FileSystem
      const directory = `${yield* files.makeTempDirectoryScoped()}/a`
      const port = yield* taken
      const given = { ...right, directory, ...wrong }
      const flags = { ...given, members: given.members.replace("TAKEN", `${port}`) }
      const { message } = yield* Effect.flip(Layer.build(deployed(flags)))
      expect(message).toContain(words)
      expect(yield* files.exists(directory)).toBe(false)
    }).pipe(Effect.provide(NodeFileSystem.layer)),
)

it.effect("If a node already runs on the disk, the error names that, and not the used port", () =>
  Effect.gen(function* () {
    const { makeTempDirectoryScoped } = yield* FileSystem.FileSystem
    const port = yield* taken
    const flags = { ...right, directory: yield* makeTempDirectoryScoped(), members: `a=127.0.0.1:${port}:0` }
    const settings = yield* load({ flags, environment: {} })
    yield* Layer.build(sqliteLayer(settings))
    const { message } = yield* Effect.flip(Layer.build(deployed(flags)))
    expect(message).toContain("uses it; end that process, or give this node a directory of its own")
  }).pipe(Effect.provide(NodeFileSystem.layer)))

const newDirectory = Effect.flatMap(FileSystem.FileSystem, (files) => files.makeTempDirectoryScoped()).pipe(
  Effect.provide(NodeFileSystem.layer),
)

it.effect.each<readonly [string, Server.Settings, Partial<Server.Options>, string]>([
  ["a misspelled setting", JSON.parse(`{ "tokn": "x" }`), {}, `there is no setting "tokn": use node, members, `],
  ["a list in place of a text", { allowOrigin: ["https://a.example"] }, {}, `"allowOrigin" must be one text or number`],
  ["a token that is undefined", { token: undefined }, {}, `"token" is undefined: set it, or leave it out`],
  ["an unknown protocol", { protocol: "zab" }, {}, `there is no protocol "zab"`],
  ["a misspelled option", {}, JSON.parse(`{ "service": [] }`), `there is no option "service": use settings, services`],
  ["one service in place of a list", {}, JSON.parse(`{ "services": {} }`), `the option "services" must be an array`],
  ["an Effect as a singleton", {}, JSON.parse(`{ "singletons": { "a": {} } }`), `the singleton "a" must be a function`],
  ["a list of routes", {}, JSON.parse(`{ "routes": [] }`), `the option "routes" must be one Layer`],
  ["no settings", {}, JSON.parse(`{ "settings": null }`), `the option "settings" must be an object`],
  ["middleware without its Layer", {}, { services: [definition] }, `its middleware "Auth" has no implementation`],
  ["two services of one name", {}, { services: [KeyValue] }, `two services are named "KeyValue"`],
])(
  "A program that passes %s is refused before a disk is created",
  ([, wrong, options, words]) =>
    Effect.gen(function* () {
      const directory = yield* newDirectory
      const { message } = yield* Effect.flip(Layer.build(deployed({ ...right, directory, ...wrong }, options)))
      expect(message).toContain(words)
      expect(readdirSync(directory)).toEqual([])
    }),
)

it.live("A node serves its program, reports its formats, and traces its work if asked to", () =>
  Effect.gen(function* () {
    const [directory, traceDirectory] = [yield* newDirectory, yield* newDirectory]
    const settings = { ...right, directory, traceDirectory, secret: Redacted.make(right.secret), snapshotBytes: 1000 }
    // A trace shows only the start of each text. A value of this length is a text of its own, wherever its write set has it.
    const value = "green".repeat(20)
    const use = Effect.gen(function* () {
      yield* (yield* KeyValue.client).Put({ key: "colour", value })
      return yield* (yield* ReplicatedClient).status
    })
    expect(yield* Effect.provide(use, deployed(settings))).toMatchObject([
      { status: { success: { formats: { disk: 7, image: 8 }, rules: 3 } } },
    ])
    expect(readFileSync(`${traceDirectory}/a.jsonl`, "utf8")).toContain(value)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))

it.live("A node keeps what a handler took from crypto.randomUUID, Date.now and the locale", () =>
  Effect.gen(function* () {
    const Once = ReplicatedService.make("Once", {
      rpcs: RpcGroup.make(Rpc.make("Draw", { success: Schema.String })),
      state: Schema.NullOr(Schema.String),
      initial: null,
      handlers: {
        *Draw(drawn) {
          const text = drawn ?? `${crypto.randomUUID()} ${Date.now().toLocaleString()}`
          return [text, text]
        },
      },
    })
    const [directory, draw] = [yield* newDirectory, Effect.flatMap(Once.client, ({ Draw }) => Draw())]
    const on = (disk: string) => Effect.provide(draw, deployed({ ...right, directory, disk }, { services: [Once] }))
    expect(yield* on("new")).toBe(yield* on("existing"))
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))

it.live("A node draws its own random numbers, whatever seed its program has", () =>
  Effect.gen(function* () {
    const grant = Effect.flatMap(KeyValue.client, ({ Grant }) => Grant({ timeToLiveMs: 1000 }))
    const run = Effect.flatMap(newDirectory, (directory) => Effect.provide(grant, deployed({ ...right, directory })))
    const [one, other] = yield* Effect.replicateEffect(Random.withSeed(run, 1), 2, { concurrency: 2 })
    expect(one?.lease).not.toBe(other?.lease)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))

it.live("A node stops at a command that gives another result than it did, and goes on with the version before", () =>
  Effect.gen(function* () {
    const settings = { ...right, directory: yield* newDirectory }
    const existing = { ...settings, disk: "existing" }
    const increment = Effect.flatMap(Tally.client, ({ Increment }) => Increment())
    yield* Effect.provide(increment, deployed(settings, { services: [Tally] }))
    appendFileSync(`${settings.directory}/results`, '\n{"slot":9,"se')
    const sameAnswer = { ...Tally, handlers: { Increment: (count: number) => Effect.succeed([count + 2, count + 1]) } }
    const failure = yield* Deferred.make<Server.ServerFailed>()
    const onFailure = (error: Server.ServerFailed) => Effect.asVoid(Deferred.succeed(failure, error))
    yield* Layer.build(deployed(existing, { services: [sameAnswer], onFailure }))
    expect((yield* Deferred.await(failure)).message).toMatch(/service "Tally" gives another result for slot \d+ than/)
    // A damaged record blames no service.
    const results = `${settings.directory}/results`
    writeFileSync(
      results,
      readFileSync(results, "utf8").replace(/(?<="outputs":-?\d*)\d(?!\d)/g, (digit) => `${+digit ^ 1}`),
    )
    expect(yield* Effect.provide(increment, deployed(existing, { services: [Tally] }))).toBe(2)
  }).pipe(Effect.provide(withCommands), Effect.provideService(References.MinimumLogLevel, "None")))

it.live("A node that cannot go on releases its disk, and then tells its program why", () =>
  Effect.gen(function* () {
    const settings = { ...right, directory: yield* newDirectory }
    const increment = Effect.flatMap(Tally.client, ({ Increment }) => Increment())
    yield* Effect.provide(increment, deployed(settings, { services: [Tally] })).pipe(Effect.provide(withCommands))
    const failure = yield* Deferred.make<Server.ServerFailed>()
    const existing = { ...settings, disk: "existing" }
    yield* Layer.build(deployed(existing, { onFailure: (error) => Effect.asVoid(Deferred.succeed(failure, error)) }))
    expect((yield* Deferred.await(failure)).message).toContain("start this node with the same services")
    expect(yield* Effect.provide(increment, deployed(existing, { services: [Tally] }))).toBe(2)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))
