/**
 * A server: primary, backup or idle, as its view says. It pings, and hears of new views in return.
 *
 * @module
 */
import * as Log from "../../model/Log.ts"
import { Slot } from "../../model/Slot.ts"
import { broadcast, randomInt, send, setTimer } from "../../role/Command.ts"
import * as Role from "../../role/Role.ts"
import type { Situation } from "../../role/Step.ts"
import type { Common } from "../log/Action.ts"
import { takePart } from "../log/catchUp.ts"
import * as Event from "../log/events.ts"
import * as Shared from "../log/handlers.ts"
import { heartbeat } from "../log/heartbeat.ts"
import { append } from "../log/ordered/appending.ts"
import * as Ordered from "../log/ordered/handlers.ts"
import { answerCatchUp, appended, beat, fillSlots } from "../log/ordered/replicating.ts"
import { noMatch } from "../log/ordered/state.ts"
import { confirmed, serveReads } from "../log/reading.ts"
import type { ReplicaOptions } from "../log/ReplicaOptions.ts"
import { Follower, nothing } from "../log/state.ts"
import { confirm, fromPrimary } from "./backup.ts"
import { NewView, Ping, StartView, viewService, WrongView } from "./messages.ts"
import { acknowledgeEarly, withinView } from "./primary.ts"
import { type Action, type Own, rulesOf } from "./rules.ts"
import { fields, idOf, type ServerState } from "./state.ts"
import { none } from "./View.ts"
import { enter, refused, standBy, started } from "./viewChange.ts"

/** The settings of a server. */
export interface ServerOptions extends ReplicaOptions {
  /** The time between two pings, in milliseconds. */
  readonly pingMs: number
  /** A server that misses this many pings in a row is taken for dead. */
  readonly missedPings: number
  /** Whether the primary answers before its backups have a command. */
  readonly ackEarly: boolean
}

/** The kinds of messages that a server receives. */
export const received = [...Shared.received, ...Ordered.received, Ping, NewView, StartView, WrongView] as const
const sent = [...received, ...Shared.answers] as const

/** The ping of a server in this state. */
export const pingOf = (state: ServerState, situation: Situation): Ping =>
  Ping({
    server: idOf(state, situation),
    view: state.view.number,
    viewstamp: { view: state.inStep, slot: Slot.make(Log.endIndex(state.log)) },
    serves: state.mode._tag === "Leader",
  })

/** A server that pings the view service, all members, or a role around it. */
export const makeServer = (
  options: ServerOptions,
  pings: "the view service" | "all members" | "itself" = "the view service",
): Role.Role<ServerState, Common | Own> => {
  const rules = rulesOf(options)
  const shared = Shared.handlersOf(rules)
  function* ping(state: ServerState, situation: Situation, more: Pick<Ping, "leaves"> = {}): Action {
    const message = { ...pingOf(state, situation), ...more }
    const { self } = situation
    yield* pings === "all members"
      ? broadcast(self.role, message)
      : send(pings === "itself" ? self : viewService, message)
    return state
  }
  return Role.make("PrimaryBackup", {
    receives: received,
    sends: sent,
    emits: Object.values(Event),
    timers: [...Shared.timers, "Ping"],
    state: fields,
    durable: ["disk", "view", "start", "inStep", ...Shared.durable],
    lazy: Shared.lazy,
    unchecked: true,
    initial: () => ({
      disk: 0,
      view: none,
      start: null,
      inStep: 0,
      ...nothing,
      ...noMatch,
      mode: Follower({ leader: null }),
    }),
    *onStart(state) {
      yield* setTimer("Ping", 0)
      const disk = state.disk > 0 ? state.disk : 1 + (yield* randomInt(options.nonces))
      return yield* Shared.start<ServerState>({ ...state, disk }, rules)
    },
    on: {
      ...shared.on,
      Append: fromPrimary(append, rules),
      Heartbeat: fromPrimary(heartbeat, rules),
      Confirm: fromPrimary(confirm, rules),
      Part: fromPrimary(takePart, rules),
      Appended: Role.ignore,
      Ping: Role.ignore,
      NewView: (state, { view }, situation) => enter(state, view, situation, rules),
      StartView: (state, message, situation) => started(state, message, situation, rules),
      WrongView: (state, message, situation) => refused(state, message, situation, rules),
    },
    onTimer: {
      ...shared.onTimer,
      // The primary is silent. Requests wait here until one is heard again.
      Election: (state, situation) => standBy(state, situation, rules),
      *Ping(state, situation) {
        yield* setTimer("Ping", options.pingMs)
        return yield* ping(state, situation)
      },
    },
    modes: {
      Leader: {
        on: {
          Appended: (state, message, situation) => appended(state, message, ...withinView(state, situation, rules)),
          Confirmed: (state, message, situation) => confirmed(state, message, ...withinView(state, situation, rules)),
          CatchUp: (state, message, situation) => answerCatchUp(state, message, situation, rules),
          *Resign(state, _, situation) {
            if (state.view.backups.length === 0) return state
            const waiting = yield* standBy(state, situation, rules)
            // Members that decide their views never leave a single copy.
            if (pings === "all members" && state.view.backups.length === 1) return yield* ping(waiting, situation)
            // A further ping would bring it back as a backup, just before it stops.
            yield* setTimer("Ping", options.pingMs * options.missedPings)
            return yield* ping(waiting, situation, { leaves: true })
          },
        },
        onTimer: { Heartbeat: (state, situation) => beat(state, ...withinView(state, situation, rules)) },
        *onDrained(state, situation) {
          const within = withinView(state, situation, rules)
          const filled = yield* fillSlots(state, ...within)
          return yield* serveReads(options.ackEarly ? yield* acknowledgeEarly(filled) : filled, ...within)
        },
      },
    },
  })
}
