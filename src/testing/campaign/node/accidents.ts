/**
 * The operator's accidents. Each one ends with its cure, and leaves a healthy cluster.
 *
 * @module
 */
import { Array, Context, Deferred, Effect, Layer, Predicate, Random, Schedule, type Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import type { Introduction } from "../../../model/Membership.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Change, Progress } from "../../../model/Reconfiguration.ts"
import * as Starts from "../../../model/Starts.ts"
import { Recorder } from "../../../model/Trace.ts"
import * as View from "../../../model/View.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../../../protocols/ReplicatedLog.ts"
import { Machine } from "../../../replicated/replica/core.ts"
import { Replica, type RunningReplica } from "../../../replicated/replica/Replica.ts"
import { Invalid } from "../../../replicated/wire/messages.ts"
import { service } from "../../../replicated/wire/transactions.ts"
import { MaxMemoryBytes } from "../../../serve/limits.ts"
import { ServeParts } from "../../../serve/node.ts"
import type { Contents } from "../../../storage/Storage.ts"
import { addressOf, clientPortOf, isFounded, membershipOn, membersOf } from "../../cluster/Site.ts"
import { pick } from "../chance.ts"
import type { NodeSituation } from "../claims.ts"
import type { Stage } from "../Subject.ts"
import { type Accident, foundersOf, strangersOf } from "./config.ts"
import { type Installation, Probe } from "./Deployment.ts"
import { add, join, type Operator, replace } from "./Operator.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Commands that the operator interrupts, or interrupts and then corrects.

const spareOf = ({ spare }: Operator): NodeId => spare ?? violated("the day has no spare machine for its commands")

/** Whether a command has done all that it can before the new node runs. */
const waitsFor = (node: NodeId) => ({ note }: Progress): boolean => note.startsWith(`waiting for ${node} to start`)

/** The operator interrupts a replacement before the new node runs. The cluster must finish it by itself. */
const interruptedCommand = Effect.fnUntraced(function* (operator: Operator, { node: old, pauseMs }: Accident) {
  const { deployment } = operator
  const [node, before] = [spareOf(operator), deployment.members()]
  yield* operator.insist(replace(old, node), waitsFor(node))
  yield* operator.pause(pauseMs)
  yield* deployment.start(node)
  yield* operator.await(`${node} to become a member`, () => deployment.members().includes(node))
  operator.reached("a command that was interrupted, and finished by itself")
  operator.expectMembers([...before.filter((member) => member !== old), node], `replacing ${old} by ${node}`)
  yield* operator.remove(old)
})

/** The operator interrupts a wrong command, and gives the right one. That one must count, or be refused. */
const correctedCommand = Effect.fnUntraced(function* (operator: Operator, { node: old, pauseMs }: Accident) {
  const { deployment } = operator
  const [node, before] = [spareOf(operator), deployment.members()]
  const right = yield* pick([replace(old, node), add(node)])
  const wrong = yield* pick<Change>([
    ...right._tag === "Add" ? [replace(old, node)] : [add(node)],
    ...before.flatMap((other) => other === old ? [] : [replace(other, node)]),
    { _tag: "Replace", old, node, address: addressOf("mistyped") },
  ])
  yield* operator.insist(wrong, waitsFor(node))
  yield* operator.pause(pauseMs)
  const startOver = Effect.andThen(operator.remove(node), operator.insist(right, waitsFor(node)))
  yield* Effect.catch(operator.command(right, waitsFor(node)), () => startOver)
  yield* deployment.start(node)
  yield* operator.insist(right)
  operator.reached("a command that was corrected")
  const kept = before.filter((member) => right._tag === "Add" || member !== old)
  operator.expectMembers([...kept, node], `correcting ${JSON.stringify(wrong)} to ${JSON.stringify(right)}`)
  // The next accident needs a spare machine again.
  const leaver = before.find((member) => !View.lists(deployment.checker.latest, member))
  yield* operator.remove(leaver ?? old)
})

// ---------------------------------------------------------------------------------------------------------------------
// A node that was started with too little memory.

/** Less than the first snapshot of any service takes. */
const tooFewBytes = 100

/** A leader asks for the nodes' memory every two seconds, but a round may be lost. So the operator writes for ten. */
const fillingWrites = 10

const fillUp = (operator: Operator): Effect.Effect<void> =>
  Effect.andThen(operator.pause(1000), operator.write).pipe(
    Effect.match({ onSuccess: () => false, onFailure: ({ message }) => message.includes("has no memory for more") }),
    Effect.repeat({ until: (isFull) => isFull, times: fillingWrites - 1 }),
    Effect.map((isFull) => isFull ? operator.reached("a call refused because a node was full") : undefined),
  )

const awaitRoom = (operator: Operator): Effect.Effect<void> =>
  operator.write.pipe(
    Effect.tapError(({ message }) => operator.step(`waiting for room: ${message}`, Effect.sleep("500 millis"))),
    Effect.eventually,
  )

/** The cluster refuses writes until the node has more memory, or is removed. Then it must take them again. */
const fullNode = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  const { deployment } = operator
  yield* deployment.start(node, ({ references, ...usual }) => ({
    ...usual,
    references: Context.add(references, MaxMemoryBytes, tooFewBytes),
  }))
  yield* fillUp(operator)
  yield* operator.pause(pauseMs)
  if (deployment.members().length === 1 || operator.config.isFixed || (yield* Random.nextBoolean)) {
    yield* deployment.start(node)
    return yield* awaitRoom(operator)
  }
  yield* operator.remove(node)
  yield* awaitRoom(operator)
  yield* join(operator, node)
})

