/**
 * Draws the faults of a live cluster. They are the kinds of a simulation that a live cluster can have, at a pace that
 * leaves time for processes to start and leaders to be elected.
 *
 * @module
 */
import { Array as Arr, Effect, Random, Schema } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { type Claims, usual } from "../../protocols/Claims.ts"
import { Dice } from "../faults/Dice.ts"
import { classOf } from "../faults/Fault.ts"
import { addLies, amongPeers, type Kind, kinds, type LyingOptions, starving } from "../faults/Kinds.ts"
import { Fault, type Schedule } from "../faults/mod.ts"
import type { Cluster } from "./Addresses.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Faults that cannot be injected into the processes of a live cluster from outside.

/** A live cluster cannot have this fault. `why` also says what to do instead. */
export class NotLive extends Schema.TaggedError<NotLive>()("NotLive", { fault: Fault.Fault, why: Schema.String }) {
  override get message(): string {
    return `a live cluster cannot have "${Fault.format(this.fault)}": ${this.why}`
  }
}

const clocks = "all processes share this computer's clocks; simulate it instead"
const aimed = "the steps of a process cannot be seen from outside; simulate it instead"

/** Faults that a live cluster can never have, and why. */
const never: { readonly [Tag in Fault.Fault["_tag"]]?: string } = {
  Drift: clocks,
  Jump: clocks,
  SlowDisk: "slowing a disk down takes a special device; simulate it instead, or pause the node",
  TearWrite: "the middle of a sync cannot be hit from outside; crash the node at any moment, or simulate it instead",
  SkipWrites:
    "a real disk does not skip single writes; simulate it instead, or give the node a twin, which forgets too",
  Withhold: "a proxy cannot tell one kind of message from another; simulate it instead",
  Straggle: "messages on a connection cannot overtake each other; simulate it instead",
  Forge: "a live liar does not collect signatures; simulate it instead, or let the node equivocate",
  Replay: aimed,
  CrashOnCue: aimed,
  PartitionOnCue: aimed,
  PauseOnCue: aimed,
  Collide: aimed,
}

/** Whether a live cluster can never have faults of this kind. */
export const isNeverLive = (tag: Fault.Fault["_tag"]): boolean => Object.hasOwn(never, tag)

const whyNot = (fault: Fault.Fault): string | undefined => {
  switch (fault._tag) {
    case "OmitSends":
    case "OmitReceives":
      return fault.likelihood === 1
        ? undefined
        : "TCP delivers either everything or nothing; use likelihood 1, or simulate it instead"
    case "Disturb":
      return fault.loss === 0 && fault.duplication === 0 && fault.reordering === 0
        ? undefined
        : "TCP does not lose, duplicate or reorder data; use only delays, or simulate it instead"
    case "Twin":
      return fault.seenBy === "all"
        ? "a node keeps one connection to each peer; name the peers that see the twin, or simulate it instead"
        : undefined
    default:
      return never[fault._tag]
  }
}

/** Why a live cluster cannot have this fault; `undefined` if it can. */
export const refusal = (fault: Fault.Fault): NotLive | undefined => {
  const why = whyNot(fault)
  return why === undefined ? undefined : new NotLive({ fault, why })
}

/** Fails if a live cluster cannot have one of the schedule's faults. */
export const check = ({ strikes }: Schedule.Schedule): Effect.Effect<void, NotLive> =>
  Effect.forEach(strikes, ({ fault }) => refusal(fault) ?? Effect.void, { discard: true })

// ---------------------------------------------------------------------------------------------------------------------
// The faults of one cluster.

/** The claims that limit the faults. */
export type Claimed = Pick<Claims, "bears" | "disksThatMayBeLost">

/** The claims of the protocols that every node has. */
export const ofBuiltIn: Claims = { ...usual, disksThatMayBeLost: (members) => members > 1 ? 1 : 0 }

/** The shortest and the longest duration of a fault. */
const [minFaultMs, maxFaultMs] = [200, 6000]

/** The range of the average time between two faults. Each storm draws its own. */
const [minMeanMs, maxMeanMs] = [400, 3000]

/** Changes a fault so that a live cluster can have it. */
const inPart = (fault: Fault.Fault): Fault.Fault => {
  switch (fault._tag) {
    case "Disturb":
      return { ...fault, loss: 0, duplication: 0, reordering: 0 }
    case "OmitSends":
    case "OmitReceives":
      return { ...fault, likelihood: 1 }
    default:
      return fault
  }
}

