/**
 * Runs a cluster on this machine: one process per node, each with its own disk.
 *
 * @module
 */
import { randomBytes } from "node:crypto"
import { join, resolve } from "node:path"
import process from "node:process"
import {
  Array as Arr,
  Console,
  Effect,
  Fiber,
  FileSystem,
  Option,
  Redacted,
  Result,
  Schedule,
  Schema,
  type Stdio,
  Stream,
} from "effect"
import { ChildProcess } from "effect/process"
import { counted } from "../internal/counted.ts"
import * as Durable from "../internal/durable.ts"
import { fileMode, makeDataDirectory, notWritten, writing } from "../internal/files.ts"
import { nodeFlags, nodeVariables } from "../internal/program.ts"
import { supervise } from "../internal/supervise.ts"
import { NodeId } from "../model/NodeId.ts"
import { hasFixedMembers, maxLiars, toleratesByzantine } from "../protocols/Claims.ts"
import type { LogProtocol } from "../protocols/log/LogProtocol.ts"
import * as ConsoleRoute from "../serve/console/route.ts"
import { builtIn } from "../serve/protocols.ts"
import { hasActors } from "../serve/services.ts"
import { privateNameOf, publicName } from "../serve/settings/keyFiles.ts"
import { variableOf } from "../serve/settings/load.ts"
import type { Member } from "../serve/settings/Member.ts"
import type { Settings } from "../serve/settings/settings.ts"
import { noPartitions, PartitionRefused } from "../partitions/contract.ts"
import { endedByJobCode } from "../services/workers.ts"
import { clusterIn } from "../storage/sqlite/backup.ts"
import { filesOf } from "../storage/sqlite/files.ts"
import { ofOwnNodes } from "./cluster.ts"
import { Extensions } from "./Extensions.ts"
import { type CommandFailed, failure } from "./failure.ts"
import * as Keys from "./keys.ts"
import { maxStartProcesses } from "./limits.ts"
import { type ClusterFlags, clusterOf, Logs } from "./logs.ts"
import { printWords } from "./output.ts"
import * as Local from "./partitions/local.ts"
import { found } from "./partitions/split.ts"
import * as Self from "./self.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The disks.

/** This file exists until all disks have been made, even if the first start is interrupted, as by a full disk. */
const unfinishedName = "unfinished"

const exists = (directory: string, name: string) =>
  FileSystem.FileSystem.use((files) => files.exists(join(directory, name)))

const write = (file: string, text: string) => writing(file, () => Durable.write(file, text))

const hasDisk = (directory: string, node: NodeId) => exists(directory, filesOf(node).database)

/** Removes the file of an unfinished start once every member has a disk. */
const markFinished = Effect.fnUntraced(function* (directory: string, members: ReadonlyArray<Member>) {
  const unfinished = join(directory, unfinishedName)
  yield* Effect.forEach(members, ({ id }) => hasDisk(directory, id)).pipe(
    Effect.repeat({ until: (are) => !are.includes(false), schedule: Schedule.spaced("200 millis") }),
    Effect.andThen(writing(unfinished, Durable.remove)),
    Effect.catch((error) =>
      Effect.logWarning(`cannot remove "${unfinished}": ${error._tag === "NotWritten" ? error.problem : error.message}`)
    ),
  )
})

/** The name that the disks bear, as after a restore. A node explains an unreadable disk. */
const nameOnDisks = (directory: string, members: ReadonlyArray<Member>, usual: string): string | undefined => {
  let name: string | undefined
  for (const { id: node } of members) {
    const found = clusterIn(join(directory, node), { cluster: name ?? usual, node })
    if (name !== undefined && found !== undefined && found !== name) return undefined
    name ??= found
  }
  return name
}

/** More disks are missing than the cluster can recover. */
class DisksLost extends Schema.TaggedError<DisksLost>()("DisksLost", {
  directory: Schema.String,
  nodes: Schema.Array(NodeId),
  most: Schema.Int,
  hasBackups: Schema.Boolean,
}) {
  override get message(): string {
    const limit = this.most === 0 ? "the protocol can replace none" : `only ${this.most} at a time can be replaced`
    const restore = this.hasBackups ? " restore a backup (docs/backup.md)," : ""
    return `the disks of ${this.nodes.join(", ")} are not in "${this.directory}", and ${limit}` +
      `: put them back,${restore} or remove the directory to start with an empty cluster`
  }
}

