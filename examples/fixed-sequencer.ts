/**
 * The smallest replicated log: one fixed sequencer, or coordinator, gives each command a slot and writes it to a majority.
 * Reads, snapshots and catching up come from the common parts of logs. It survives the loss of a follower and any restart.
 * But nobody replaces the sequencer, and the explorer shows it. Run it with `deno run examples/fixed-sequencer.ts`.
 *
 * @module
 */
import process from "node:process"
import { Effect } from "effect"
import { LogParts, OrderedLog } from "@synod/synod/protocols"
import { Address, Quorum, Role, type Situation } from "@synod/synod/role"
import { Explore, Model, printReport, Property } from "@synod/synod/testing"

type State = OrderedLog.State

/** This is the whole election: the first member leads. Its round tells current answers from those before a restart. */
const stand = (state: State, situation: Situation, rules: OrderedLog.Rules<State>) =>
  situation.self.node === situation.members[0]
    ? OrderedLog.lead({ ...state, round: state.round + 1 }, situation, rules)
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

/** The sequencer is `a`. Followers may time out as often as they like, and one node may stop for good. */
const explore = Effect.fnUntraced(function* (name: string, stops: string) {
  const role = sequencer.makeReplica({ ...yield* LogParts.settle(Quorum.majority(3)), nonces: 1 })
  const message = LogParts.Propose({ client: Address.make(Model.environment, "Client"), request: 0, command: "x" })
  const report = yield* Explore.check(Model.make({
    name,
    nodes: Model.everywhere(["a", "b", "c"], role),
    network: "set",
    faults: { stops: { times: 1, nodes: [stops] } },
    timers: { Heartbeat: 0 },
    clients: [Model.client("x", { node: "a", role, message })],
    properties: [
      Property.always("logs match", ({ states }) => LogParts.logsMatch(states(role))),
      Property.sometimes(
        `a node leads without ${stops}`,
        ({ down, states }) => down(stops) && states(role).some(({ mode }) => mode._tag === "Leader"),
      ),
    ],
  }))
  yield* printReport(report, process.argv.slice(2))
})

if (import.meta.main) {
  await Effect.runPromise(Effect.all([explore("A follower may stop", "c"), explore("The sequencer may stop", "a")]))
}
