/**
 * A small world for an ordered log: the leader `a` and two followers.
 */
import { Schema } from "effect"
import { sequencer } from "../../../../examples/fixed-sequencer.ts"
import * as Address from "../../../../src/model/Address.ts"
import { majority } from "../../../../src/model/Quorum.ts"
import { Decided } from "../../../../src/protocols/log/events.ts"
import {
  agree,
  decidedIsHeld,
  type Decisions,
  logsMatch,
  record,
  valid,
} from "../../../../src/protocols/log/invariants.ts"
import { Propose } from "../../../../src/protocols/log/messages.ts"
import { Model } from "../../../../src/testing/explore/mod.ts"
import { always, sometimes } from "../../../../src/testing/explore/Property.ts"
import { small } from "../../../../src/testing/worlds/log.ts"

const isDecided = Schema.is(Decided.schema)

const role = sequencer.makeReplica({ ...small, quorums: { ...majority(3), phase1: 1 } })

const client = Address.make(Model.environment, "Client")
const asks = (command: string, request: number) =>
  Model.client(command, { node: "a", role, message: Propose({ client, request, command }) })

/** A world in which clients of the leader propose these commands, and the leader may crash so often. */
export const world = (name: string, commands: ReadonlyArray<string>, restarts: number): Model.Model<Decisions> =>
  Model.make<Decisions>({
    name,
    nodes: { a: [role], b: [role], c: [role] },
    network: "set",
    faults: { restarts: { times: restarts, nodes: ["a"] } },
    timers: { Election: 0, Heartbeat: 0, Lease: 0 },
    clients: commands.map(asks),
    history: {
      initial: [],
      record: (history, event) =>
        event._tag === "Handled" ? event.emitted.filter(isDecided).reduce(record, history) : history,
    },
    properties: [
      always("agreement", ({ history }) => agree(history)),
      always("validity", ({ history }) => valid(history, commands)),
      always("logs match", (view) => logsMatch(view.states(role))),
      always("what is decided is held by a quorum", (view) => decidedIsHeld(view.states(role), 2)),
      sometimes("all commands are decided", ({ history }) => history.flat(2).length === commands.length),
      sometimes(
        "a follower decides what its leader says is chosen",
        (view) => view.states(role).some(({ chosen, mode }) => mode._tag === "Follower" && chosen > 0),
      ),
    ],
  })
