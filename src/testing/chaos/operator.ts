/**
 * Changes the members and the protocol of a live cluster while faults strike. It asks for some changes twice, asks for
 * two at once, kills the leader between steps, and gives removed nodes an empty disk.
 *
 * @module
 */
import { Effect, Fiber, Layer, Random, Schedule, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Change } from "../../model/Reconfiguration.ts"
import * as View from "../../model/View.ts"
import type { Claims } from "../../protocols/Claims.ts"
import * as WebSocketClient from "../../replicated/client/mod.ts"
import { Members, type ReplicatedClient } from "../../replicated/mod.ts"
import { toAdmit, toOtherProtocol } from "../simulation/changes.ts"
import type { Addresses } from "./Addresses.ts"
import type { LiveNode } from "./LiveNode.ts"
import { type RunReporter, timeout } from "./Load.ts"

/** How a cluster is changed. */
export interface Options {
  readonly everyMs: number
  /** The protocols to choose from. */
  readonly protocols: ReadonlyArray<string>
}

/** The nodes. All of them keep running, whether they are members or not. */
export interface Cluster {
  readonly nodes: ReadonlyMap<NodeId, LiveNode>
  readonly addresses: Addresses
  readonly reporter: RunReporter
  /** The claims of the protocol that tolerates least among those that the nodes may run. */
  readonly claims: Claims
}

/** A change takes several steps, each with a majority. Under denser faults hardly any would finish. */
export const faultsApartMs = 5000

/** A smaller cluster would not survive the loss of a disk. */
const minMembers = 3

const pick = <A>(all: ReadonlyArray<A>): Effect.Effect<A> => Effect.orDie(Random.choice(all))

const oneIn = (count: number): Effect.Effect<boolean> => Effect.map(Random.next, (drawn) => drawn * count < 1)

/** The changes of members that fit a view. Learners come first, so that no change is left open for long. */
const changesOf = (
  { learners, members }: View.View,
  { addresses: { contacts }, claims: { sizes } }: Cluster,
): ReadonlyArray<Change> => {
  if (learners.length > 0) return learners.map(({ address, node }) => ({ _tag: "Add", node, address }))
  const outside = contacts.filter(({ node }) => View.find(members, node) === undefined)
  return members.flatMap(({ node: old }): ReadonlyArray<Change> => [
    ...outside.flatMap((contact) => toAdmit(contact, old)),
    ...members.length > Math.max(minMembers, sizes.least) ? [{ _tag: "Remove", node: old } as const] : [],
  ])
}

/** Carries out one change or two at once, and calls `count` for each that is done. */
const round = Effect.fnUntraced(
  function* (cluster: Cluster, { protocols }: Options, count: (tag: string) => void) {
    const { nodes, reporter } = cluster
    const { leader, view } = yield* Members.list
    const strike = (node: NodeId | null, fault: "down" | "diskLost", what: string) => {
      const live = node === null ? undefined : nodes.get(node)
      if (live === undefined) return Effect.void
      reporter.happened(`${node} ${what}`)
      return Effect.uninterruptible(Effect.flatten(live[fault]))
    }
    const step = Effect.fnUntraced(function* (change: Change) {
      const kill = Effect.suspend(() => strike(leader, "down", "is killed during a step of the change"))
      if (yield* oneIn(12)) yield* Effect.forkChild(Effect.delay(kill, yield* Random.nextBetween(0, 50)))
      return yield* Members.advance(change)
    })
    const carryOut = Effect.fnUntraced(function* (change: Change) {
      reporter.happened(`asking for: ${Object.values(change).join(" ")}`)
      const { note, view } = yield* step(change).pipe(
        // Faults may make the cluster unavailable, or a change unwise for the moment.
        Effect.retry(Schedule.spaced("500 millis")),
        Effect.repeat({ until: ({ isDone }) => isDone, schedule: Schedule.spaced("300 millis") }),
      )
      reporter.happened(`view ${view}: ${note}`)
    })
    const protocol = yield* toOtherProtocol(view, protocols)
    const change = yield* pick([protocol, ...changesOf(view, cluster)])
    const asked = [change, ...yield* pick([[], [change], [protocol]])]
    yield* Effect.forEach(asked, carryOut, { concurrency: "unbounded" })
    for (const { _tag } of new Set(asked)) count(_tag)
    const gone = change._tag === "Remove" ? change.node : change._tag === "Replace" ? change.old : null
    if (yield* oneIn(2)) yield* strike(gone, "diskLost", "gets an empty disk, as if a new machine had taken its name")
  },
)

const addAll = ({ addresses: { contacts } }: Cluster): Effect.Effect<ReadonlyArray<string>, never, ReplicatedClient> =>
  Effect.gen(function* () {
    const { view } = yield* Members.list
    const next = view.learners[0] ?? contacts.find(({ node }) => !View.lists(view, node))
    // A change without effect confirms that this view is the current one.
    const change: Change = next === undefined ? { _tag: "Protocol", protocol: view.protocol } : { _tag: "Add", ...next }
    const { isDone, note, view: current } = yield* Members.advance(change)
    return next === undefined && isDone && current === view.number ? [] : [note]
  }).pipe(Effect.catch(({ message }) => Effect.succeed([message])))

export interface Operator {
  /** How often each kind of change has been completed. */
  readonly changes: { readonly [tag: string]: number }
  readonly stop: Effect.Effect<void>
  /** Takes one step towards a cluster of all nodes. Returns the obstacle, or nothing once all are members. */
  readonly addAll: Effect.Effect<ReadonlyArray<string>>
}

/** Starts a change at each interval, or as soon as the last one is done. */
export const start: (
  cluster: Cluster,
  options: Options,
) => Effect.Effect<Operator, WebSocketClient.InvalidUrls, Scope.Scope> = Effect.fnUntraced(
  function* (cluster, options) {
    const urls = cluster.addresses.nodes.map((node) => cluster.addresses.urlOf(node))
    const client = yield* Layer.build(WebSocketClient.layer({ urls, timeout }))
    const changes: Record<string, number> = {}
    const count = (tag: string) => void (changes[tag] = (changes[tag] ?? 0) + 1)
    const fiber = yield* round(cluster, options, count).pipe(
      Effect.catch(({ message }) => Effect.sync(() => cluster.reporter.happened(`no change for now: ${message}`))),
      Effect.repeat(Schedule.fixed(options.everyMs)),
      Effect.provideContext(client),
      Effect.forkScoped,
    )
    return { changes, stop: Fiber.interrupt(fiber), addAll: Effect.provideContext(addAll(cluster), client) }
  },
)
