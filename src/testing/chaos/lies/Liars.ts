/**
 * The liars of a run, as chaos sees them: it gives them their orders, starts their twins, and counts their lies.
 *
 * @module
 */
import { Effect, Exit, Scope, Semaphore } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { twinOf } from "../../../model/twin.ts"
import type { MessageLie } from "../../faults/Liar.ts"
import { ActiveSet } from "../../simulation/ActiveSet.ts"
import type { Twin } from "../../simulation/FaultyNetwork.ts"
import * as Disk from "../disk.ts"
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

export interface Liars {
  /** How to run the process of a liar, and to read its output. */
  readonly processOf: (
    copy: NodeId,
  ) => { readonly command: ReadonlyArray<string>; readonly line: (line: string) => void }
  /** Lets a liar and its twin tell this lie. */
  readonly tell: (lie: MessageLie) => Effect.Effect<End>
  /** Starts a twin on a copy of the node's disk. It replaces an earlier twin of that node. */
  readonly twin: (fault: Twin, original: LiveNode) => Effect.Effect<End>
  /** The lies so far. A process that is killed may not have reported its last ones. */
  readonly counts: () => Orders.Counts
}

/** Writes the first orders, which are to tell the truth. Twins are killed when the scope closes. */
export const make: (options: Options) => Effect.Effect<Liars, never, Scope.Scope> = Effect.fnUntraced(
  function* ({ directory, envOf, liars, links, program }) {
    const [scope, twinning] = [yield* Effect.scope, yield* Semaphore.make(1)]
    const twins = new Map<NodeId, Scope.Closeable>()
    let counts = Orders.none

    const fileOf = (copy: NodeId) => `${directory}/${copy}.lies.json`
    const order = (lies: ReadonlyArray<MessageLie>) => {
      for (const liar of liars) {
        const faults = lies.filter(({ node }) => node === liar)
        Orders.write(fileOf(liar), { isTwin: false, faults })
        Orders.write(fileOf(twinOf(liar)), { isTwin: true, faults })
      }
    }
    order([])
    const told = new ActiveSet(order)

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
        env: { ...envOf(twin), ...Disk.envOf(disk, "replaced") },
      })
      yield* Effect.acquireRelease(Effect.sync(() => links.divert(fault)), (end) => Effect.sync(end))
    })

    return {
      processOf,
      counts: () => counts,
      tell: (lie) => Effect.map(checkLiar(lie.node), () => Effect.sync(told.begin(lie))),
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

/** The questions that these lies did not put to the cluster. `faults` says how often each fault struck. */
export const undecidedBy = (lies: Orders.Counts, faults: { readonly [tag: string]: number }): ReadonlyArray<string> => {
  if (!Orders.isAny(lies)) return ["whether the cluster tolerates lies, because none was told"]
  return "Twin" in faults && lies.ofTwins === 0
    ? ["whether the cluster tolerates twins, because none reached a peer"]
    : []
}
