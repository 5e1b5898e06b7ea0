/**
 * The failure detector: listens to all other members, and suspects those that are silent for too long.
 *
 * @module
 */
import { type Duration, Schema } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import { broadcastToPeers, emit, reply, setTimer } from "../../role/Command.ts"
import * as Message from "../../role/Message.ts"
import * as Role from "../../role/Role.ts"
import { Suspecting } from "../DetectorRole.ts"
import type { Criterion } from "./Criterion.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The messages and events of failure detectors.

export { Suspecting } from "../DetectorRole.ts"

/** A heartbeat: the sender is up. Sent regularly (push), or as an answer (pull). */
export const Alive = Message.make("Alive", {})
export type Alive = typeof Alive.Type

/** A member asks another whether it is up. */
export const AreYouAlive = Message.make("AreYouAlive", {})
export type AreYouAlive = typeof AreYouAlive.Type

// ---------------------------------------------------------------------------------------------------------------------
// The failure detector: listens to all other members, and suspects those that are silent for too long.

/** A detector's record of one member. */
export interface Watch<Memory> {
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
  readonly watches: { readonly [node: string]: Watch<Memory> }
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

type State = DetectorState<unknown>

const suspectsOf = ({ watches }: State, members: ReadonlyArray<NodeId>): ReadonlyArray<NodeId> =>
  members.filter((member) => watches[member]?.isSuspected)

/** Makes a detector with this criterion. */
export const makeDetector = <Memory>(
  { criterion, every, hearing, tick }: DetectorOptions<Memory>,
): Role.Role<DetectorState<Memory>, Alive | AreYouAlive> => {
  const { heard, initial, limitTicks, memory } = criterion
  const unheard: Watch<Memory> = { silentTicks: 0, isSuspected: false, memory: initial }
  const Watch: Schema.Codec<Watch<Memory>, unknown> = Schema.Struct({
    silentTicks: Schema.Natural,
    isSuspected: Schema.Boolean,
    memory,
  })

  /**
   * Counts one more tick of silence. The silence may have begun within a tick, so one tick more than the limit must
   * pass.
   */
  const afterTick = (watch: Watch<Memory>): Watch<Memory> => {
    if (watch.isSuspected) return watch
    const silentTicks = watch.silentTicks + 1
    return { ...watch, silentTicks, isSuspected: silentTicks > Math.ceil(limitTicks(watch.memory)) }
  }

  return Role.make("Detector", {
    receives: [Alive, AreYouAlive],
    sends: [Alive, AreYouAlive],
    emits: [Suspecting],
    timers: ["Beat", "Tick"],
    state: { watches: Schema.Record(Schema.String, Watch) },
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
        const watch = state.watches[from.node]
        if (watch === undefined) return state
        const { isSuspected, memory, silentTicks } = watch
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
        const watches = Object.fromEntries(
          Object.entries(state.watches).map(([node, watch]) => [node, afterTick(watch)]),
        )
        const before = suspectsOf(state, members)
        const nodes = suspectsOf({ watches }, members)
        if (nodes.length > before.length) yield* emit(Suspecting({ nodes }))
        return { watches }
      },
    },
  })
}
