/**
 * Three processes of `synod serve`, or as many as their protocol needs, and a process that loads them.
 *
 * @module
 */
import { Effect, type FileSystem, Path, type PlatformError, type Scope } from "effect"
import * as Keys from "../../src/cli/keys.ts"
import { type Process, type ProcessFailed, type Spawner, start } from "../../src/internal/Process.ts"
import { nodeVariables } from "../../src/internal/program.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import { nearestSize, toleratesByzantine } from "../../src/protocols/Claims.ts"
import { privateNameOf, publicName } from "../../src/serve/settings/keyFiles.ts"
import { variableOf } from "../../src/serve/settings/load.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { ChosenLogs, type ReplicatedLog } from "../protocols.ts"
import { type LoadedCluster, type Site, startLoaded, startLoader } from "./LoadedCluster.ts"
import { freePorts, hostname } from "./ports.ts"

/** The addresses of a new cluster, and a way to start its nodes. */
export interface Place extends Site {
  /** The URLs for clients, in the order of the members. */
  readonly urls: ReadonlyArray<string>
  /** Starts a member on a new disk, or again on its existing one. */
  readonly serve: (
    member: NodeId,
    disk: "new" | "existing",
    ownSettings?: Options["settings"],
    ownProgram?: Options["program"],
  ) => Effect.Effect<Process, ProcessFailed, Spawner | Scope.Scope>
}

/** Options of a cluster. The defaults are those of `synod serve`. */
export interface Options {
  /** Default: the first that this run measures. */
  readonly log?: ReplicatedLog
  /** The number of nodes, if the protocol allows it. Default: 3. */
  readonly size?: number
  /** The delay that is added to each round trip between nodes, in milliseconds. Default: 0. */
  readonly roundTripMs?: number
  /** The limit for the heap of each node. Default: Deno's. */
  readonly heapMebibytes?: number
  /** The main module of a node, and its arguments. Default: `synod serve`. */
  readonly program?: ReadonlyArray<string>
  /** The main module of the process that takes orders. Default: a client of the key-value store. */
  readonly client?: string
  /** Settings beside those that every node needs. */
  readonly settings?: { readonly [name: string]: string }
}

/** The program of a node. It takes its settings from the environment. */
const programOf = (roundTripMs: number): ReadonlyArray<string> =>
  roundTripMs === 0
    ? ["src/cli/main.ts", "serve", "--log-level", "warn"]
    : ["bench/live/delayedMain.ts", `${roundTripMs / 2}`]

/** Chooses ports and a directory for a new cluster. */
export const place: (
  options?: Options,
) => Effect.Effect<Place, PlatformError.PlatformError, FileSystem.FileSystem | Scope.Scope> = Effect.fnUntraced(
  function* (
    { client = "bench/live/clientMain.ts", heapMebibytes, log, program, roundTripMs = 0, settings = {}, size = 3 } = {},
  ) {
    const { protocol } = log ?? (yield* ChosenLogs)[0]
    const flags = heapMebibytes === undefined ? [] : [`--v8-flags=--max-old-space-size=${heapMebibytes}`]
    const members = membersOf(nearestSize(protocol, size))
    const data = yield* temporaryDirectory
    const keys = toleratesByzantine(protocol) ? `${data}/${publicName}` : undefined
    if (keys !== undefined) yield* Effect.orDie(Effect.provide(Keys.write(data, members), Path.layer))
    const ports = yield* freePorts(2 * members.length)
    const clientPorts = ports.slice(members.length)
    const addresses = members.map((member, index) => `${member}=${hostname}:${ports[index]}:${clientPorts[index]}`)
    const urls = clientPorts.map((port) => `ws://${hostname}:${port}`)
    return {
      members,
      urls,
      connect: startLoader({
        command: Deno.execPath(),
        args: ["run", "--quiet", "-A", client, ...urls],
        ...keys && { env: { SYNOD_KEYS: keys } },
      }),
      serve: (member, disk, ownSettings, ownProgram = program) => {
        const given = {
          ...settings,
          protocol: protocol.name,
          node: member,
          members: addresses.join(","),
          ...keys === undefined
            ? { secret: "known to all of this bench" }
            : { publicKeys: keys, privateKey: `${data}/${privateNameOf(member)}` },
          directory: `${data}/${member}`,
          disk,
          ...ownSettings,
        }
        return start({
          command: Deno.execPath(),
          args: ["run", "--quiet", "-A", ...flags, ...ownProgram ?? programOf(roundTripMs)],
          env: {
            ...nodeVariables(),
            ...Object.fromEntries(Object.entries(given).map(([name, value]) => [variableOf(name), value])),
          },
        })
      },
    }
  },
)

/** Starts a cluster and a client. The client takes orders once its first put has succeeded. */
export const startSynod: (options?: Options) => Effect.Effect<
  LoadedCluster,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem | Scope.Scope
> = (options) => Effect.flatMap(place(options), startLoaded)