// ---------------------------------------------------------------------------------------------------------------------
// A cluster that the last release has founded, and its upgrade node by node.
//
// A node of that release is today's node without what the release lacks: it neither sends nor reads the newer parts of
// an introduction, knows no id of its cluster and no transactions, and compares no digests.

/**
 * The latest rules for batches that the release knows, and the fields of its batches. It may safely ignore `bytes`, and
 * `unique` too, because it runs no service with a table.
 */
const rules = 1
const batchFields = ["origin", "number", "seen", "nowMs", "seed", "rules", "unique", "length", "bytes", "entries"]

const asReleased = ({ address, disk, members, past, protocol, view, yours }: Introduction): Introduction => ({
  members,
  disk,
  past,
  yours,
  ...protocol !== undefined && { protocol },
  ...view !== undefined && { view },
  ...address !== undefined && { address },
})

const isUnderstood = (batch: Schema.Json): boolean =>
  Predicate.isObject(batch) && Object.keys(batch).every((field) => batchFields.includes(field)) &&
  Number(batch.rules) <= rules

/** Today's replica names fields that the release never wrote. */
const asProposed = (batch: Schema.Json): Schema.Json =>
  Object.fromEntries(Object.entries<Schema.Json>(Object(batch)).filter(([field]) => batchFields.includes(field)))

/** A log that proposes batches in the release's form, and reports those which the release would apply differently. */
const releasedLog = (log: ReplicatedLogService, node: NodeId, { violated }: Stage): ReplicatedLogService => ({
  ...log,
  propose: (batch) => log.propose(asProposed(batch)),
  follow: (from, take) =>
    log.follow(from, (decided) => {
      const batch = decided.commands.find((batch) => !isUnderstood(batch))
      if (batch !== undefined) violated(`${node} runs the last release, but has to apply ${JSON.stringify(batch)}`)
      return take(decided)
    }),
})

/**
 * The release takes a request about transactions for one of an unknown service. It would ignore an idempotency key, so no
 * client may rely on one yet, and such calls are refused here.
 */
const withoutNewerCalls = (replica: RunningReplica): RunningReplica => ({
  ...replica,
  connect: (respond, onParked) => {
    const connection = replica.connect(respond, onParked)
    return {
      close: () => connection.close(),
      request: (request) => {
        const refuse = (problem: string) => respond(Invalid({ id: request.id, problem }))
        if ("service" in request && request.service === service) return refuse(`there is no service "${service}"`)
        if (request._tag === "Call" && request.idempotencyKey !== undefined) return refuse("it takes no keys")
        return connection.request(request)
      },
    }
  },
})

