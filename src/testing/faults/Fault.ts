/**
 * The faults that a system can suffer: one vocabulary for simulated clusters, live clusters and their documentation.
 *
 * The classes are those of Cristian ("Understanding fault-tolerant distributed systems", CACM 1991): crash, omission,
 * timing, response and arbitrary faults. Disk faults follow Rebello and others (USENIX ATC 2020) and Alagappan and
 * others ("Protocol-aware recovery", FAST 2018). Partial partitions follow Alfatafta and others (OSDI 2020) and Ng and
 * others ("Omni-Paxos", EuroSys 2023).
 *
 * @module
 */
import { Schema } from "effect"
import type { FaultClass } from "../../model/FaultClass.ts"
import { NodeId } from "../../model/NodeId.ts"

const Likelihood = Schema.Finite.check(Schema.isBetween({ minimum: 0, maximum: 1 }))
const Milliseconds = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(0))
const AtLeastOneMs = Schema.Finite.check(Schema.isGreaterThanOrEqualTo(1))

const cues = [
  "changes its mode",
  "sends a new kind of message",
  "is elected",
  "sends as a leader",
  "decides as a leader",
] as const

/**
 * Something that a node does, and that an aimed fault waits for.
 *
 * - `changes its mode`: a role calls `become` with another mode.
 * - `sends a new kind of message`: the node has not sent that tag in its current mode, or not within a second.
 * - `is elected`: it emits an event with the tag `Leading`, as every log does.
 * - `sends as a leader`, `decides as a leader`: it then sends a message or emits `Decided`, until it emits `Following`
 *   or `Leaderless`.
 *
 * If every member proposes, and in generic broadcast, each member counts as a leader. It decides as one when it answers
 * a client or emits `Committed`. Such days aim no fault at an election, and none at a change of mode unless a role has
 * a `mode`.
 */
export type Cue = typeof cues[number]

const node = { node: NodeId }
const likely = { node: NodeId, likelihood: Likelihood }
const direction = { from: NodeId, to: NodeId }
const directions = Schema.Union([Schema.Literal("all"), Schema.Array(Schema.Tuple([NodeId, NodeId]))])
const disk = Schema.Literals(["kept", "lost"])
const lasting = { likelihood: Likelihood, lastsMs: Milliseconds }

/** When an aimed fault strikes a node, and for how long. */
export const Aim = Schema.Struct({
  cue: Schema.Literals(cues),
  /** Limits the cue to about a third of all modes or kinds of messages. Each number selects another third. */
  selection: Schema.optionalKey(Schema.Natural),
  ...lasting,
})
export type Aim = typeof Aim.Type

/** A fault that waits for a cue, and then strikes the node that gave it. It does so again and again until it ends. */
export const AimedFault = Schema.Union([
  /** One of these nodes crashes, unless this fault still keeps another one down. */
  Schema.TaggedStruct("CrashOnCue", { ...Aim.fields, among: Schema.Array(NodeId), disk }),
  /** The node is cut off, alone or in a minority. This replaces the partition of the last cue. */
  Schema.TaggedStruct("PartitionOnCue", Aim.fields),
  /** The node is paused. */
  Schema.TaggedStruct("PauseOnCue", Aim.fields),
  /**
   * When a node changes its mode, its messages wait until another node enters the same mode, or for `lastsMs`. So
   * candidates ask for votes at the same moment.
   */
  Schema.TaggedStruct("Collide", lasting),
])
export type AimedFault = typeof AimedFault.Type

