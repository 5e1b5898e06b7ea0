/**
 * The logs of all views as one `ReplicatedLog`, and the `Views` that change the cluster.
 *
 * @module
 */
import { Context, Effect, Layer, Option, type Scope, Stream } from "effect"
import { InvalidConfiguration } from "../../model/Configuration.ts"
import { majority } from "../../model/Quorum.ts"
import type { Slot } from "../../model/Slot.ts"
import * as View from "../../model/View.ts"
import type { Network } from "../../network/Network.ts"
import { violated } from "../../role/invariant.ts"
import { is } from "../../role/Message.ts"
import { Storage } from "../../storage/Storage.ts"
import * as LogLayer from "../log/layer.ts"
import { Notice } from "../log/Notice.ts"
import { settle } from "../log/settings.ts"
import { ReplicatedLog, type ReplicatedLogService } from "../ReplicatedLog.ts"
import { Signal } from "../Signal.ts"
import { Views } from "../Views.ts"
import * as Changes from "./changeLayer.ts"
import { claimsOf } from "./claims.ts"
import { Entered, Sidelined } from "./messages.ts"
import { makeReplica } from "./Replica.ts"
import * as Seal from "./seal.ts"
import type { Cluster } from "./Setup.ts"
import { protocolOf } from "./survey.ts"

/** How a node takes part in a cluster that changes. Quorums are majorities, and timeouts detect failures. */
export interface Options extends Cluster, Omit<LogLayer.Options, "members" | "quorums" | "detector"> {
  /**
   * Says what a learner that holds the log still waits for; `undefined` if it may become a member. It must be able to use
   * the slots below `decided`. Default: it waits for nothing.
   */
  readonly obstacleOf?: (learner: View.Contact, decided: Slot) => Effect.Effect<string | undefined>
  /** Says why the cluster could not serve in this view, with the cure. The change is then refused. Default: it could. */
  readonly objectionTo?: (next: View.Proposal) => Effect.Effect<string | undefined>
  /** A warning about something outside the node that a protocol needs. Default: none. */
  readonly warning?: Effect.Effect<string | undefined>
}

const problemWith = ({ first: { founders, protocol }, protocols }: Cluster): string | undefined => {
  if (founders.length === 0) return "view 1 has no members; name at least one"
  if (new Set(founders).size < founders.length) return "a node is listed twice; list each node once"
  if (!protocols.some(({ name }) => name === protocol)) return `view 1 runs "${protocol}"; add it to the protocols`
}

const reserved = Effect.die(new Error(`a command has the key "${Seal.key}", which views reserve; rename that key`))

const sidelined = ({ address, id, protocols }: Options, { members, protocol }: View.View): string => {
  const { failOver, firstLeader } = protocols.find(({ name }) => name === protocol) ??
    violated(`${protocol} is unknown`)
  const isOnlyLeader = failOver === false && typeof firstLeader === "number" && members[firstLeader]?.node === id
  return `${id} has lost its disk, and ${protocol} does not give such a member its vote back. ` +
    (isOnlyLeader
      ? `No other member can lead, so put that disk back, or see synod members recover --help`
      : `While the others serve, run synod members replace ${id} ${id}=${address}. ` +
        `If they cannot serve without ${id}, see synod members recover --help`)
}

/** Starts a node. It stops with the scope. */
export const make: (
  options: Options,
) => Effect.Effect<Context.Context<ReplicatedLog | Views>, LogLayer.Refused, Network | Storage | Scope.Scope> = Effect
  .fnUntraced(function* (options) {
    const { common, first, id, pace, protocols, warning = Effect.undefined } = options
    const { objectionTo = () => Effect.undefined, obstacleOf = () => Effect.undefined } = options
    const problem = problemWith(options)
    if (problem !== undefined) return yield* new InvalidConfiguration({ members: first.founders, problem })
    const { rows } = yield* Storage
    const settings = {
      ...yield* settle(majority(first.members.length), pace, options),
      readAttached: rows?.part.bind(rows),
    }
    const known = protocols.map((protocol) => ({
      ...claimsOf(protocol),
      isCommon: common?.includes(protocol.name) ?? true,
      problem: options.problemWith?.(protocol.name),
    }))
    let view = first
    let isSidelined = false
    let warnedIn = 0
    let notice: Notice | undefined
    const runFork = Effect.runForkWith(yield* Effect.context<never>())
    const entered = new Signal<never>()
    const running = yield* LogLayer.run({ ...options, members: [id], admitsAll: true }, {
      name: () => view.protocol,
      replica: makeReplica(options, settings),
      settings,
      isAlone: () => view.members.length === 1,
      onEvent: (event) => {
        if (is(Notice, event)) {
          notice = event
          runFork(Effect.logInfo(`${view.protocol} at ${id}: ${event.text}`))
          if (event.warning !== undefined) runFork(Effect.logWarning(event.warning))
        }
        if (is(Sidelined, event)) {
          isSidelined = true
          // A node enters its view again after each copy.
          if (warnedIn !== view.number) runFork(Effect.logWarning(sidelined(options, view)))
          warnedIn = view.number
        }
        if (!is(Entered, event)) return
        isSidelined = false
        notice = undefined
        view = event.view
        entered.notify()
      },
    })
    const { log } = running
    // The status waits until the replica has read its disk.
    const current = Effect.map(log.status, () => view)
    const after = (number: number) => Effect.andThen(entered.until(() => view.number > number), current)
    const changes = Stream.paginate(
      0,
      (last) => Effect.map(after(last), (next) => [[next], Option.some(next.number)] as const),
    )
    const joined: ReplicatedLogService = {
      ...log,
      propose: (command) => Seal.is(command) ? reserved : log.propose(command),
      status: Effect.map(log.status, (status) => ({
        ...status,
        reign: notice?.text ?? status.reign,
        votes: status.votes && !isSidelined && View.find(view.members, id) !== undefined,
      })),
      resign: Effect.suspend(() => protocolOf({ protocols: known }, view.protocol).handOver ? log.resign : Effect.void),
    }
    const views = yield* Changes.make(running, { current, changes }, known, { objectionTo, obstacleOf })
    const warnings = Effect.map(
      Effect.andThen(current, warning),
      (outside) =>
        [isSidelined ? sidelined(options, view) : undefined, notice?.warning, outside].filter((one) =>
          one !== undefined
        ),
    )
    return Context.make(ReplicatedLog, joined).pipe(Context.add(Views, { ...views, warnings }))
  })

/**
 * A node of a cluster whose members and protocol can change while it serves.
 *
 * @example
 * ```ts
 * import { MultiPaxos, Raft, Reconfiguration } from "@synod/synod/protocols"
 * import { NodeId, View } from "@synod/synod/role"
 *
 * const id = NodeId.NodeId.make("a")
 * const first = View.first([{ node: id, address: "rack-1" }], "multi-paxos")
 * const node = Reconfiguration.layer({ id, address: "rack-1", first, protocols: [MultiPaxos.multiPaxos, Raft.raft] })
 * ```
 */
export const layer = (options: Options): Layer.Layer<ReplicatedLog | Views, LogLayer.Refused, Network | Storage> =>
  Layer.effectContext(make(options))
