/** A node with impossible settings creates nothing. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { createServer, type Server } from "node:net"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Layer } from "effect"
import * as Disk from "../../src/serve/disk/sqlite.ts"
import { load } from "../../src/serve/settings/load.ts"
import { deployed } from "./fixture.ts"

/** The settings of a node on this machine, on any free ports. */
const right = { node: "a", members: "a=127.0.0.1:0:0", secret: "x".repeat(32), disk: "new" }

const taken = Effect.acquireRelease(
  Effect.callback<Server>((resume) => {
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
  ["lease that is too long", { lease: "1 minute" }, "at most the 500 ms of the shortest election timeout"],
  ["lost disk that no other node can restore", { disk: "replaced" }, "so its node cannot rejoin"],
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
    yield* Layer.build(Disk.layer(settings))
    const { message } = yield* Effect.flip(Layer.build(deployed(flags)))
    expect(message).toContain("uses it; end that process, or give this node a directory of its own")
  }).pipe(Effect.provide(NodeFileSystem.layer)))
