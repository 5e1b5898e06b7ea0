/**
 * The failure detector: listens to all other members, and suspects those that are silent for too long.
 *
 * @module
 */
import { type Duration, Record, Schema } from "effect"
import { checkOptions, type Forms } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { broadcastToPeers, emit, reply, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import { Suspecting } from "../DetectorRole.ts"

// ---------------------------------------------------------------------------------------------------------------------
// When to suspect a silent member. Failure detectors differ only in this.
//
// A role has no clock, so it counts the ticks of a timer. A silence of `n` ticks has lasted more than `n - 1` and at
// most `n` times the tick. If the process was held up and the timer was late, it has lasted longer.

/** A rule for suspecting a member. `Memory` is what it remembers about each member. */
export interface Criterion<Memory> {
  readonly memory: Schema.Codec<Memory, unknown>
  /** The memory for a member that has not been heard yet. */
  readonly initial: Memory
  /** How many ticks a member may be silent before it is suspected. This need not be a whole number. */
  readonly limitTicks: (memory: Memory) => number
  /**
   * The new memory when a member is heard again. `silentTicks` stops counting once a member is suspected, since the
   * length of an outage says nothing about the pace of later heartbeats.
   */
  readonly heard: (memory: Memory, silentTicks: number, wasSuspected: boolean) => Memory
}

/**
 * Suspects a member that is silent for longer than the timeout. After each false suspicion of a member, its timeout
 * grows, like Δ in Chandra and Toueg's figure 10. So false suspicions end if the network's delays are bounded, however
 * long they are. Without growth, they end only if the timeout is longer than the network's delays.
 */
export const timeout = (timeoutTicks: number, growthTicks: number): Criterion<number> => ({
  memory: Schema.Finite,
  initial: timeoutTicks,
  limitTicks: (limit) => limit,
  heard: (limit, _, wasSuspected) => wasSuspected ? limit + growthTicks : limit,
})

// ---------------------------------------------------------------------------------------------------------------------
// The role.

/** A heartbeat: the sender is up. Sent regularly (push), or as an answer (pull). */
export const Alive = Message.make("Alive", {})
export type Alive = typeof Alive.Type

/** A member asks another whether it is up. */
export const AreYouAlive = Message.make("AreYouAlive", {})
export type AreYouAlive = typeof AreYouAlive.Type

/** A detector's record of one member. */
export interface PeerRecord<Memory> {
  /** The ticks since it was last heard, or since the start. The count stops once the member is suspected. */
  readonly silentTicks: number
  readonly isSuspected: boolean
  readonly memory: Memory
}

/**
 * A detector's records of the other members, in their order. Nothing is durable: a restarted detector starts
 * afresh.
 */
export interface DetectorState<Memory> {
  readonly watches: { readonly [node: string]: PeerRecord<Memory> }
}

/** The settings of a detector. They must be the same on every member. */
export interface DetectorOptions<Memory> {
  /** Whether members send heartbeats on their own (`"push"`) or when asked (`"pull"`). */
  readonly hearing: "push" | "pull"
  /** How often they send heartbeats, or ask for them. */
  readonly every: Duration.Input
  /** The unit in which silence is counted. */
  readonly tick: Duration.Input
  readonly criterion: Criterion<Memory>
}

const forms: Forms<DetectorOptions<unknown>> = {
  hearing: ["push", "pull"],
  every: "duration",
  tick: "duration",
  criterion: "object",
}

type State = DetectorState<unknown>

const suspectsOf = ({ watches }: State, members: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> =>
  members.filter((member) => watches[member]?.isSuspected)

/** Makes a detector with this criterion. */
export const makeDetector = <Memory>(
  options: DetectorOptions<Memory>,
): Role.Role<DetectorState<Memory>, Alive | AreYouAlive> => {
  checkOptions("Detectors.makeDetector", options, forms)
  const { criterion: { heard, initial, limitTicks, memory }, every, hearing, tick } = options
  const unheard: PeerRecord<Memory> = { silentTicks: 0, isSuspected: false, memory: initial }
  const PeerRecord: Schema.Codec<PeerRecord<Memory>, unknown> = Schema.Struct({
    silentTicks: Schema.Natural,
    isSuspected: Schema.Boolean,
    memory,
  })

  /** Counts a tick of silence. The silence may have begun within a tick, so one more than the limit must pass. */
  const afterTick = (peer: PeerRecord<Memory>): PeerRecord<Memory> => {
    if (peer.isSuspected) return peer
    const silentTicks = peer.silentTicks + 1
    return { ...peer, silentTicks, isSuspected: silentTicks > Math.ceil(limitTicks(peer.memory)) }
  }

  return Role.make("Detector", {
    receives: [Alive, AreYouAlive],
    sends: [Alive, AreYouAlive],
    emits: [Suspecting],
    timers: ["Beat", "Tick"],
    state: { watches: Schema.Record(Schema.String, PeerRecord) },
    initial: ({ members, self }) => ({
      watches: Object.fromEntries(members.filter((member) => member !== self.node).map((member) => [member, unheard])),
    }),
    *onStart(state) {
      yield* setTimer("Beat", 0)
      yield* setTimer("Tick", tick)
      yield* emit(Suspecting({ nodes: [] }))
      return state
    },
    on: {
      *Alive(state, _, { from, members }) {
        const peer = state.watches[from.node]
        if (peer === undefined) return state
        const { isSuspected, memory, silentTicks } = peer
        const trusted = { silentTicks: 0, isSuspected: false, memory: heard(memory, silentTicks, isSuspected) }
        const next = { watches: { ...state.watches, [from.node]: trusted } }
        if (isSuspected) yield* emit(Suspecting({ nodes: suspectsOf(next, members) }))
        return next
      },
      *AreYouAlive(state) {
        yield* reply(Alive({}))
        return state
      },
    },
    onTimer: {
      *Beat(state, { self }) {
        yield* setTimer("Beat", every)
        yield* broadcastToPeers(self.role, hearing === "push" ? Alive({}) : AreYouAlive({}))
        return state
      },
      *Tick(state, { members }) {
        yield* setTimer("Tick", tick)
        const watches = Record.map(state.watches, afterTick)
        const before = suspectsOf(state, members)
        const nodes = suspectsOf({ watches }, members)
        if (nodes.length > before.length) yield* emit(Suspecting({ nodes }))
        return { watches }
      },
    },
  })
}
