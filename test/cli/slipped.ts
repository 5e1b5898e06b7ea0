/** A program with slips in Raft. Simulated days rarely show the first two. */
import { main } from "../../src/cli/mod.ts"
import { Raft } from "../../src/protocols/mod.ts"

const staleAnswers = Raft.variant({
  name: "stale-answers",
  on: {
    Appended: (state, message, _, { original }) =>
      original(state, { ...message, ballot: { ...message.ballot, round: Math.max(message.ballot.round, state.term) } }),
  },
})

const lazyVote: typeof Raft.raft = {
  ...Raft.raft,
  name: "lazy-vote",
  engineOf(options) {
    const engine = Raft.raft.engineOf(options)
    const durable = engine.role.durable.filter((field) => field !== "votedFor")
    return { ...engine, role: { ...engine.role, durable, lazy: [...engine.role.lazy, "votedFor"] } }
  },
}

const deaf = Raft.variant({
  name: "deaf",
  on: {
    Vote() {
      throw new Error("it takes no votes")
    },
  },
})

const looping = Raft.variant({
  name: "looping",
  on: {
    Vote() {
      for (;;);
    },
  },
})

if (import.meta.main) main({ protocols: [staleAnswers, lazyVote, deaf, looping] })