/** Tells a larger `--nodes` from a loss of disks, as far as the directory shows it. */
const explainLoss = (lost: DisksLost, members: ReadonlyArray<Member>): DisksLost | CommandFailed => {
  const { directory, nodes: missing } = lost
  const found = members.length - missing.length
  const isSmaller = found % 2 === 1 && members.slice(found).every(({ id }) => missing.includes(id))
  if (!isSmaller) return lost
  return failure(
    `"${directory}" holds the disks of ${counted(found, "node")}, and none of ${missing.join(", ")}. ` +
      `To grow that cluster, start it with --nodes ${found} and run synod members add (docs/members.md). ` +
      "For a new cluster, name another --directory. If those disks were lost, put them back or restore a backup (docs/backup.md)",
  )
}

/**
 * Decides for each node whether its disk is new, existing or replaced. A node that lost its disk has forgotten what it
 * promised, and must not start as a new one. So disks are new only if all of them are missing.
 *
 * Until `isBegun` says that all disks have been made, no node has promised anything. So a node without a disk still
 * counts as new then.
 */
export const disksOf = (
  directory: string,
  isThere: ReadonlyMap<NodeId, boolean>,
  isBegun: boolean,
  protocol: Pick<LogProtocol, "disksThatMayBeLost"> & Partial<Pick<LogProtocol, "bears">>,
): Result.Result<ReadonlyMap<NodeId, Settings["disk"]>, DisksLost> => {
  const gone = [...isThere.keys()].filter((node) => isThere.get(node) === false)
  const areNew = !isBegun || gone.length === isThere.size
  const mayLie = toleratesByzantine(protocol)
  // A node that has forgotten its votes does no worse than a liar.
  const most = Math.max(protocol.disksThatMayBeLost(isThere.size), mayLie ? maxLiars(isThere.size) : 0)
  if (!areNew && gone.length > most) {
    return Result.fail(new DisksLost({ directory, nodes: gone, most, hasBackups: !mayLie }))
  }
  const absent = areNew ? "new" : "replaced"
  return Result.succeed(new Map(Array.from(isThere, ([node, isThere]) => [node, isThere ? "existing" : absent])))
}

// ---------------------------------------------------------------------------------------------------------------------
// The flags with which `synod start` has founded the cluster in a directory. Without them, a forgotten flag looks like a
// lost disk.

const Flags = Schema.Struct({
  protocol: Schema.String,
  nodes: Schema.Natural,
  viewService: Schema.optional(Schema.String),
})
/** The flags that shape a cluster. */
type Flags = typeof Flags.Type

/** The file beside the disks that holds them. */
const flagsName = "flags.json"

/** The directory holds a cluster that was founded with these flags. `isFixed`: one of the protocols has fixed members. */
const otherFlags = (directory: string, { nodes, protocol, viewService }: Flags, isFixed: boolean): CommandFailed =>
  failure(
    `"${directory}" holds a cluster that began with --protocol ${protocol} --nodes ${nodes}` +
      `${viewService === undefined ? "" : ` --view-service ${viewService}`}: start it with those flags. ` +
      (isFixed ? "" : "Change it with synod protocol or synod members add while it serves. ") +
      "For a new cluster, name another --directory",
  )

/**
 * Records the flags of a cluster that has no disks yet. Later, it refuses flags that leave out the view service, or
 * that differ and would replace a disk or change fixed members. Earlier versions have recorded nothing.
 */
