/**
 * A variant that adds a message and a field: each replica counts how often the others have timed out. Every command takes
 * it, as in `deno run -A examples/counting-raft.ts simulate --protocol counting-raft`.
 *
 * @module
 */
import { Schema } from "effect"
import { main } from "@synod/synod/cli"
import { Raft } from "@synod/synod/protocols"
import { broadcastToPeers, Message, Role } from "@synod/synod/role"

const TimedOut = Message.make("TimedOut", {})

export const countingRaft = Raft.variant({
  name: "counting-raft",
  messages: [TimedOut],
  state: { fields: { timeouts: Schema.Natural }, initial: { timeouts: 0 }, durable: ["timeouts"] },
  on: { TimedOut: (state) => Role.ignore({ ...state, timeouts: state.timeouts + 1 }) },
  onTimer: {
    *Election(state, { self }, { original }) {
      yield* broadcastToPeers(self.role, TimedOut({}))
      return yield* original(state)
    },
  },
})

if (import.meta.main) main({ protocols: [countingRaft] })