/** The kinds that a live cluster can have, and that the protocol claims to tolerate. A damaged disk ends as a lost one. */
const kindsFor = ({ bears, disksThatMayBeLost }: Claimed, nodes: number): ReadonlyArray<Kind> =>
  [...kinds, starving].filter(({ tag, takes }) =>
    !isNeverLive(tag) && (takes === "disk" ? disksThatMayBeLost(nodes) > 0 : bears.includes(classOf(tag)))
  ).filter(({ isLocal }) => isLocal || nodes > 1)

/** Chooses the kinds of faults of a storm: about two thirds of them, so that storms differ. */
const drawKinds = (dice: Dice, possible: ReadonlyArray<Kind>): ReadonlyArray<Kind> => {
  const chosen = possible.filter(() => dice.isDrawn(2 / 3))
  return chosen.length > 0 ? chosen : possible
}

const ofDisks: ReadonlySet<Fault.Fault["_tag"]> = new Set(["Crash", "DamageRecord", "LoseRecord", "ReadOnlyDisk"])

/** Whether the fault changes the disk, or hides whether the node handles such a change. */
const isOfDisk = ({ _tag }: Fault.Fault): boolean => ofDisks.has(_tag)

/** The likelihood that `amnesia` begins instead of a single fault. */
const amnesiaLikelihood = 0.1

/**
 * Faults that expose a node which forgets what it accepted. It knows a chosen value together with other nodes, then
 * loses its disk. It returns while those others are down, and meets only nodes that have never heard of the value.
 */
const amnesia = (
  dice: Dice,
  atMs: number,
  forgetful: NodeId,
  nodes: ReadonlyArray<NodeId>,
): ReadonlyArray<Schedule.Strike> => {
  const others = dice.shuffled(nodes.filter((node) => node !== forgetful))
  const knowing = others.slice(0, Math.floor(nodes.length / 2))
  const ignorant = others.slice(knowing.length)
  const partedMs = 2500
  return [
    { atMs, forMs: partedMs, fault: { _tag: "Partition", groups: [[forgetful, ...knowing], ignorant] } },
    { atMs: atMs + partedMs - 100, forMs: 300, fault: { _tag: "Crash", node: forgetful, disk: "lost" } },
    ...knowing.map((node): Schedule.Strike => ({
      atMs: atMs + partedMs - 100,
      forMs: 3000,
      fault: { _tag: "Crash", node, disk: "kept" },
    })),
  ]
}

/** How long `amnesia` takes. */
const amnesiaMs = 5500

/** Draws the faults of one storm, with kinds and a pace of its own. All of them end within it. */
const storm = (
  dice: Dice,
  possible: ReadonlyArray<Kind>,
  nodes: ReadonlyArray<NodeId>,
  faulty: ReadonlyArray<NodeId>,
  durationMs: number,
  minApartMs: number,
): ReadonlyArray<Schedule.Strike> => {
  const chosen = drawKinds(dice, possible)
  const meanMs = Math.max(minApartMs, dice.spread(minMeanMs, maxMeanMs))
  const mayPart = possible.some(({ tag }) => tag === "Partition")
  const strikes: Array<Schedule.Strike> = []
  const diskIsBackMs = new Map<NodeId, number>()
  for (let atMs = dice.below(meanMs); atMs < durationMs - minFaultMs; atMs += 1 + dice.below(2 * meanMs)) {
    const [forgetful] = faulty
    const isFree = atMs + amnesiaMs < durationMs && diskIsBackMs.values().every((backMs) => backMs <= atMs)
    if (forgetful !== undefined && isFree && mayPart && dice.isDrawn(amnesiaLikelihood)) {
      strikes.push(...amnesia(dice, atMs, forgetful, nodes))
      for (const node of nodes) diskIsBackMs.set(node, atMs + amnesiaMs)
      continue
    }
    const kind = chosen[dice.below(chosen.length)]
    const hit = kind?.takes === "disk" ? faulty : nodes
    const node = hit[dice.below(hit.length)]
    if (kind === undefined || node === undefined) continue
    const fault = inPart(kind.draw(dice, node, { nodes, maxDrift: 0 }))
    const forMs = Math.min(dice.spread(minFaultMs, maxFaultMs), durationMs - atMs)
    // With two faults of a disk at once, it would be unclear what the node must report.
    if (isOfDisk(fault) && atMs < (diskIsBackMs.get(node) ?? 0)) continue
    if (isOfDisk(fault)) diskIsBackMs.set(node, atMs + forMs)
    strikes.push({ atMs, forMs, fault })
  }
  return strikes.sort((one, other) => one.atMs - other.atMs)
}

