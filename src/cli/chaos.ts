/**
 * Breaks a live cluster on this computer, and reports the result.
 *
 * @module
 */
import { Console, Effect, FileSystem, Random } from "effect"
import { counted } from "../internal/counted.ts"
import { escapeLines } from "../internal/escape.ts"
import { hasFixedMembers, maxLiars, toleratesByzantine } from "../protocols/Claims.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import { builtIn } from "../serve/protocols.ts"
import { publicName, readPublic } from "../serve/settings/keyFiles.ts"
import { noPartitions } from "../partitions/contract.ts"
import { namesOf } from "../testing/chaos/Addresses.ts"
import { format, type Options as Chaos, run, serviceNames } from "../testing/chaos/Chaos.ts"
import { scenarioNamed } from "./chaosService.ts"
import { Extensions } from "./Extensions.ts"
import { failure } from "./failure.ts"
import * as Keys from "./keys.ts"
import { maxChaosNodes } from "./limits.ts"
import { type ClusterFlags, clusterOf, logNamed } from "./logs.ts"
import { Json, print } from "./output.ts"
import * as Self from "./self.ts"
import { isOwnService } from "./subjects.ts"

/** What to run, and for how long. */
export interface Options extends Pick<Chaos, "partitions" | "seconds">, ClusterFlags {
  /** The name of a ready-made scenario, or of one of the program's services. */
  readonly service: string
  /** The seconds between two changes of the members or the protocol. Default: no changes. */
  readonly changeEvery: number | undefined
  /** How many nodes lie. Default: as many as the protocol tolerates. */
  readonly liars: number | undefined
  /** The first port. Default: any free ones. */
  readonly port: number | undefined
  /** Default: a random one. */
  readonly seed: number | undefined
  /**
   * An empty or new directory in which to keep disks and logs. Default: a temporary one, kept only if the run fails.
   */
  readonly keepData: string | undefined
}

/** The directory to use. A temporary one is removed when the scope closes, unless it should stay. */
const directoryFor = Effect.fnUntraced(function* (directory: string | undefined, stays: () => boolean) {
  const files = yield* FileSystem.FileSystem
  if (directory !== undefined) {
    yield* files.makeDirectory(directory, { recursive: true, mode: 0o700 })
    if ((yield* files.readDirectory(directory)).length === 0) return directory
    return yield* failure(
      `the directory "${directory}" is not empty; choose an empty one, or one that does not exist yet`,
    )
  }
  return yield* Effect.acquireRelease(
    files.makeTempDirectory({ prefix: "synod-chaos-" }),
    (made) => stays() ? Effect.void : Effect.orDie(files.remove(made, { recursive: true })),
  )
})

/** Without `--nodes`, a cluster is large enough for its liars, if any size is. */
const sizeOf = Effect.fnUntraced(function* ({ liars = 0, nodes, protocol }: Options) {
  const needsMore = liars > 1 && toleratesByzantine(yield* logNamed(protocol))
  return nodes ?? (needsMore ? Math.min(3 * liars + 1, maxChaosNodes) : undefined)
})

