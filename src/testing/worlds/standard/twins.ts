/**
 * A liar for any protocol: two correct replicas under one name and one key ("Twins: BFT Systems Made Robust", Bano and
 * others, 2021). Together they contradict themselves, vote twice, and forget what the other one knows.
 *
 * @module
 */
import { Schema } from "effect"
import * as Address from "../../../model/Address.ts"
import { send } from "../../../role/Command.ts"
import type * as Message from "../../../role/Message.ts"
import { nested } from "../../../role/nested.ts"
import type { Role } from "../../../role/Role.ts"
import type { Output, Situation } from "../../../role/Step.ts"

/** The messages of a twin to other members. Its events, its timers and its clients do not count. */
const lettersOf = (output: Output, { members, self }: Situation): ReadonlyArray<[Address.Address, Message.Any]> => {
  const peers = members.filter((node) => node !== self.node)
  if (output._tag === "Send") return peers.includes(output.to.node) ? [[output.to, output.message]] : []
  return output._tag === "Broadcast" ? peers.map((node) => [Address.make(node, output.role), output.message]) : []
}

/** The states of both replicas. */
export interface Twins {
  readonly one: object
  /** `null` once only one twin is left. */
  readonly other: object | null
  /** The members that hear only the second twin, while the rest hear only the first. `null`: all hear both. */
  readonly ofOther: ReadonlyArray<string> | null
}

/** Both replicas in one role. Each hears every message. */
export const twins = (one: Role, other: Role): Role<Twins> => {
  const fields = {
    one: one.state,
    other: Schema.NullOr(other.state),
    ofOther: Schema.NullOr(Schema.Array(Schema.String)),
  }
  return {
    ...one,
    fields,
    state: Schema.Struct(fields),
    durable: [],
    lazy: [],
    timers: [],
    initial: (start) => ({ one: one.initial(start), other: other.initial(start), ofOther: null }),
    *handle(state, stimulus, situation) {
      const { ofOther } = state
      const first = yield* nested(one, state.one, stimulus, situation)
      const second = state.other && (yield* nested(other, state.other, stimulus, situation))
      for (const twin of second === null ? [first] : [first, second]) {
        for (const [to, message] of twin.outputs.flatMap((output) => lettersOf(output, situation))) {
          if (ofOther === null || ofOther.includes(to.node) === (twin === second)) yield* send(to, message)
        }
      }
      return { one: first.state, other: second && second.state, ofOther }
    },
  }
}