const wrapping = (wrap: (own: RunningReplica) => RunningReplica) => Layer.effect(Replica, Effect.map(Replica, wrap))

/** Runs a node of the last release. */
export const lastRelease = (stage: Stage): Installation => ({ node, references, runCost, settings }) => {
  const parts = Context.get(references, ServeParts)
  const replica: ServeParts["replica"] = ({ host: _, others: __, ...options }) =>
    Layer.provide(
      Layer.provide(wrapping(withoutNewerCalls), parts.replica({ ...options, rules })),
      Layer.effect(ReplicatedLog, Effect.map(ReplicatedLog, (log) => releasedLog(log, node, stage))),
    )
  return {
    node,
    settings,
    timeLimits: true,
    runCost,
    references: Context.add(references, ServeParts, { ...parts, replica }),
    admission: ({ introduce, meet }) => ({
      introduce: (peer) => Effect.map(introduce(peer), asReleased),
      meet: (peer, told) => meet(peer, told && asReleased(told)),
    }),
  }
}

/** Upgrades the nodes in any order. Then the cluster must get an id by itself. */
const upgrade = Effect.fnUntraced(function* (operator: Operator, { pauseMs }: Accident) {
  const { members, start } = operator.deployment
  for (const node of yield* Random.shuffle(members())) yield* Effect.andThen(start(node), operator.pause(pauseMs))
  yield* operator.awaitId(members())
  operator.reached("a cluster that got its id after an upgrade from the last release")
})

// ---------------------------------------------------------------------------------------------------------------------
// A node that has missed much data, and catches up over a slow link while the leader serves many reads.

/** Several times the slack of the bound on traffic. */
const missedText = "x".repeat(100_000)

/** The delay of the node's messages. Some twenty rounds of reads fit into its round trip. */
const delayMs = 100

/** Slows the links between a node and the others, until the scope closes. */
const slowDown = ({ deployment: { members, site } }: Operator, node: NodeId) => {
  const others = members().filter((other) => other !== node)
  const directions = others.flatMap((other) => [[node, other], [other, node]] as const)
  const link = { minDelayMs: delayMs, maxDelayMs: delayMs, loss: 0, duplication: 0, reordering: 0 }
  return Effect.acquireRelease(Effect.sync(() => site.hinder({ _tag: "Disturb", directions, ...link })), Effect.sync)
}

/** The node returns after the last fault, when the traffic is counted. */
const longAbsence = Effect.fnUntraced(function* (operator: Operator, { node }: Accident) {
  const { deployment: { members, site, start, stop }, faultsEnded } = operator
  // A new member might wait for the absent one.
  yield* operator.awaitStatus("all members to vote", members(), ({ votes }) => votes)
  yield* stop(node)
  const store = operator.asClient(Effect.flatMap(Probe.client, ({ Store }) => Store({ text: missedText })))
  yield* operator.step(`writing while ${node} is away`, Effect.eventually(store))
  yield* Deferred.await(faultsEnded)
  yield* Effect.eventually(operator.write)
  const statuses = yield* Effect.forEach(members(), site.statusOf)
  const end = Math.max(...statuses.flatMap((status) => status?.applied ?? []))

  yield* slowDown(operator, node)
  const reads = Effect.flatMap(Probe.client, ({ Read }) => Effect.repeat(Effect.ignore(Read()), Schedule.spaced(1)))
  yield* Effect.forkScoped(operator.asClient(reads))
  yield* start(node)
  yield* operator.awaitStatus(`${node} to catch up`, [node], ({ applied }) => applied >= end)
  operator.reached("a node that caught up over a slow link, under reads")
}, Effect.scoped)

// ---------------------------------------------------------------------------------------------------------------------
// A node that starts on an old copy of its disk, as after the restore of a volume or a virtual machine.

/** Only a peer that has met the later disk can tell. So the node goes on until all have, whichever meets it first. */
const moveOn = Effect.fnUntraced(function* (operator: Operator, node: NodeId, copy: Contents) {
  const starts = membershipOn(copy)?.starts
  if (starts === undefined) return yield* Effect.die(new Error(`${node} has run, but its disk records no start`))
  const hasMetLater = (peer: NodeId) => {
    const mark = operator.recordOf(peer)?.others.find((other) => other.node === node)?.mark
    return peer === node || (mark !== undefined && mark[1] > Starts.latest(starts)[1])
  }
  const writes = Effect.forever(Effect.delay(Effect.ignore(operator.write), "1 second"))
  const met = operator.await(`all peers to meet ${node}`, () => operator.deployment.members().every(hasMetLater))
  yield* Effect.raceFirst(met, writes)
})

