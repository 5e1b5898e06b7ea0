/**
 * Runs the roles of any commit protocol on a node, behind the `AtomicCommit` interface.
 *
 * @module
 */
import { Duration, Effect, Option, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as Node from "../../runtime/Node.ts"
import { Storage, type StorageError } from "../../storage/Storage.ts"
import type { AtomicCommitService, Resource } from "../AtomicCommit.ts"
import { type Settings, startNode } from "./nodeLayer.ts"

export type { Settings }

/** The options that all commit protocols have. Every member can begin transactions, and take part in them. */
export interface Options extends Omit<Node.Options, "roles" | "onEvent" | "retirement"> {
  /**
   * How long a node waits for an answer before it aborts or asks again. It should be well above a round trip, a sync and
   * a resource's `prepare` together. Default: 1 second.
   */
  readonly stepTimeout?: Duration.Input
  /** How long a call may take before it fails with `InDoubt`. Default: 10 times `stepTimeout`. */
  readonly timeout?: Duration.Input
  /**
   * How long, at least, this node keeps the outcome of a transaction that it began, after that has ended everywhere. A
   * later call with the same name begins a new transaction. Default: for ever, at the cost of one small cell each.
   */
  readonly keepOutcomes?: Duration.Input
}

/** Why a node cannot take part. */
export type Refused = Node.InvalidNode | NodeIdTaken | StorageError

/** What the layer of a commit protocol needs. */
export type Needs = Network | Storage | Resource

/** The cell that says who decides the transactions on this disk. */
const cell = "AtomicCommit.protocol/"

const millisOf = (duration: Duration.Input): number =>
  Option.match(Duration.fromInput(duration), { onNone: () => NaN, onSome: Duration.toMillis })

/** Checks the options of a node, and fills in the defaults. */
export const check: (
  options: Options,
  coordinators: ReadonlyArray<NodeId>,
) => Effect.Effect<Settings, Node.InvalidNode> = Effect.fnUntraced(
  function* ({ id, keepOutcomes = Infinity, members, stepTimeout = "1 second", timeout }, coordinators) {
    const refuse = (problem: string) => new Node.InvalidNode({ node: id, problem })
    const stepMs = millisOf(stepTimeout)
    const callMs = millisOf(timeout ?? 10 * stepMs)
    if (!(stepMs > 0 && stepMs < Infinity)) {
      return yield* refuse(`stepTimeout is ${stepTimeout}; set it to a finite time above 0`)
    }
    if (!(callMs > 0)) return yield* refuse(`timeout is ${timeout}; set it to a time above 0`)
    const keepMs = millisOf(keepOutcomes)
    if (!(keepMs > 0)) return yield* refuse(`keepOutcomes is ${keepOutcomes}; set it to a time above 0`)
    const stranger = [id, ...coordinators].find((node) => !members.includes(node))
    if (stranger !== undefined) {
      return yield* refuse(`"${stranger}" is not among the members [${members.join(", ")}]; add it`)
    }
    if (new Set(members).size < members.length) return yield* refuse("a member is listed twice; list each member once")
    return { participants: members, stepMs, callMs, keepMs }
  },
)

/**
 * Ties a new disk to this protocol and its coordinators, and refuses a disk that is tied to others. A new coordinator
 * would know nothing of the old one's commits, and abort them.
 */
export const claimDisk: (
  node: NodeId,
  protocol: string,
  coordinators: ReadonlyArray<NodeId>,
) => Effect.Effect<void, Node.InvalidNode | StorageError, Storage> = Effect.fnUntraced(
  function* (node, protocol, coordinators) {
    const storage = yield* Storage
    const wanted = coordinators.length === 0 ? protocol : `${protocol} coordinated by ${coordinators.join(", ")}`
    const found = (yield* storage.load).cells.get(cell)
    if (found === wanted) return
    if (found !== undefined) {
      return yield* new Node.InvalidNode({
        node,
        problem: `its disk belongs to ${found}, not to ${wanted}; start it as before`,
      })
    }
    storage.write([{ _tag: "SetCell", cell, value: wanted }])
    yield* storage.sync
  },
)

/** Starts a node with these roles, one of which is named `Participant`. The node stops when the scope closes. */
export const start = (
  options: Node.Options,
  settings: Settings,
): Effect.Effect<AtomicCommitService, Refused, Needs | Scope.Scope> =>
  Effect.map(startNode(options, settings), ({ service }) => service)

/** The options of a protocol with several coordinators. */
export interface FaultTolerantOptions extends Options {
  /**
   * How many coordinators may be down without blocking a transaction. The first `2 * faults + 1` members are the
   * coordinators, so all nodes must list these in the same order. Default: 1.
   */
  readonly faults?: number
}

/** The coordinators that these options choose. */
export const coordinatorsOf: (options: FaultTolerantOptions) => Effect.Effect<ReadonlyArray<NodeId>, Node.InvalidNode> =
  Effect.fnUntraced(function* ({ faults = 1, id, members }) {
    const refuse = (cure: string) => new Node.InvalidNode({ node: id, problem: `faults is ${faults}; ${cure}` })
    if (!Number.isInteger(faults) || faults < 0) return yield* refuse("set it to a whole number from 0")
    const count = 2 * faults + 1
    if (members.length < count) return yield* refuse(`lower it, or list ${count} members instead of ${members.length}`)
    return members.slice(0, count)
  })
