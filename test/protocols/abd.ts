/** A register with reads and writes only, after Attiya, Bar-Noy and Dolev (1995). It gives up every swap. */
import { Schema } from "effect"
import { RegisterProtocol } from "../../src/protocols/mod.ts"
import { Address, broadcast, Message, reply, Role, send, setTimer } from "../../src/role/mod.ts"

const { Abandoned, Change, Changed } = RegisterProtocol

const Copy = Schema.Struct({ round: Schema.Natural, writer: Schema.String, value: Schema.Json })
type Copy = typeof Copy.Type
const empty: Copy = { round: 0, writer: "", value: null }
const later = (a: Copy, b: Copy) => b.round > a.round || (b.round === a.round && b.writer > a.writer) ? b : a

/** The first phase of an operation offers the empty copy, and so only reads. */
const Offer = Message.make("Offer", { phase: Schema.Natural, copy: Copy })
const Held = Message.make("Held", { phase: Schema.Natural, copy: Copy })

/** An operation has an even phase, and then the odd one after it. */
const Open = Schema.Struct({
  client: Address.Address,
  change: Change.schema,
  phase: Schema.Natural,
  heard: Schema.Array(Schema.String),
  copy: Copy,
})

const offer = ({ copy, phase }: typeof Open.Type) =>
  broadcast("Store", Offer({ phase, copy: phase % 2 === 0 ? empty : copy }))

const Store = Role.make("Store", {
  receives: [Offer],
  sends: [Held],
  state: { copy: Copy },
  durable: ["copy"],
  initial: () => ({ copy: empty }),
  on: {
    *Offer(state, { copy, phase }) {
      yield* reply(Held({ phase, copy: phase % 2 === 0 ? state.copy : empty }))
      return { copy: later(state.copy, copy) }
    },
  },
})

const Front = Role.make("Front", {
  receives: [Change, Held],
  sends: [Offer, Changed, Abandoned],
  timers: ["Retry"],
  state: { next: Schema.Natural, open: Schema.Array(Open) },
  durable: ["next"],
  initial: () => ({ next: 0, open: [] }),
  on: {
    *Change(state, change, { from }) {
      if (change.operation._tag === "CompareAndSwap") {
        yield* reply(Abandoned({ request: change.request }))
        return state
      }
      const one = { client: from, change, phase: state.next, heard: [], copy: empty }
      yield* offer(one)
      if (state.open.length === 0) yield* setTimer("Retry", 100)
      return { next: state.next + 2, open: [...state.open, one] }
    },
    *Held(state, { copy, phase }, { from, members, self }) {
      const one = state.open.find((one) => one.phase === phase)
      if (one === undefined || one.heard.includes(from.node)) return state
      const others = state.open.filter((other) => other !== one)
      const heard = { ...one, heard: [...one.heard, from.node].sort(), copy: later(one.copy, copy) }
      if (2 * heard.heard.length <= members.length) return { ...state, open: [...others, heard] }
      const { operation, request } = one.change
      if (phase % 2 === 1) {
        yield* send(one.client, Changed({ request, before: operation._tag === "Read" ? one.copy.value : null }))
        return { ...state, open: others }
      }
      const kept = operation._tag === "Read"
        ? heard.copy
        : { round: heard.copy.round + 1, writer: `${self.node}${phase}`, value: operation.value }
      const second = { ...one, phase: phase + 1, heard: [], copy: kept }
      yield* offer(second)
      return { ...state, open: [...others, second] }
    },
  },
  onTimer: {
    *Retry(state) {
      for (const one of state.open) yield* offer(one)
      if (state.open.length > 0) yield* setTimer("Retry", 100)
      return state
    },
  },
})

/** The protocol, with its true claim. */
export const abd = RegisterProtocol.make({ name: "abd", swaps: false, makeRoles: () => [Store, Front] })

/** ABD with nothing on the stores' disks. */
export const volatile = RegisterProtocol.make({ ...abd, makeRoles: () => [{ ...Store, durable: [] }, Front] })