export const keepOrCheck = Effect.fnUntraced(
  function* (directory: string, given: Flags, hasDisks: ReadonlyArray<boolean>) {
    const file = join(directory, flagsName)
    if (!hasDisks.includes(true)) return yield* write(file, JSON.stringify(given))
    const { readFileString } = yield* FileSystem.FileSystem
    if (!(yield* exists(directory, flagsName))) return
    // A crash during the first start may have cut the file short.
    const recorded = Schema.decodeUnknownOption(Schema.fromJsonString(Flags))(yield* readFileString(file))
    if (Option.isNone(recorded)) return
    const first = recorded.value
    const lacksService = first.viewService !== undefined && given.viewService === undefined
    const differs = first.protocol !== given.protocol || first.nodes !== given.nodes
    const isFixed = (yield* exists(directory, publicName)) ||
      (yield* Logs).some((log) => hasFixedMembers(log) && [first.protocol, given.protocol].includes(log.name))
    if (lacksService || (differs && (isFixed || hasDisks.includes(false)))) {
      return yield* otherFlags(directory, first, isFixed)
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// The nodes.

/** The cluster to start. */
export interface Options extends ClusterFlags {
  /** The directory for the disks, with one subdirectory per node. Created if it does not exist. */
  readonly directory: string
  /** The first port for peers. The ports for clients begin 100 above it. */
  readonly port: number
  /** The nodes' settings of these names. Default: the environment's, or else the name that the disks bear. */
  readonly cluster: string | undefined
  readonly clusters: string | undefined
  readonly partitions: number | undefined
}

/** Settings, by their variables. */
type Environment = { readonly [variable: string]: string | Redacted.Redacted }

/** The nodes of one cluster. */
interface Cluster {
  readonly directory: string
  readonly members: ReadonlyArray<Member>
  readonly protocol: LogProtocol
  /** The flags that describe it, unless they are always the same. */
  readonly flags?: Flags
  /** Further settings of each node. */
  readonly env: Environment
  /** For a further partition: the directory of the secret, and what its nodes' lines begin with. */
  readonly root?: string
  readonly prefix?: string
}

/** The cluster's secret. It is made at the first start, and kept beside the disks. */
const secretIn = Effect.fnUntraced(function* (directory: string) {
  const files = yield* FileSystem.FileSystem
  const file = join(directory, "secret")
  if (!(yield* files.exists(file))) {
    const text = randomBytes(32).toString("base64")
    yield* writing(file, (path) => Durable.create([{ path, text, mode: fileMode }]))
  }
  const secret = Redacted.make(yield* files.readFileString(file))
  return () => ({ [variableOf("secret")]: secret })
})

/** The keys of nodes that do not trust each other, made at the first start. A disk is bound to its keys, so lost ones stay lost. */
const keysIn = Effect.fnUntraced(function* (directory: string, members: ReadonlyArray<Member>, isNew: boolean) {
  const nodes = members.map(({ id }) => id)
  if (isNew && !(yield* exists(directory, publicName))) yield* Keys.write(directory, nodes)
  return (node: NodeId) => ({
    [variableOf("privateKey")]: join(directory, privateNameOf(node)),
    [variableOf("publicKeys")]: join(directory, publicName),
  })
})

/** Prints the output of a process line by line, with the name of its node in front. */
const printOutput = <E>(node: string, output: Stream.Stream<Uint8Array, E>): Effect.Effect<void, E, Stdio.Stdio> =>
  output.pipe(
    Stream.decodeText,
    Stream.splitLines,
    Stream.runForEach((line) => printWords([`${node} │ ${line}`])),
  )

/** The signals that stop a program. */
const stops: ReadonlyArray<NodeJS.Signals> = ["SIGINT", "SIGTERM"]

/**
 * Waits for the next of them. It does not listen at once, because it would then also hear the signal that is being
 * handled.
 */
const nextSignal = Effect.andThen(
  Effect.yieldNow,
  Effect.callback<void>((resume) => {
    const listener = () => resume(Effect.void)
    for (const signal of stops) process.on(signal, listener)
    return Effect.sync(() => stops.forEach((signal) => process.off(signal, listener)))
  }),
)

/** Runs the process of a node, and prints its output. Returns its exit code, or `undefined` if a signal or a job has killed it. */
const runNode = Effect.fnUntraced(function* (label: string, directory: string, env: Environment) {
  const { args, command } = Self.command()
  const child = yield* ChildProcess.make(command, [...nodeFlags(), ...args, "serve"], {
    extendEnv: true,
    stdin: "ignore",
    env: { ...nodeVariables(), ...env, [variableOf("directory")]: directory },
  })
  yield* Console.log(`${label} │ process ${child.pid}, disk ${directory}`)
  // Print everything that a node says until it has stopped. A second signal kills a node that takes too long.
  const said = yield* Effect.forkChild(printOutput(label, child.all), { uninterruptible: true })
  const stop = Effect.raceFirst(child.kill(), Effect.andThen(nextSignal, child.kill({ killSignal: "SIGKILL" })))
  yield* Effect.onInterrupt(Fiber.join(said), () => Effect.andThen(Effect.ignore(stop), Fiber.await(said)))
  const code = Option.getOrUndefined(yield* Effect.option(child.exitCode))
  return code === endedByJobCode ? undefined : code
}, Effect.scoped)

/** Restarts a node that is killed, but not one that fails: it would fail again. */
const keepAlive = Effect.fnUntraced(function* (node: NodeId, of: Cluster, first: Settings["disk"], env: Environment) {
  const { directory: root, prefix = "" } = of
  const directory = join(root, node)
  const say = (line: string) => Console.log(`${prefix}${node} │ ${line}`)
  let disk = first
  yield* supervise({
    run: Effect.suspend(() => runNode(prefix + node, directory, { ...env, [variableOf("disk")]: disk })),
    onExit: (code) => Effect.as(say(`failed with code ${code}, and is not restarted: see its output above`), "give up"),
    beforeRestart: Effect.gen(function* () {
      yield* say("was killed, and restarts in a second")
      yield* Effect.sleep("1 second")
      disk = (yield* hasDisk(root, node)) ? "existing" : (yield* exists(root, unfinishedName)) ? "new" : "replaced"
    }),
  })
})

/** Whether `start` or `dev` has made this entry of a directory. */
export const isData = (name: string): boolean =>
  ["secret", unfinishedName, "views", flagsName, publicName, Local.planName].includes(name) ||
  /^([a-z](\.key)?|dev(-[\dT-]+)?|partition-\d+|split-\d+-to-\d+)$/.test(name)

/** Creates or checks the directory of a cluster. Returns how each node opens its disk, and how it proves who it is. */
const openDirectory = Effect.fnUntraced(function* ({ directory, flags, members, protocol, root = directory }: Cluster) {
  yield* makeDataDirectory(directory, isData)
  const isThere = new Map<NodeId, boolean>()
  for (const { id } of members) isThere.set(id, yield* hasDisk(directory, id))
  const isNew = ![...isThere.values()].includes(true)
  if (isNew) yield* write(join(directory, unfinishedName), "")
  const isBegun = !(yield* exists(directory, unfinishedName))
  const disks = yield* Effect.fromResult(disksOf(directory, isThere, isBegun, protocol)).pipe(
    Effect.mapError((lost) => explainLoss(lost, members)),
  )
  if (flags !== undefined) yield* keepOrCheck(directory, flags, [...isThere.values()])
  const credentialsOf = toleratesByzantine(protocol)
    ? yield* keysIn(directory, members, isNew)
    : yield* Effect.catchTag(secretIn(root), "PlatformError", notWritten(root))
  return { credentialsOf, disks }
})

/** Opens the directory of a cluster. Returns an effect that runs its nodes, and fails when none is left. */
const prepare = Effect.fnUntraced(function* (cluster: Cluster) {
  const { directory, members, protocol } = cluster
  const { credentialsOf, disks } = yield* openDirectory(cluster)
  const all = members.map(({ clientPort, host, id, peerPort }) => `${id}=${host}:${peerPort}:${clientPort}`).join(",")
  const env = { [variableOf("members")]: all, [variableOf("protocol")]: protocol.name, ...cluster.env }
  const envOf = (id: NodeId) => ({ ...credentialsOf(id), ...env, [variableOf("node")]: id })
  return Effect.gen(function* () {
    yield* Effect.forkChild(markFinished(directory, members))
    yield* Effect.forEach(disks, ([id, disk]) => keepAlive(id, cluster, disk, envOf(id)), { concurrency: "unbounded" })
    return yield* failure(`all nodes (${members.map(({ id }) => id).join(", ")}) have failed: see their output above`)
  })
})

// ---------------------------------------------------------------------------------------------------------------------
// The partitions.

/** Finds the partitions besides the first. It refuses a `--partitions` that does not fit. */
const planPartitions = Effect.fnUntraced(function* ({ directory, members, protocol }: Cluster, options: Options) {
  yield* makeDataDirectory(directory, isData)
  const [found, wanted] = [Local.numbersIn(directory), options.partitions]
  const isNew = !(yield* Effect.forEach(members, ({ id }) => hasDisk(directory, id))).includes(true)
  const recorded = Local.planIn(directory)?.founding ?? 1
  const founding = isNew && found.length === 0 ? wanted ?? recorded : recorded
  const numbers = Arr.union(Array.from({ length: founding - 1 }, (_, at) => at + 1), found)
  const canSplit = hasActors((yield* Extensions).services) && !hasFixedMembers(protocol)
  const refuse = (problem: string) => new PartitionRefused({ problem })
  if (!canSplit && (wanted ?? numbers.length + 1) > 1) return yield* refuse(noPartitions)
  if (wanted !== undefined && wanted !== numbers.length + 1) {
    const cure = "leave out --partitions. To add one, run synod partitions split while it serves"
    return yield* refuse(`"${directory}" holds ${counted(numbers.length + 1, "partition")}: ${cure}`)
  }
  if (isNew && founding === 1 && found.length > 0) {
    return yield* refuse(`"${directory}" lacks the disks of partition 0: put them back, or restore a backup of all`)
  }
  yield* Local.checkRoom(members.length, Math.max(0, ...numbers) + 1)
  return { canSplit, numbers, plan: { port: options.port, nodes: members.length, founding } }
})

/** As `prepare`, for another partition. It has the settings and the secret of the first. */
const preparePartition = Effect.fnUntraced(function* (first: Cluster, plan: Local.Plan, number: number) {
  const [directory, members] = [Local.directoryOf(first.directory, number), Local.membersOf(plan, number)]
  const usual = `${first.env[variableOf("cluster")] ?? "synod"}-${number}`
  const name = nameOnDisks(directory, members, usual) ?? usual
  const env = { ...first.env, [variableOf("cluster")]: name, [variableOf("partition")]: `${number}` }
  return yield* prepare({ ...first, directory, members, env, root: first.directory, prefix: `${number}/` })
})

/** Finishes the splits of the first start. Then it runs the nodes that later splits ask for. */
const grow = Effect.fnUntraced(function* (first: Cluster, plan: Local.Plan, running: Set<number>) {
  if (plan.founding > 1) {
    yield* found(yield* ofOwnNodes, plan)
    yield* Local.record(first.directory, { ...plan, founding: 1 })
    yield* Console.log(`All ${plan.founding} partitions serve.`)
  }
  while (true) {
    for (const { number } of Local.requestsIn(first.directory).filter(({ number }) => !running.has(number))) {
      running.add(number)
      const run = Effect.flatten(preparePartition(first, plan, number))
      yield* Effect.forkChild(Effect.catch(run, ({ message }) => Console.error(`partition ${number}: ${message}`)))
    }
    yield* Effect.sleep("500 millis")
  }
})

/** Starts the cluster, its partitions, and its view service if that is to be local. All nodes end with the scope. */
export const start = Effect.fnUntraced(function* (options: Options) {
  const { cluster, clusters, directory, port } = options
  const { nodes, protocol } = yield* clusterOf(options)
  const members = Local.membersOf({ nodes, port })
  const servers = options.viewService === "local"
    ? Local.membersOf({ nodes: 3, port: port + maxStartProcesses }, 0, "x")
    : []
  const local = Local.addressesOf(servers)
  const viewService = local || options.viewService
  const name = cluster ?? (process.env[variableOf("cluster")] || nameOnDisks(directory, members, "synod"))
  const env = {
    [variableOf("variants")]: "all",
    ...viewService !== undefined && { [variableOf("viewService")]: viewService },
    ...name !== undefined && { [variableOf("cluster")]: name },
    ...clusters !== undefined && { [variableOf("clusters")]: clusters },
  }
  const ofViews = { [variableOf("serves")]: "views", [variableOf("cluster")]: "views" }
  const flags = { protocol: options.protocol, nodes, viewService: options.viewService }
  const first = { directory, members, protocol, env, flags }
  const { canSplit, numbers, plan } = yield* planPartitions(first, options)
  const runs = yield* Effect.forEach([
    first,
    ...local ? [{ directory: join(directory, "views"), members: servers, protocol: builtIn[0], env: ofViews }] : [],
  ], prepare)
  if (canSplit) yield* Local.record(directory, plan)
  for (const number of numbers) runs.push(yield* preparePartition(first, plan, number))
  const several = numbers.length === 0 ? "" : `${numbers.length + 1} partitions of `
  yield* Console.log(`Starting ${several}${counted(nodes, "node")}. Press Ctrl-C to stop. Clients can connect to:`)
  for (const { clientPort, host, id } of members) yield* Console.log(`  ${id}  http://${host}:${clientPort}`)
  const { openRoutes, routes } = yield* Extensions
  const consolePath = (routes ?? openRoutes) === undefined ? ConsoleRoute.path : ConsoleRoute.reservedPath
  for (const { clientPort, host } of members.slice(0, 1)) {
    yield* Console.log(`The console is at http://${host}:${clientPort}${consolePath}`)
  }
  if (toleratesByzantine(protocol)) {
    yield* Console.log(`Clients need the nodes' public keys: export SYNOD_KEYS=${resolve(directory, publicName)}`)
  }
  if (local) {
    yield* Console.log(`The nodes ${servers.map(({ id }) => id).join(", ")} run the view service, at ${local}.`)
  }
  return yield* Effect.raceAllFirst([...runs, ...canSplit ? [grow(first, plan, new Set(numbers))] : []])
})
