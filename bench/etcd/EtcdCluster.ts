/**
 * Three processes of etcd, and a process that loads them.
 *
 * @module
 */
import { Effect, FileSystem, Option, type PlatformError, Schema, type Scope } from "effect"
import { output, ProcessFailed, type Spawner, start } from "../../src/internal/Process.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { type Site, startLoader } from "../live/LoadedCluster.ts"
import { freePorts, hostname } from "../live/ports.ts"
import type { Standing } from "../live/standing.ts"

const members = membersOf(3)

const cure = "install etcd, Go and etcd's client library: apt-get install etcd-server golang-go golang-etcd-server-dev"

const withCure = Effect.mapError(({ command, problem }: ProcessFailed) =>
  new ProcessFailed({ command, problem: `${problem}\n${cure}` })
)

/** Where Debian keeps the sources of Go packages. */
const goPath = "/usr/share/gocode"

/** Builds the client that makes the load, and returns its path. The first time, that takes half a minute. */
export const buildLoader: Effect.Effect<
  string,
  ProcessFailed | PlatformError.PlatformError,
  Spawner | FileSystem.FileSystem | Scope.Scope
> = Effect.gen(function* () {
  const program = `${yield* temporaryDirectory}/loader`
  const cache = `${Deno.cwd()}/bench/results/go-cache`
  yield* withCure(output({
    command: "go",
    args: ["build", "-o", program, "bench/etcd/client/main.go"],
    env: { GO111MODULE: "off", GOPATH: goPath, GOCACHE: cache, GOFLAGS: "" },
  }))
  return program
})

/** The status of a node, as etcd's JSON gateway gives it. It leaves out the leader if there is none. */
const Status = Schema.Struct({
  header: Schema.Struct({ member_id: Schema.String }),
  leader: Schema.optionalKey(Schema.String),
  raftTerm: Schema.String,
  raftIndex: Schema.FiniteFromString,
  raftAppliedIndex: Schema.FiniteFromString,
})

/** The status of the node at this URL, unless it is down or still starting. */
const statusAt = (url: string): Effect.Effect<Option.Option<typeof Status.Type>> =>
  Effect.tryPromise(async (signal) => {
    const response = await fetch(`${url}/v3/maintenance/status`, { method: "POST", body: "{}", signal })
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    return text
  }).pipe(
    Effect.timeout("1 second"),
    Effect.flatMap((text) => Effect.orDie(Schema.decodeEffect(Schema.fromJsonString(Status))(text))),
    Effect.option,
  )

/** The index of the latest snapshot among these files, which etcd names `TERM-INDEX.snap` in hexadecimal. */
const snapshotEndOf = (files: ReadonlyArray<string>): number =>
  Math.max(0, ...files.map((file) => parseInt(/-(\w+)\.snap$/.exec(file)?.[1] ?? "0", 16)))

/** A place for a cluster of etcd. */
export interface EtcdSite extends Site {
  /** The status of each node that answers. */
  readonly statuses: Effect.Effect<ReadonlyArray<Standing>>
}

/** Chooses ports and a directory for a new cluster. Without flags, etcd has its defaults, which sync every put. */
export const placeEtcd: (
  loader: string,
  flags?: { readonly [flag: string]: string },
) => Effect.Effect<EtcdSite, PlatformError.PlatformError, FileSystem.FileSystem | Scope.Scope> = Effect.fnUntraced(
  function* (loader, flags = {}) {
    const files = yield* FileSystem.FileSystem
    const data = yield* temporaryDirectory
    const ports = yield* freePorts(2 * members.length)
    const urlOf = (member: NodeId) => `http://${hostname}:${ports[members.indexOf(member)]}`
    const peerOf = (member: NodeId) => `http://${hostname}:${ports[members.length + members.indexOf(member)]}`
    const membersById = new Map<string | undefined, NodeId>()
    const standingsOf = Effect.fnUntraced(function* (node: NodeId) {
      const status = yield* statusAt(urlOf(node))
      if (Option.isNone(status)) return []
      const { header, leader, raftAppliedIndex: applied, raftIndex: decided, raftTerm: reign } = status.value
      membersById.set(header.member_id, node)
      const snapshotEnd = snapshotEndOf(yield* Effect.orDie(files.readDirectory(`${data}/${node}/member/snap`)))
      return [{ node, leader: membersById.get(leader) ?? null, reign, votes: true, applied, decided, snapshotEnd }]
    })
    return {
      members,
      serve: (member) =>
        withCure(start({
          command: "etcd",
          args: Object.entries({
            "name": member,
            "data-dir": `${data}/${member}`,
            "listen-client-urls": urlOf(member),
            "advertise-client-urls": urlOf(member),
            "listen-peer-urls": peerOf(member),
            "initial-advertise-peer-urls": peerOf(member),
            "initial-cluster": members.map((other) => `${other}=${peerOf(other)}`).join(","),
            "initial-cluster-state": "new",
            "logger": "zap",
            "log-level": "error",
            ...flags,
          }).flatMap(([flag, value]) => [`--${flag}`, value]),
        })),
      connect: startLoader({ command: loader, args: members.map(urlOf) }),
      statuses: Effect.map(Effect.forEach(members, standingsOf, { concurrency: "unbounded" }), (all) => all.flat()),
    }
  },
)