/** Dense faults can keep a cluster from ever electing a leader. Without a calm, a long run would then test nothing. */
const [stormMs, calmMs] = [60_000, 10_000]

/** Draws storms of these kinds, with a calm after each. Only `faulty` nodes lose their disks. */
const storms = (
  dice: Dice,
  possible: ReadonlyArray<Kind>,
  { faulty, nodes }: { readonly nodes: ReadonlyArray<NodeId>; readonly faulty: ReadonlyArray<NodeId> },
  durationMs: number,
  minApartMs: number,
): ReadonlyArray<Schedule.Strike> => {
  const strikes: Array<Schedule.Strike> = []
  for (let fromMs = 0; fromMs < durationMs; fromMs += stormMs + calmMs) {
    const drawn = storm(dice, possible, nodes, faulty, Math.min(stormMs, durationMs - fromMs), minApartMs)
    strikes.push(...drawn.map((strike) => ({ ...strike, atMs: fromMs + strike.atMs })))
  }
  return strikes
}

/**
 * Draws a schedule of this length. All nodes may be down at once, but all come back. Only one of them ever loses its
 * disk, and only if the protocol claims to tolerate that. Two nodes that lack their disks at the same time cannot recover
 * (multipaxos/README.md, "A lost disk"). On average, faults are at least `minApartMs` apart.
 */