/** Starts the node on the copy. No peer may talk to it, and it must stop with the cure. */
const startOnCopy = Effect.fnUntraced(function* (operator: Operator, node: NodeId) {
  const { deployment, stage } = operator
  yield* deployment.onHandshake((from, to, outcome) => {
    if (outcome === "admitted" && (from === node || to === node)) {
      stage.violated(`${from} connected to ${to}, although ${node} runs on an old copy of its disk`)
    }
  })
  const stopped = yield* deployment.expectStop(node, "--disk replaced")
  yield* deployment.start(node)
  yield* operator.step(`waiting for ${node} to refuse the old copy of its disk`, stopped)
  yield* deployment.stop(node)
}, Effect.scoped)

/** The copy is taken from a node in this state. The operator may try twice before it does what the node says. */
const oldCopy = (state: "stopped" | "running") =>
  Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
    const { members, site, start, stop, checker, wipe } = operator.deployment
    const { disk } = site.hardware(node)
    // The cure needs every other member.
    yield* operator.awaitStatus("all members to vote", members(), isFounded)
    if (state === "stopped") yield* stop(node)
    const copy = disk.copy()
    if (state === "stopped") yield* start(node)
    yield* operator.pause(pauseMs)
    yield* moveOn(operator, node, copy)
    yield* stop(node)
    checker.excused.add(node)
    disk.putBack(copy)
    yield* startOnCopy(operator, node)
    if (yield* Random.nextBoolean) yield* startOnCopy(operator, node)
    operator.reached(`an old copy of a ${state} node's disk that was refused`)
    yield* wipe(node)
    checker.excused.delete(node)
    yield* start(node)
    yield* operator.awaitStatus(`${node} to vote`, [node], ({ votes }) => votes)
  })

// ---------------------------------------------------------------------------------------------------------------------
// Nodes of another cluster at the addresses of this one. They know its secret.

/** How long an address stays wrong at least. Peers dial it again within this time. */
const minWrongMs = 1000

/** The other cluster has no clients. So anybody who asks it for more than its status has mistaken it. */
const expectingNoCalls = (replica: RunningReplica, machine: NodeId, { violated }: Stage): RunningReplica => ({
  ...replica,
  connect: (respond) => {
    const connection = replica.connect(respond)
    return {
      request: (request) => {
        if (request._tag !== "AskStatus") {
          violated(`${machine} is of another cluster, but got ${JSON.stringify(request)}`)
        }
        connection.request(request)
      },
      close: () => connection.close(),
    }
  },
})

/** Runs a node of another cluster, with these nodes on these machines. No check, journal or trace sees its events. */
const stranger =
  (machines: ReadonlyMap<NodeId, NodeId>, node: NodeId, stage: Stage, cluster?: string): Installation =>
  ({ node: machine, protocols, references, settings: { protocol } }) => {
    const parts = Context.get(references, ServeParts)
    const replica: ServeParts["replica"] = (options) =>
      Layer.provide(wrapping((own) => expectingNoCalls(own, machine, stage)), parts.replica(options))
    const members = membersOf([...machines.keys()], (node) => machines.get(node) ?? node)
    return {
      node,
      ...protocols && { protocols },
      settings: { members, protocol, ...cluster !== undefined && { cluster } },
      references: references.pipe(
        Context.add(ServeParts, { ...parts, replica }),
        Context.add(Recorder, undefined),
        Context.omit(Machine),
      ),
    }
  }

/** Until the scope closes, no node may talk to one of the other cluster. */
const keepApart = (operator: Operator, situation: NodeSituation) => {
  const strangers = strangersOf(operator.config)
  return operator.deployment.onHandshake((from, to, outcome) => {
    if (strangers.includes(from) === strangers.includes(to)) return
    if (outcome === "refused") operator.reached(situation)
    else operator.stage.violated(`${from} connected to ${to}, which is of another cluster`)
  })
}

