/**
 * The smallest replicated log: one fixed sequencer, or coordinator, gives each command a slot and writes it to a majority.
 * Reads, snapshots and catching up come from the common parts of logs. It survives the loss of a follower and any restart.
 * But nobody replaces the sequencer, so it claims no fail-over. Check it with `deno run -A examples/fixed-sequencer.ts explore`.
 *
 * @module
 */
import { main } from "@synod/synod/cli"
import { OrderedLog } from "@synod/synod/protocols"
import { Role, type StepContext } from "@synod/synod/role"

type State = OrderedLog.State

/** This is the whole election: the first member leads. Its round tells current answers from those before a restart. */
const stand = (state: State, context: StepContext, rules: OrderedLog.Rules<State>) =>
  context.self.node === context.members[0]
    ? OrderedLog.lead({ ...state, round: state.round + 1 }, context, rules)
    : Role.ignore(state)

/** The protocol as a value. `sequencer.layer` runs a node of it under any service. */
export const sequencer = OrderedLog.make({
  name: "sequencer",
  failOver: false,
  // The sequencer needs no votes. In return it syncs each entry before it sends it, so its log is always the longest.
  rules: ({ quorums }) => ({ quorums: { ...quorums, phase1: 1 }, wouldVote: () => false }),
  stand,
  onStart: stand,
})

if (import.meta.main) main({ protocols: [sequencer] })