export const draw: (
  nodes: ReadonlyArray<NodeId>,
  durationMs: number,
  minApartMs?: number,
  claims?: Claimed,
) => Effect.Effect<Schedule.Schedule> = Effect.fnUntraced(
  function* (nodes, durationMs, minApartMs = 0, claims = ofBuiltIn) {
    const dice = new Dice(yield* Random.Random)
    const faulty = dice.shuffled(nodes).slice(0, Math.min(1, claims.disksThatMayBeLost(nodes.length)))
    return {
      faulty,
      strikes: storms(dice, kindsFor(claims, nodes.length), { nodes, faulty }, durationMs, minApartMs),
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// The faults of several clusters: those of each one, and those of the links between them.

/** A transaction needs both clusters and their links at once. If each had the usual pace, few would commit. */
const apartMs = 4000

/** The nodes of one cluster, and all others. */
interface Sides {
  readonly own: ReadonlyArray<NodeId>
  readonly others: ReadonlyArray<NodeId>
}

/** Keeps a fault that was drawn for one cluster from striking the others. */
const confined = (fault: Fault.Fault, { others, own }: Sides): Fault.Fault => {
  if (fault._tag === "Partition") return { ...fault, groups: fault.groups.map((group) => [...group, ...others]) }
  if (fault._tag !== "Disturb" || fault.directions !== "all") return fault
  return { ...fault, directions: own.flatMap((from) => own.flatMap((to) => to === from ? [] : [[from, to] as const])) }
}

/** The faults between a node's cluster and the others. */
const kindsBetween = (sidesOf: (node: NodeId) => Sides): ReadonlyArray<Kind> => {
  const kind = (tag: Kind["tag"], draw: (dice: Dice, node: NodeId, sides: Sides) => Fault.Fault): Kind => ({
    tag,
    takes: "nothing",
    isLocal: false,
    draw: (dice, node) => draw(dice, node, sidesOf(node)),
  })
  const oneWay = (tag: "Clog" | "Cut") =>
    kind(tag, (dice, from, { others }) => ({ _tag: tag, from, to: Arr.getUnsafe(others, dice.below(others.length)) }))
  return [
    kind("Partition", (_, __, { others, own }) => ({ _tag: "Partition", groups: [own, others] })),
    // Only this node is cut off from the other clusters. If it leads, nobody tells them what was decided.
    kind("Partition", (_, node, { others, own }) => ({
      _tag: "Partition",
      groups: [own, [...own.filter((peer) => peer !== node), ...others]],
    })),
    kind("Disturb", (dice, _, { others, own }) => ({
      _tag: "Disturb",
      directions: own.flatMap((from) => others.map((to) => [from, to] as const)),
      minDelayMs: 0,
      maxDelayMs: dice.spread(10, 1000),
      loss: 0,
      duplication: 0,
      reordering: 0,
    })),
    oneWay("Clog"),
    oneWay("Cut"),
  ]
}

/** Draws a schedule of this length. In each cluster, one node may lose its disk. */
export const drawAcross: (
  clusters: ReadonlyArray<Cluster>,
  durationMs: number,
  claims: Claimed,
) => Effect.Effect<Schedule.Schedule> = Effect.fnUntraced(function* (clusters, durationMs, claims) {
  const all = clusters.flatMap(({ nodes }) => nodes)
  const around = (own: ReadonlyArray<NodeId>): Sides => ({ own, others: all.filter((node) => !own.includes(node)) })
  const sidesOf = (node: NodeId) => around(clusters.flatMap(({ nodes }) => nodes.includes(node) ? nodes : []))
  const within = yield* Effect.forEach(
    clusters,
    ({ nodes }) =>
      Effect.map(draw(nodes, durationMs, apartMs, claims), ({ faulty, strikes }) => ({
        faulty,
        strikes: strikes.map((strike) => ({ ...strike, fault: confined(strike.fault, around(nodes)) })),
      })),
  )
  const dice = new Dice(yield* Random.Random)
  const hasProxies = clusters.every(({ partition }) => partition === undefined)
  const between = hasProxies ? storms(dice, kindsBetween(sidesOf), { nodes: all, faulty: [] }, durationMs, apartMs) : []
  return {
    faulty: within.flatMap(({ faulty }) => faulty),
    strikes: [...within.flatMap(({ strikes }) => strikes), ...between].sort((one, other) => one.atMs - other.atMs),
  }
})

// ---------------------------------------------------------------------------------------------------------------------
// Liars and their lies.

const lies = amongPeers.filter((tag) => !isNeverLive(tag))

/** A liar that is always wrong would never help to make up a quorum. */
const misanswerLikelihood = 0.5

/** A twin is a process. It must start and connect before it can lie. */
const minTwinMs = 10_000

/** The strikes with twins that last long enough, and without those that would replace another too soon. */
function* withLastingTwins(strikes: ReadonlyArray<Schedule.Strike>, durationMs: number): Generator<Schedule.Strike> {
  const freeMs = new Map<NodeId, number>()
  for (const strike of strikes) {
    const { atMs, fault, forMs = Infinity } = strike
    if (fault._tag !== "Twin") yield strike
    else if (atMs >= (freeMs.get(fault.node) ?? 0)) {
      freeMs.set(fault.node, atMs + minTwinMs)
      const longer = Math.max(forMs, minTwinMs)
      yield atMs + longer < durationMs ? { atMs, fault, forMs: longer } : { atMs, fault }
    }
  }
}

/** What the lies depend on. */
interface DrawOptions extends Pick<LyingOptions, "nodes" | "durationMs" | "bears"> {
  readonly liars: number
}

/** The schedule with this many liars. They give wrong answers all the time, and their last lies to peers never end. */
export const withLies: (
  schedule: Schedule.Schedule,
  options: DrawOptions,
) => Effect.Effect<Schedule.Schedule> = Effect.fnUntraced(function* (schedule, options) {
  const drawn = addLies(new Dice(yield* Random.Random), schedule, { ...options, lies })
  const { liars = [] } = drawn
  // No peer can talk to both copies of a node, so one that does not lie talks to the twin.
  const seenBy = options.nodes.filter((node) => !liars.includes(node)).slice(0, 1)
  // Nodes that trust each other stop for good when they hear that a twin has a newer disk. So their twins come late.
  const twinsFromMs = options.bears.includes("arbitrary") ? 0 : options.durationMs / 2
  const timely = drawn.strikes.filter(({ atMs, fault }) => fault._tag !== "Twin" || atMs >= twinsFromMs)
  const strikes = Array.from(withLastingTwins(timely, options.durationMs), ({ fault, ...time }) => ({
    ...time,
    fault: fault._tag === "Twin" && fault.seenBy === "all" ? { ...fault, seenBy } : fault,
  }))
  const misanswers = liars.map((node): Schedule.Strike => ({
    atMs: 0,
    fault: { _tag: "Misanswer", node, likelihood: misanswerLikelihood },
  }))
  return { ...drawn, strikes: [...misanswers, ...strikes] }
})
