/** Drawn schedules, and one fault of each tag. */
import { Effect, Random } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { amongPeers } from "../../../src/testing/faults/Kinds.ts"
import { Draw, type Fault, type Schedule } from "../../../src/testing/faults/mod.ts"

export const id = (name: string): NodeId => NodeId.make(name)
export const [a, b, c] = [id("a"), id("b"), id("c")] as const
export const nodes: ReadonlyArray<NodeId> = [a, b, c, id("d"), id("e")]

/** Options that allow every fault. */
export const everything: Draw.Options = {
  nodes,
  durationMs: 60_000,
  bears: ["crash", "omission", "timing", "response", "arbitrary"],
  lies: [...amongPeers, "Misanswer"],
  canLose: 2,
  canLoseDisks: true,
  maxDown: 3,
  maxDrift: 0.1,
}

export const seeds: ReadonlyArray<number> = Array.from({ length: 200 }, (_, seed) => seed)

/** The schedule of a seed. */
export const drawn = (seed: number, options: Partial<Draw.Options> = {}): Schedule.Schedule =>
  Effect.runSync(Random.withSeed(
    Effect.map(Effect.service(Random.Random), (random) => Draw.schedule(random, { ...everything, ...options })),
    `schedule ${seed}`,
  ))

const aim = { cue: "changes its mode", likelihood: 0.5, lastsMs: 20 } as const

const oneOfEach: { readonly [Tag in Fault.Fault["_tag"]]: Fault.Fault & { readonly _tag: Tag } } = {
  Crash: { _tag: "Crash", node: a, disk: "lost" },
  OmitSends: { _tag: "OmitSends", node: a, likelihood: 0.5 },
  OmitReceives: { _tag: "OmitReceives", node: a, likelihood: 0.5 },
  Pause: { _tag: "Pause", node: a },
  Drift: { _tag: "Drift", node: a, rate: 1.1 },
  Jump: { _tag: "Jump", node: a, ms: -1000 },
  SlowDisk: { _tag: "SlowDisk", node: a, syncMs: 30 },
  FullDisk: { _tag: "FullDisk", node: a },
  ReadOnlyDisk: { _tag: "ReadOnlyDisk", node: a },
  FailSync: { _tag: "FailSync", node: a },
  TearWrite: { _tag: "TearWrite", node: a },
  DamageRecord: { _tag: "DamageRecord", node: a, how: "corrupt" },
  LoseRecord: { _tag: "LoseRecord", node: a },
  Disturb: {
    _tag: "Disturb",
    directions: [[a, b], [b, a]],
    minDelayMs: 0,
    maxDelayMs: 50,
    loss: 0.1,
    duplication: 0,
    reordering: 1,
  },
  Clog: { _tag: "Clog", from: a, to: b },
  Cut: { _tag: "Cut", from: a, to: b },
  Partition: { _tag: "Partition", groups: [[a, b], [b, c]] },
  Misreport: { _tag: "Misreport", node: a, likelihood: 1 },
  SkipWrites: { _tag: "SkipWrites", node: a, likelihood: 1 },
  Equivocate: { _tag: "Equivocate", node: a, likelihood: 1 },
  Misanswer: { _tag: "Misanswer", node: a, likelihood: 1 },
  Forge: { _tag: "Forge", node: a, likelihood: 1, selection: 3 },
  Resend: { _tag: "Resend", node: a, likelihood: 0.2 },
  Twin: { _tag: "Twin", node: a, seenBy: [b] },
  Withhold: { _tag: "Withhold", directions: [[a, b]], selection: 3, afterwards: "delivered" },
  Straggle: { _tag: "Straggle", likelihood: 0.5, maxDelayMs: 300 },
  Replay: { _tag: "Replay", original: "held", likelihood: 0.5 },
  CrashOnCue: { _tag: "CrashOnCue", ...aim, selection: 7, among: [a, b], disk: "lost" },
  PartitionOnCue: { _tag: "PartitionOnCue", ...aim },
  PauseOnCue: { _tag: "PauseOnCue", ...aim },
  Collide: { _tag: "Collide", likelihood: 1, lastsMs: 300 },
}

/** One fault of each tag. */
export const faults: ReadonlyArray<Fault.Fault> = Object.values(oneOfEach)

/** Those that only `Aim` draws. */
export const aimedFaults: ReadonlyArray<Fault.Fault> = faults.filter((fault) =>
  "lastsMs" in fault || fault._tag === "Replay"
)
