/** Multi-Paxos with a single mistake in how a replica recovers from a lost disk. The explorer must find each. */
import { Ballot } from "../../../src/model/mod.ts"
import { Rejoined } from "../../../src/protocols/multipaxos/messages.ts"
import { takeover } from "../../../src/testing/builtin/worlds/multiPaxos.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { meddle } from "./mutants.ts"
import { acceptorWiped as world, foundingWiped } from "./worlds.ts"

/** Starts as if its disk were complete. */
const forgetful = meddle((handle, state, stimulus, context) =>
  handle(stimulus._tag === "Start" ? { ...state, whole: true } : state, stimulus, context)
)

/** Takes one answer for the answers of all. */
const content = meddle((handle, state, stimulus, context) => {
  if (stimulus._tag !== "Message" || stimulus.message._tag !== "Rejoined") return handle(state, stimulus, context)
  return handle(state, stimulus, { ...context, members: [context.self.node, context.from.node] })
})

/** Replaces a part of each answer. */
const deafTo = (part: Partial<Rejoined>) =>
  meddle((handle, state, stimulus, context) => {
    if (stimulus._tag !== "Message" || stimulus.message._tag !== "Rejoined") return handle(state, stimulus, context)
    const message = Rejoined({ ...stimulus.message, ...part })
    return handle(state, { _tag: "Message", message }, context)
  })

/** Founds a cluster with the first replica that answers. */
const rash = meddle((handle, state, stimulus, context) => {
  if (stimulus._tag !== "Message" || stimulus.message._tag !== "Blank") return handle(state, stimulus, context)
  return handle(state, stimulus, { ...context, members: [context.self.node, context.from.node] })
})

const mutant = exploring(takeover, /^a decided command is held/)

export const rejoinMutants: ReadonlyArray<Bug> = [
  mutant("a replica that has lost its disk votes at once", {
    source: "cockroachdb/cockroach#756",
    states: 1_000,
    world,
    wrong: { replica: forgetful },
  }),
  mutant("a replica that has lost its disk settles for one answer", {
    source: "VR Revisited, 4.3",
    states: 20_000,
    world,
    wrong: { replica: content },
  }),
  mutant("a replica that rejoins does not recover what it had accepted", {
    source: "VR Revisited, 4.3",
    states: 100_000,
    world,
    wrong: { replica: deafTo({ entries: [] }) },
  }),
  mutant("a replica that rejoins does not recover what it had promised", {
    source: "VR Revisited, 4.3",
    states: 1_000_000,
    world,
    wrong: { replica: deafTo({ promised: Ballot.zero }) },
  }),
  mutant("a majority of empty disks founds a cluster", {
    source: "hashicorp/raft#122",
    states: 1_000_000,
    world: foundingWiped,
    wrong: { replica: rash },
  }),
]
