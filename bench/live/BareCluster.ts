/**
 * Three processes that run only a protocol, without services and clients.
 *
 * @module
 */
import { Effect, type FileSystem, type PlatformError, Schema, type Scope } from "effect"
import { type ProcessFailed, type Spawner, start } from "../../src/internal/Process.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { Bare } from "./Bare.ts"
import { Ready } from "./Load.ts"
import type { LoadedCluster } from "./LoadedCluster.ts"
import { freePorts, hostname } from "./ports.ts"

/** Starts the cluster. Its first node takes the orders. */
export const startBare: (
  options: Pick<Bare, "protocol" | "delayMs">,
) => Effect.Effect<
  LoadedCluster,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem | Scope.Scope
> = Effect.fnUntraced(function* (options) {
  const members = membersOf(3)
  const data = yield* temporaryDirectory
  const ports = yield* freePorts(members.length)
  const peers = Object.fromEntries(members.map((self, index) => [self, `ws://${hostname}:${ports[index]}`]))
  const nodes = yield* Effect.forEach(members, (self, index) => {
    const settings: Bare = { ...options, self, peers, port: ports[index] ?? 0, directory: `${data}/${self}` }
    const argument = JSON.stringify(Schema.encodeSync(Bare)(settings))
    return start({ command: Deno.execPath(), args: ["run", "--quiet", "-A", "bench/live/bareMain.ts", argument] })
  })
  const [loader] = nodes
  if (loader === undefined) return yield* Effect.die("a cluster has members")
  yield* loader.hear(Ready)
  return { loader, nodes }
})
