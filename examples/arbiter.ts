/**
 * Consensus by one node: the first member takes the first value that it hears. That is safe, but nobody can replace
 * it. The protocol says so in its claims, and the tools hold it to no more than that.
 *
 * @module
 */
import { ConsensusProtocol } from "@synod/synod/protocols"
import { Address, broadcast, Message, Role, send } from "@synod/synod/role"
import { Day, Explore, ofProtocol, Plan, standardWorlds } from "@synod/synod/testing"
import { Console, Effect, Schema } from "effect"

const { Decided, Learn, Propose } = ConsensusProtocol

const Plead = Message.make("Plead", { value: Schema.Json })
const Ask = Message.make("Ask", {})

/** Only the first member's arbiter rules. It tells every clerk its ruling, as often as one asks. */
const Arbiter = Role.make("Arbiter", {
  receives: [Plead, Ask],
  sends: [Decided],
  state: { ruling: Schema.NullOr(Decided.schema) },
  durable: ["ruling"],
  initial: () => ({ ruling: null }),
  on: {
    *Plead(state, { value }, { members, self }) {
      if (self.node !== members[0]) return state
      const ruling = state.ruling ?? Decided({ value })
      yield* broadcast("Clerk", ruling)
      return { ruling }
    },
    *Ask(state) {
      if (state.ruling !== null) yield* broadcast("Clerk", state.ruling)
      return state
    },
  },
})

/** Passes its node's requests on, and the ruling back. It needs no timer, because a client repeats its requests. */
const Clerk = Role.make("Clerk", {
  receives: [Propose, Learn, Decided],
  sends: [Plead, Ask, Decided],
  state: { client: Schema.NullOr(Address.Address) },
  initial: () => ({ client: null }),
  on: {
    *Propose(state, { value }) {
      yield* broadcast("Arbiter", Plead({ value }))
      return state
    },
    *Learn(_state, _learn, { from }) {
      yield* broadcast("Arbiter", Ask({}))
      return { client: from }
    },
    *Decided(state, ruling) {
      if (state.client !== null) yield* send(state.client, ruling)
      return { client: null }
    },
  },
})

export const arbiter = ConsensusProtocol.make({
  name: "arbiter",
  makeRoles: () => [Arbiter, Clerk],
  flexibleQuorums: false,
  firstLeader: 0,
  failOver: false,
  nodesThatMayFail: (members) => members - 1,
})

const program = Effect.gen(function* () {
  for (const world of yield* standardWorlds(arbiter)) {
    yield* Console.log(`${world.name}: ${(yield* Explore.check(world)).verdict}`)
  }
  const { verdict } = yield* Day.live(yield* Plan.plan(ofProtocol(arbiter), 1, { durationMs: 3000 }))
  yield* Console.log(`a simulated day: ${verdict.violations.length} violations`)
})

if (import.meta.main) await Effect.runPromise(program)