/** Why these flags do not fit together, or do not fit the protocol. */
const problemWith = (
  { changeEvery, partitions = 1 }: Options,
  service: Chaos["service"],
  protocol: LogProtocol,
  nodes: number,
  liars: number,
) => {
  const { bears, name } = protocol
  if (!bears.includes("crash")) {
    return `${name} does not claim to tolerate crashes, and chaos kills nodes: simulate it instead`
  }
  if (partitions > 1 && hasFixedMembers(protocol)) return `--partitions: ${noPartitions}`
  if (partitions > 1 && (liars > 0 || changeEvery !== undefined || service === "bank" || service === "deploys")) {
    return "--partitions does not go with --liars, --change-every, bank or deploys; remove one of them"
  }
  if (partitions * nodes > 26) return "--partitions: a run has at most 26 nodes in all; choose fewer"
  if (liars >= nodes) return `--liars: no correct node is left among ${nodes}; choose fewer liars`
  if (service === "bank" && toleratesByzantine(protocol)) {
    return `--service bank needs transactions, which ${name} does not offer; choose another service or protocol`
  }
  if (service === "bank" && liars > 0) return "--liars: transactions trust every node; choose another service than bank"
  if (service === "deploys" && hasFixedMembers(protocol)) {
    return `--service deploys changes handlers, which every replica of ${name} runs; choose another service or protocol`
  }
  if (service === "deploys" && liars > 0) {
    return "--liars: a deploy trusts every node; choose another service than deploys"
  }
  if (changeEvery === undefined) return undefined
  if (hasFixedMembers(protocol)) {
    return `--change-every: a cluster of ${name} keeps its members and its protocol; remove the flag`
  }
  if (liars > 0) return "--change-every: a change trusts every node; remove this flag or --liars"
  if (service === "bank") {
    return "--change-every: after a change, the clusters would reach each other past the proxies; remove this flag, " +
      "or run simulate --service bank"
  }
}

/** A program's own service wins over a ready-made scenario of its name, as in `simulate`. */
const serviceNamed = Effect.fnUntraced(function* (name: string, liars: number, splits: boolean) {
  const program = yield* Extensions
  const readyMade = serviceNames.find((known) => known === name)
  if (readyMade !== undefined && !isOwnService(name, program)) return readyMade
  if (liars > 0 && Object.keys({ ...program.singletons }).length > 0) {
    return yield* failure("a liar would run your singletons on the data of a test; pass --liars 0")
  }
  return yield* scenarioNamed(name, splits)
})

const keysIn = Effect.fnUntraced(function* (directory: string, nodes: number) {
  yield* Keys.write(directory, namesOf(nodes))
  return { directory, publicKeys: yield* readPublic(`${directory}/${publicName}`) }
})

/** Runs the cluster, and fails if there were violations. */
export const chaos = Effect.fnUntraced(function* (options: Options) {
  const { changeEvery, keepData, partitions = 1, seconds } = options
  const { nodes, protocol: claims } = yield* clusterOf({ ...options, nodes: yield* sizeOf(options) })
  const protocol = claims.name
  const liars = options.liars ?? (toleratesByzantine(claims) ? maxLiars(nodes) : 0)
  const service = yield* serviceNamed(options.service, liars, partitions > 1)
  const problem = problemWith(options, service, claims, nodes, liars)
  if (problem !== undefined) return yield* failure(problem)
  const console = yield* Console.Console
  const json = yield* Json
  const seed = options.seed ?? (yield* Random.nextIntBetween(0, 2 ** 31))
  let stays = false
  const directory = yield* directoryFor(keepData, () => stays)
  const say = (line: string) => json ? undefined : console.log(escapeLines(line))
  const each = service === "bank" ? "two clusters" : partitions > 1 ? `${partitions} partitions` : ""
  const cluster = `${nodes} nodes of ${protocol}${each && ` in each of ${each}`}`
  say(`seed ${seed}: ${cluster}, ${seconds} s; disks and logs are in ${directory}. Ctrl-C ends it`)
  // The built-in protocols tolerate every fault that is drawn for another.
  const protocols = Array.from(new Set([...builtIn, claims]), ({ name }) => name)
  const report = yield* run({
    ...options,
    changes: changeEvery === undefined ? undefined : { everyMs: 1000 * changeEvery, protocols },
    nodes,
    seed,
    service,
    protocol,
    claims,
    liars,
    keys: toleratesByzantine(claims) ? yield* keysIn(`${directory}/keys`, nodes) : undefined,
    directory,
    program: Self.program(),
    print: say,
  })
  yield* print(report, format(report))
  stays = report.violations.length > 0
  const evidence = `The schedule, the clients' histories, and the nodes' logs and disks are in ${directory}`
  if (stays) return yield* failure(`seed ${seed} had ${counted(report.violations.length, "violation")}. ${evidence}`)
}, Effect.scoped)
