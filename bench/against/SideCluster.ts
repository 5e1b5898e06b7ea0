/**
 * A cluster of one side. Its nodes and its clients are that side's own program, with flags that every version has.
 *
 * @module
 */
import { get } from "node:http"
import {
  Array as Arr,
  Duration,
  Effect,
  type FileSystem,
  Number as Num,
  type PlatformError,
  Schedule,
  Schema,
  type Scope,
} from "effect"
import { output, type Process, ProcessFailed, type Spawner, start } from "../../src/internal/Process.ts"
import type { NodeId } from "../../src/model/NodeId.ts"
import { defaultName } from "../../src/serve/protocols.ts"
import { membersOf } from "../../src/testing/compare/cluster.ts"
import { mean } from "../../src/testing/compare/report/Report.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { freePorts, hostname } from "../live/ports.ts"
import { type Usage, usages } from "../live/Usage.ts"
import { ChosenLogs } from "../protocols.ts"
import type { Program } from "./Program.ts"
import type { Sides } from "./Sides.ts"

/** The nodes of a cluster, unless it is given fewer. */
export const members: ReadonlyArray<NodeId> = membersOf(3)

const portCount = 2 * members.length

/** Free ports for a cluster of each side. They are chosen at once, so that the two share none. */
export const portsOfSides: Effect.Effect<Sides<ReadonlyArray<number>>> = Effect.map(
  freePorts(2 * portCount),
  (ports) => ({ tree: ports.slice(0, portCount), commit: ports.slice(portCount) }),
)

/** The results of a load. */
export interface Load {
  readonly putsPerSecond: number
  /** The processor time of all nodes per put. */
  readonly cpuMicros: number
  /** The processor time of one follower: the mean of all nodes but the busiest. */
  readonly followerMicros: number
  /** The mean memory of the nodes at the end. */
  readonly memoryMiB: number
}

/** A cluster on new disks. */
export interface SideCluster {
  /** The URLs for clients. */
  readonly urls: ReadonlyArray<string>
  /** Starts a node, and returns the milliseconds until it answered. */
  readonly serve: (member: NodeId) => Effect.Effect<number, ProcessFailed, Spawner | Scope.Scope>
  /** Writes a key, once there is a leader. */
  readonly put: Effect.Effect<void, ProcessFailed, Spawner>
  /** Reads that key, and returns the milliseconds that the whole command took. */
  readonly get: Effect.Effect<number, ProcessFailed, Spawner>
  /** The mean memory of the nodes. */
  readonly memoryMiB: Effect.Effect<number, ProcessFailed, Spawner>
  /** The processor time of all nodes since their start. */
  readonly cpuSeconds: Effect.Effect<number, ProcessFailed, Spawner>
  readonly load: (clients: number, seconds: number) => Effect.Effect<Load, ProcessFailed, Spawner>
}

/** How long a node may take to start, and a client beyond its work. */
const limit = Duration.seconds(30)

const within = (duration: Duration.Duration, command: string) =>
  Effect.timeoutOrElse({
    duration,
    orElse: () => new ProcessFailed({ command, problem: `it did not answer within ${Duration.format(duration)}` }),
  })

const isHealthy = (address: string): Effect.Effect<boolean> =>
  Effect.callback((resume, signal) => {
    get(`http://${address}/health`, { agent: false, signal }, (response) => {
      response.resume()
      resume(Effect.succeed(response.statusCode === 200))
    }).on("error", () => resume(Effect.succeed(false)))
  })

/** Fails with the error output of a node, once it has ended. Skips its other output, such as the usage. */
const complaint = (node: Process): Effect.Effect<never, ProcessFailed> =>
  Effect.retry(node.hear(Schema.Never), { while: ({ problem }) => problem.startsWith("unexpected line") })

const millisOf = <A, E, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.map(Effect.timed(effect), ([duration]) => Duration.toMillis(duration))

/** The line of `synod bench --json`. */
const Measured = Schema.Struct({ putsPerSecond: Schema.Finite.check(Schema.isGreaterThan(0)) })

const memoryOf = (all: ReadonlyArray<Usage>): number => mean(all.map(({ memoryMiB }) => memoryMiB))

/** Prepares a cluster on these ports. No node runs yet. */
export const make: (
  synod: Program,
  ports: ReadonlyArray<number>,
  nodes?: ReadonlyArray<NodeId>,
) => Effect.Effect<SideCluster, PlatformError.PlatformError, FileSystem.FileSystem | Scope.Scope> = Effect.fnUntraced(
  function* (synod, ports, nodes = members) {
    const data = yield* temporaryDirectory
    const [{ protocol }] = yield* ChosenLogs
    const clientPortOf = (member: NodeId) => ports[nodes.length + nodes.indexOf(member)]
    const addressOf = (member: NodeId) => `${hostname}:${clientPortOf(member)}`
    const listed = nodes.map((member, index) => `${member}=${hostname}:${ports[index]}:${clientPortOf(member)}`)
    const settings = [
      ...["--members", listed.join(","), "--listen", hostname, "--secret", "known to all of this bench"],
      ...["--disk", "new", "--log-level", "error"],
      // A version without this flag refuses it. It would ignore the variable, and be measured with another protocol.
      ...protocol.name === defaultName ? [] : ["--protocol", protocol.name],
    ]
    const client = (...args: ReadonlyArray<string>) =>
      synod(...args, "--nodes", nodes.map(addressOf).join(","), "--timeout", "20 seconds")
    const pids: Array<number> = []
    const usage = Effect.suspend(() => usages(pids))
    return {
      urls: nodes.map((member) => `ws://${addressOf(member)}`),
      serve: (member) =>
        millisOf(Effect.gen(function* () {
          const node = yield* start(synod("serve", "--node", member, "--directory", `${data}/${member}`, ...settings))
          // A leader that is asked to stop would first try to hand over.
          yield* Effect.addFinalizer(() => Effect.ignore(node.kill))
          pids.push(node.pid)
          const answers = Effect.repeat(isHealthy(addressOf(member)), {
            until: (isSo) => isSo,
            schedule: Schedule.spaced("10 millis"),
          })
          yield* Effect.raceFirst(answers, complaint(node)).pipe(within(limit, "synod serve"))
        })),
      put: Effect.asVoid(output(client("kv", "put", "key", "value"))).pipe(within(limit, "synod kv put")),
      get: millisOf(output(client("kv", "get", "key"))).pipe(within(limit, "synod kv get")),
      memoryMiB: Effect.map(usage, memoryOf),
      cpuSeconds: Effect.map(usage, (all) => Num.sumAll(all.map(({ cpuSeconds }) => cpuSeconds))),
      load: Effect.fnUntraced(function* (clients, seconds) {
        const before = yield* usage
        const bench = yield* start(client("bench", "--json", "--clients", `${clients}`, "--seconds", `${seconds}`))
        const { putsPerSecond } = yield* bench.hear(Measured).pipe(
          within(Duration.sum(limit, Duration.seconds(seconds)), "synod bench"),
        )
        // Some versions go on to delete their keys, which would count as the cost of the puts. Others have ended.
        yield* Effect.ignore(bench.kill)
        const after = yield* usage
        const micros = Arr.zipWith(
          after,
          before,
          (end, start) => (end.cpuSeconds - start.cpuSeconds) * 1e6 / (putsPerSecond * seconds),
        )
        const followerMicros = mean(micros.toSorted((a, b) => b - a).slice(1))
        return { putsPerSecond, cpuMicros: Num.sumAll(micros), followerMicros, memoryMiB: memoryOf(after) }
      }, Effect.scoped),
    }
  },
)