/** A fault by which a node says what is not so. It signs what it makes up, with its own key. */
export const Lie = Schema.Union([
  /** The node reports wrong values: some of the messages that it sends have one value changed. */
  Schema.TaggedStruct("Misreport", likely),
  /** The node forgets: some of its writes never reach its disk, and it is not notified. */
  Schema.TaggedStruct("SkipWrites", likely),
  /** The node sends different values to different peers. */
  Schema.TaggedStruct("Equivocate", likely),
  /** Some answers of the node to its clients have one value changed. It needs clients that ask several nodes. */
  Schema.TaggedStruct("Misanswer", likely),
  /** With some of its messages, the node also sends an earlier one: its own, or one that it has received. */
  Schema.TaggedStruct("Resend", likely),
  /**
   * The node sends proofs that it has put together from the signatures that it has seen. Each `selection` stands for some
   * kinds of messages, or for one goal if the simulation knows the protocol.
   */
  Schema.TaggedStruct("Forge", { ...likely, selection: Schema.Natural }),
  /**
   * A second copy of the node runs, with the same key and a copy of its disk. These peers talk to the twin, and the others
   * to the node. With `"all"`, everybody talks to both. Here and in a `Partition`, the twin of `a` is `a.twin`.
   */
  Schema.TaggedStruct("Twin", { ...node, seenBy: Schema.Union([Schema.Literal("all"), Schema.Array(NodeId)]) }),
])
export type Lie = typeof Lie.Type

/** A fault, present from its beginning to its end. A likelihood is from 0 to 1 and applies to each event. */
export const Fault = Schema.Union([
  /** The node is down. When it restarts, it finds the data that it had synced, or an empty disk. */
  Schema.TaggedStruct("Crash", { ...node, disk }),
  /** Messages that the node sends are lost. */
  Schema.TaggedStruct("OmitSends", likely),
  /** Messages sent to the node are lost. */
  Schema.TaggedStruct("OmitReceives", likely),
  /**
   * The node is paused. It then continues where it stopped. If it is `starved` of processor time, it stops for up to `stopMs`,
   * runs for up to `runMs`, and so on.
   */
  Schema.TaggedStruct("Pause", {
    ...node,
    starved: Schema.optionalKey(Schema.Struct({ stopMs: AtLeastOneMs, runMs: AtLeastOneMs })),
  }),
  /** The node's clocks run at this rate: 2 is twice as fast as real time. */
  Schema.TaggedStruct("Drift", { ...node, rate: Schema.Finite.check(Schema.isGreaterThan(0)) }),
  /** The node's wall clock is this far ahead of real time, or behind it if negative. */
  Schema.TaggedStruct("Jump", { ...node, ms: Schema.Finite }),
  /** Each sync takes this much longer. */
  Schema.TaggedStruct("SlowDisk", { ...node, syncMs: Milliseconds }),
  /** Every sync fails: the disk is full. */
  Schema.TaggedStruct("FullDisk", node),
  /** Every sync fails: the disk is read-only. */
  Schema.TaggedStruct("ReadOnlyDisk", node),
  /** The next sync fails. Its writes are either all durable or all lost, and no later sync writes them again. */
  Schema.TaggedStruct("FailSync", node),
  /**
   * The node crashes in the middle of its next sync. A disk must write each sync as one transaction, so the torn write
   * at the end of its log is either complete or ignored.
   */
  Schema.TaggedStruct("TearWrite", node),
  /** A stored record is wrong: its bits have changed, or another record was written over it. */
  Schema.TaggedStruct("DamageRecord", { ...node, how: Schema.Literals(["corrupt", "misdirected"]) }),
  /** A stored record can no longer be read. */
  Schema.TaggedStruct("LoseRecord", node),
  /** Messages in these directions, or in all, are delayed by a random time, lost, duplicated or reordered. */
  Schema.TaggedStruct("Disturb", {
    directions,
    minDelayMs: Milliseconds,
    maxDelayMs: Milliseconds,
    loss: Likelihood,
    duplication: Likelihood,
    reordering: Likelihood,
  }),
  /** About a third of all kinds of messages in these directions wait until the fault ends. The others overtake them. */
  Schema.TaggedStruct("Withhold", {
    directions,
    /** Each number selects another third. */
    selection: Schema.Natural,
    afterwards: Schema.Literals(["delivered", "lost"]),
  }),
  /** A few messages arrive late, by up to `maxDelayMs` or when the fault ends. The others overtake them. */
  Schema.TaggedStruct("Straggle", { likelihood: Likelihood, maxDelayMs: Milliseconds }),
  /** Messages in this direction wait until the fault ends. */
  Schema.TaggedStruct("Clog", direction),
  /** Messages in this direction are lost. */
  Schema.TaggedStruct("Cut", direction),
  /**
   * Nodes can reach each other only within a group. A node in two groups is a bridge between them. A twin that is in no
   * group is where its node is.
   */
  Schema.TaggedStruct("Partition", { groups: Schema.Array(Schema.Array(NodeId)) }),
  ...Lie.members,
  /**
   * A message arrives when its receiver enters the same mode again or restarts, unless a later one of its kind has taken
   * its place. The original arrives in time too, or is held until then.
   */
  Schema.TaggedStruct("Replay", { original: Schema.Literals(["delivered", "held"]), likelihood: Likelihood }),
  ...AimedFault.members,
])
export type Fault = typeof Fault.Type