/** A member is down, and its address goes to a single node of another cluster, which has the member's name. */
const reusedAddress = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  const { deployment: { members, site, start, stop }, config, stage } = operator
  const [machine] = strangersOf(config)
  if (machine === undefined) return yield* Effect.die(new Error("the day has no stranger to reuse an address"))
  yield* keepApart(operator, "a stranger at a member's address that was refused")
  yield* start(machine, stranger(new Map([[node, machine]]), node, stage, "staging"))
  yield* operator.awaitId([...members(), machine])
  yield* stop(node)
  site.assign(node, machine)
  yield* operator.pause(minWrongMs + pauseMs)
  yield* stop(machine)
  site.assign(node, node)
  yield* start(node)
}, Effect.scoped)

/** A second cluster has the same name and members. One node of each comes back at the address of the other. */
const secondCluster = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  const { deployment: { members, site, start, stop }, config, stage } = operator
  const strangers = strangersOf(config)
  const twins = Array.zip(foundersOf(config), strangers)
  const [name, twin] = twins.find(([name]) => name === node) ?? (yield* pick(twins))
  const startTwin = (name: NodeId, machine: NodeId) => start(machine, stranger(new Map(twins), name, stage))
  yield* keepApart(operator, "a node of a second cluster with the same name and members that was refused")
  for (const [name, machine] of twins) yield* startTwin(name, machine)
  yield* operator.awaitId([...members(), ...strangers])
  yield* Effect.forEach([node, twin], stop)
  site.assign(node, twin)
  site.assign(twin, node)
  yield* Effect.andThen(start(node), startTwin(name, twin))
  yield* operator.pause(minWrongMs + pauseMs)
  yield* Effect.forEach([node, ...strangers], stop)
  for (const machine of [node, twin]) site.assign(machine, machine)
  yield* start(node)
}, Effect.scoped)

// ---------------------------------------------------------------------------------------------------------------------
// A member that takes its name and its disk to another address.

const move = Effect.fnUntraced(function* (operator: Operator, node: NodeId, from: string, to: string) {
  const { members, site, start, stop } = operator.deployment
  const change: Change = { _tag: "Move", node, address: addressOf(to) }
  const join = members().filter((other) => other !== node).map(clientPortOf).join()
  yield* operator.awaitStatus("all members to vote", members(), isFounded)
  yield* stop(node)
  site.assign(from, undefined)
  site.assign(to, node)
  yield* operator.insist(change, waitsFor(node))
  yield* start(
    node,
    ({ settings: { members: _, ...settings }, ...usual }) => ({ ...usual, settings: { ...settings, join } }),
  )
  yield* operator.insist(change)
})

/** It moves back as well, so clients must return to an address that they have dropped. */
const movedMember = Effect.fnUntraced(function* (operator: Operator, { node, pauseMs }: Accident) {
  yield* move(operator, node, node, "new-host")
  operator.reached("a member that moved to another address")
  yield* operator.pause(pauseMs)
  yield* move(operator, node, "new-host", node)
})

// ---------------------------------------------------------------------------------------------------------------------
// All kinds.

const byKind: { readonly [kind in Accident["kind"]]: (operator: Operator, accident: Accident) => Effect.Effect<void> } =
  {
    "old copy of a stopped node": oldCopy("stopped"),
    "old copy of a running node": oldCopy("running"),
    "reused address": reusedAddress,
    "second cluster": secondCluster,
    "last release": upgrade,
    "interrupted command": interruptedCommand,
    "corrected command": correctedCommand,
    "full node": fullNode,
    "long absence": longAbsence,
    "moved member": movedMember,
  }

/** Lets an accident happen once, and cures it. */
export const happen = Effect.fnUntraced(function* (operator: Operator, accident: Accident) {
  const members = operator.deployment.members()
  const node = members.includes(accident.node) ? accident.node : yield* pick(members)
  yield* operator.during(`${accident.kind}: ${node}`, [node], byKind[accident.kind](operator, { ...accident, node }))
})
