/**
 * The liars of a run, as chaos sees them: it gives them their orders, starts their twins, and counts their lies.
 *
 * @module
 */
import { Effect, Exit, Random, Scope, Semaphore } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { twinOf } from "../../../model/twin.ts"
import { Dice } from "../../faults/Dice.ts"
import { addLies, amongPeers, type LyingOptions } from "../../faults/Kinds.ts"
import type { Falsehood } from "../../faults/Liar.ts"
import type { Schedule } from "../../faults/mod.ts"
import type { Twin } from "../../simulation/FaultyNetwork.ts"
import * as Disk from "../disk.ts"
import { isNeverLive } from "../draw.ts"
import type { Links } from "../Links.ts"
import { type End, type LiveNode, type NodeProcessOptions, startNodeProcess } from "../LiveNode.ts"
import * as Orders from "./orders.ts"

/** Where the liars run. A copy is a node or a twin. */
export interface Options {
  readonly liars: ReadonlyArray<NodeId>
  readonly links: Links
  readonly program: string
  /** Holds a disk, a log and orders for each copy. */
  readonly directory: string
  /** The settings of a copy, except those of its disk. */
  readonly envOf: (copy: NodeId) => NodeProcessOptions["env"]
}

/** The liars of a run. */
export interface Liars {
  /** How to run the process of a liar, and to read its output. */
  readonly processOf: (
    copy: NodeId,
  ) => { readonly command: ReadonlyArray<string>; readonly line: (line: string) => void }
  /** Lets a liar and its twin tell this lie. */
  readonly tell: (lie: Falsehood) => Effect.Effect<End>
  /** Starts a twin on a copy of the node's disk. It replaces an earlier twin of that node. */
  readonly twin: (fault: Twin, original: LiveNode) => Effect.Effect<End>
  /** The lies so far. A process that is killed may not have reported its last ones. */
  readonly counts: () => Orders.Counts
}

/** Writes the first orders, which are to tell the truth. Twins are killed when the scope closes. */
export const make: (options: Options) => Effect.Effect<Liars, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ directory, envOf, liars, links, program }) {
    const [scope, twinning] = [yield* Effect.scope, yield* Semaphore.make(1)]
    const told = new Set<Falsehood>()
    const twins = new Map<NodeId, Scope.Closeable>()
    let counts = Orders.none

    const fileOf = (copy: NodeId) => `${directory}/${copy}.lies.json`
    const order = (change: () => void) =>
      Effect.sync(() => {
        change()
        for (const liar of liars) {
          const faults = [...told].filter(({ node }) => node === liar)
          Orders.write(fileOf(liar), { isTwin: false, faults })
          Orders.write(fileOf(twinOf(liar)), { isTwin: true, faults })
        }
      })
    yield* order(() => {})

    const processOf: Liars["processOf"] = (copy) => ({
      command: ["chaos-liar", fileOf(copy)],
      line: (line) => void (counts = Orders.add(counts, line)),
    })
    const checkLiar = (node: NodeId) =>
      liars.includes(node) ? Effect.void : Effect.die(new Error(`${node} lies, but is not among the schedule's liars`))

    const startTwin = Effect.fnUntraced(function* (fault: Twin, original: LiveNode) {
      const twin = twinOf(fault.node)
      const disk = `${directory}/${twin}`
      const resume = yield* original.paused
      Disk.copy(`${directory}/${fault.node}`, disk)
      yield* resume
      yield* startNodeProcess({
        ...processOf(twin),
        program,
        log: `${disk}.log`,
        env: { ...envOf(twin), SYNOD_DIRECTORY: disk, SYNOD_DISK: Disk.isThere(disk) ? "existing" : "replaced" },
      })
      yield* Effect.acquireRelease(Effect.sync(() => links.divert(fault)), (end) => Effect.sync(end))
    })

    return {
      processOf,
      counts: () => counts,
      tell: Effect.fnUntraced(function* (lie) {
        yield* checkLiar(lie.node)
        const own = { ...lie }
        yield* order(() => told.add(own))
        return order(() => told.delete(own))
      }),
      twin: Effect.fnUntraced(function* (fault, original) {
        const earlier = twins.get(fault.node)
        if (earlier !== undefined) yield* Scope.close(earlier, Exit.void)
        const own = yield* Scope.fork(scope)
        twins.set(fault.node, own)
        yield* Scope.provide(startTwin(fault, original), own)
        return twinning.withPermit(Scope.close(own, Exit.void))
      }, (effect) => twinning.withPermit(effect)),
    }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// Adds liars and their lies to the faults of a live cluster.

const lies = amongPeers.filter((tag) => !isNeverLive(tag))

/** A liar that is always wrong would never help to make up a quorum. */
const misanswerLikelihood = 0.5

/** A twin is a process. It must start and connect before it can lie. */
const shortestTwinMs = 10_000

/** The strikes with twins that last long enough, and without those that would replace another too soon. */
function* unhurried(strikes: ReadonlyArray<Schedule.Strike>, durationMs: number): Generator<Schedule.Strike> {
  const freeMs = new Map<NodeId, number>()
  for (const strike of strikes) {
    const { atMs, fault, forMs = Infinity } = strike
    if (fault._tag !== "Twin") yield strike
    else if (atMs >= (freeMs.get(fault.node) ?? 0)) {
      freeMs.set(fault.node, atMs + shortestTwinMs)
      const longer = Math.max(forMs, shortestTwinMs)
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
  const strikes = Array.from(unhurried(timely, options.durationMs), ({ fault, ...time }) => ({
    ...time,
    fault: fault._tag === "Twin" && fault.seenBy === "all" ? { ...fault, seenBy } : fault,
  }))
  const misanswers = liars.map((node): Schedule.Strike => ({
    atMs: 0,
    fault: { _tag: "Misanswer", node, likelihood: misanswerLikelihood },
  }))
  return { ...drawn, strikes: [...misanswers, ...strikes] }
})

// ---------------------------------------------------------------------------------------------------------------------
// What a run with liars has left open.

/** The questions that these lies did not put to the cluster. `faults` says how often each fault struck. */
export const untold = (lies: Orders.Counts, faults: { readonly [tag: string]: number }): ReadonlyArray<string> => {
  if (!Orders.isAny(lies)) return ["whether the cluster tolerates lies, because none was told"]
  return "Twin" in faults && lies.ofTwins === 0
    ? ["whether the cluster tolerates twins, because none reached a peer"]
    : []
}