export type { FaultClass }

const classes: { readonly [Tag in Fault["_tag"]]: FaultClass } = {
  Crash: "crash",
  CrashOnCue: "crash",
  TearWrite: "crash",
  FailSync: "crash",
  FullDisk: "crash",
  ReadOnlyDisk: "crash",
  OmitSends: "omission",
  OmitReceives: "omission",
  Disturb: "omission",
  Withhold: "omission",
  Straggle: "omission",
  Cut: "omission",
  Partition: "omission",
  PartitionOnCue: "omission",
  Replay: "timing",
  Collide: "timing",
  PauseOnCue: "timing",
  Clog: "timing",
  Pause: "timing",
  Drift: "timing",
  Jump: "timing",
  SlowDisk: "timing",
  DamageRecord: "response",
  LoseRecord: "response",
  Misreport: "response",
  SkipWrites: "response",
  Misanswer: "response",
  Equivocate: "arbitrary",
  Resend: "arbitrary",
  Forge: "arbitrary",
  Twin: "arbitrary",
}

/** The class of the faults with this tag. */
export const classOf = (tag: Fault["_tag"]): FaultClass => classes[tag]

/** Whether a fault is a lie. Damage that a disk detects is none. */
export const isLie = (fault: Fault): fault is Lie =>
  ["response", "arbitrary"].includes(classOf(fault._tag)) && !["DamageRecord", "LoseRecord"].includes(fault._tag)

