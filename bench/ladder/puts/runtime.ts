/**
 * The rung of the runtime: the same replication as in `callbacks.ts`, written as a role.
 *
 * @module
 */
import { Effect, Schema } from "effect"
import { broadcastToPeers, emit, Log, Message, reply, Role, violated } from "../../../src/role/mod.ts"
import { Node } from "../../../src/runtime/mod.ts"
import { partsOf, untilConnected } from "./parts.ts"
import type { Stack } from "./Stack.ts"

const Propose = Message.make("Propose", { text: Schema.String })
const Accept = Message.make("Accept", { text: Schema.String })
const Accepted = Message.make("Accepted", { slot: Schema.Natural })
const Apply = Message.make("Apply", { text: Schema.String })

const Copy = Role.make("Copy", {
  receives: [Propose, Accept, Accepted],
  sends: [Accept, Accepted],
  emits: [Apply],
  state: { log: Log.schema(Schema.String), decided: Schema.Natural },
  durable: ["log"],
  unchecked: true,
  initial: () => ({ log: Log.empty<string>(), decided: 0 }),
  on: {
    *Propose(state, { text }) {
      yield* broadcastToPeers("Copy", Accept({ text }), { beforeSync: true })
      return { ...state, log: Log.append(state.log, text) }
    },
    *Accept(state, { text }) {
      yield* reply(Accepted({ slot: Log.endIndex(state.log) }))
      yield* emit(Apply({ text }))
      return { ...state, log: Log.append(state.log, text) }
    },
    *Accepted(state, { slot }) {
      if (slot < state.decided) return state
      yield* emit(Apply({ text: Log.get(state.log, slot) ?? violated(`slot ${slot} was never proposed`) }))
      return { ...state, decided: slot + 1 }
    },
  },
})

export const runtime: Stack = Effect.fnUntraced(function* (settings, apply) {
  const node = yield* Node.make({
    id: settings.self,
    members: settings.members.map(({ node }) => node),
    roles: [Copy],
    onEvent: { Copy: (event) => Message.is(Apply, event) && apply(event.text) },
  }).pipe(Effect.provideContext(yield* partsOf(settings)))
  const client = yield* node.endpoint({ name: "Client", receives: [Apply], onMessage: () => {} })
  yield* untilConnected(settings)
  return (text: string) => void client.send("Copy", "", Propose({ text }))
})