/** The nodes that a fault affects, out of `all` nodes. */
export const nodesOf = (fault: Fault, all: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> => {
  switch (fault._tag) {
    case "Clog":
    case "Cut":
      return [fault.from, fault.to]
    case "Disturb":
    case "Withhold":
      return fault.directions === "all" ? all : [...new Set(fault.directions.flat())]
    case "Partition":
      // A node that is in no group reaches nobody.
      return all
    case "CrashOnCue":
      return fault.among
    case "Straggle":
    case "PartitionOnCue":
    case "PauseOnCue":
    case "Collide":
    case "Replay":
      return all
    default:
      return [fault.node]
  }
}

const percent = (likelihood: number): string => `${Math.round(likelihood * 100)}%`

const formatAim = (who: string, { cue, lastsMs, likelihood, selection }: Aim, what: string): string =>
  `when ${who} ${cue}${selection === undefined ? "" : ` (selection ${selection})`}, ` +
  `it is ${what} for ${lastsMs} ms, ${percent(likelihood)} of the time`

const formatDirections = (all: typeof directions.Type): string =>
  all === "all" ? "everywhere" : all.map(([from, to]) => `${from} to ${to}`).join(", ")

const formatLie = (fault: Lie): string => {
  switch (fault._tag) {
    case "Misreport":
      return `${percent(fault.likelihood)} of the messages from ${fault.node} have one value changed`
    case "SkipWrites":
      return `${percent(fault.likelihood)} of the writes of ${fault.node} never reach its disk`
    case "Equivocate":
      return `${fault.node} sends its peers different values, ${percent(fault.likelihood)} of the time`
    case "Misanswer":
      return `${percent(fault.likelihood)} of the answers of ${fault.node} to clients have one value changed`
    case "Resend":
      return `${fault.node} sends an earlier message with ${percent(fault.likelihood)} of its messages`
    case "Forge":
      return `${fault.node} forges proofs (selection ${fault.selection}), ${percent(fault.likelihood)} of the time`
    case "Twin":
      return `${fault.node} has a twin, which ${
        fault.seenBy === "all" ? "everybody sees too" : `${fault.seenBy.join(", ") || "nobody"} can see in its place`
      }`
  }
}

/** Describes a fault, for example `b is down, and its disk is lost`. */
export const format = (fault: Fault): string => {
  if (isLie(fault)) return formatLie(fault)
  switch (fault._tag) {
    case "Crash":
      return `${fault.node} is down${fault.disk === "lost" ? ", and its disk is lost" : ""}`
    case "OmitSends":
      return `${percent(fault.likelihood)} of the messages from ${fault.node} are lost`
    case "OmitReceives":
      return `${percent(fault.likelihood)} of the messages to ${fault.node} are lost`
    case "Pause":
      return fault.starved === undefined
        ? `${fault.node} is paused`
        : `${fault.node} is starved: it runs for up to ${fault.starved.runMs} ms, and stops for up to ${fault.starved.stopMs}`
    case "Drift":
      return `the clocks of ${fault.node} run at ${fault.rate} times the normal rate`
    case "Jump":
      return `the wall clock of ${fault.node} is off by ${fault.ms} ms`
    case "SlowDisk":
      return `each sync of ${fault.node} takes ${fault.syncMs} ms longer`
    case "FullDisk":
      return `the disk of ${fault.node} is full`
    case "ReadOnlyDisk":
      return `the disk of ${fault.node} is read-only`
    case "FailSync":
      return `a sync of ${fault.node} fails`
    case "TearWrite":
      return `${fault.node} crashes in the middle of a sync`
    case "DamageRecord":
      return fault.how === "corrupt"
        ? `a record on the disk of ${fault.node} is corrupt`
        : `a write of ${fault.node} overwrites another record`
    case "LoseRecord":
      return `a record on the disk of ${fault.node} cannot be read`
    case "Disturb":
      return `${formatDirections(fault.directions)}: ${fault.minDelayMs} to ${fault.maxDelayMs} ms delay, ` +
        `${percent(fault.loss)} lost, ${percent(fault.duplication)} duplicated, ${percent(fault.reordering)} reordered`
    case "Withhold":
      return `${formatDirections(fault.directions)}: some kinds of messages (selection ${fault.selection}) ` +
        (fault.afterwards === "lost" ? "are lost" : "wait")
    case "Straggle":
      return `${percent(fault.likelihood)} of all messages are up to ${fault.maxDelayMs} ms late`
    case "Clog":
      return `messages from ${fault.from} to ${fault.to} wait`
    case "Cut":
      return `messages from ${fault.from} to ${fault.to} are lost`
    case "Partition":
      return `nodes reach each other only within these groups: ${
        fault.groups.map((group) => group.join(" ")).join(" | ")
      }`
    case "Replay":
      return `${percent(fault.likelihood)} of all messages are ${
        fault.original === "held" ? "held until" : "repeated when"
      } ` +
        "their receiver enters the same mode again or restarts"
    case "CrashOnCue":
      return formatAim(fault.among.join(" or "), fault, fault.disk === "lost" ? "wiped and down" : "down")
    case "PartitionOnCue":
      return formatAim("a node", fault, "cut off from the majority")
    case "PauseOnCue":
      return formatAim("a node", fault, "paused")
    case "Collide":
      return `when a node changes its mode, its messages wait up to ${fault.lastsMs} ms for another node to do the same, ` +
        `${percent(fault.likelihood)} of the time`
  }
}
