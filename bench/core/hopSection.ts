/**
 * The cost of a message from a role on one node to a role on another.
 *
 * @module
 */
import { Effect } from "effect"
import { NodeId } from "../../src/model/NodeId.ts"
import { Network, type NodeIdTaken } from "../../src/network/Network.ts"
import * as Node from "../../src/runtime/Node.ts"
import { Storage } from "../../src/storage/Storage.ts"
import type { Section } from "../../src/testing/compare/report/Report.ts"
import { measureEffect } from "../harness/measure.ts"
import { progress } from "../harness/Progress.ts"
import { costTable } from "./costs.ts"
import { Player, Serve } from "./rally.ts"

const server = NodeId.make("a")
const returner = NodeId.make("b")
const members = [server, returner]

/** The number of round trips in a rally. Each consists of two crossings. */
const roundTrips = 100

const roundTrip = Effect.fnUntraced(
  function* (edge: "checked" | "unchecked") {
    const make = (id: NodeId) => Node.make({ id, members, roles: [Player], edge })
    const nodes = [yield* make(server), yield* make(returner)] as const
    let ended = () => {}
    for (const { onEvent } of nodes) yield* onEvent(Player.name, () => ended())
    const [first] = nodes
    const client = yield* first.endpoint({ name: "Umpire", receives: [], onMessage: () => {} })
    const rally = Effect.callback<void>((resume) => {
      ended = () => resume(Effect.void)
      client.send(Player.name, "", Serve({ crossings: 2 * roundTrips }))
    })
    return yield* measureEffect(rally, { operationsPerCall: roundTrips })
  },
  Effect.provide([Network.layerMemory(), Storage.layerMemory()]),
  Effect.scoped,
)

/** Measures a round trip between two nodes, with the Schema edge and without. */
export const hopSection: Effect.Effect<Section, Node.InvalidNode | NodeIdTaken> = Effect.gen(function* () {
  yield* progress("messages between nodes")
  return {
    title: "A message between two nodes, and its answer",
    measured:
      "Real time of a round trip between the roles of two nodes, on a perfect network in memory. The table shows medians " +
      `over rounds of ${roundTrips} round trips. Each message takes a step of a role, its Schema, the network and a mailbox, ` +
      "and wakes the fiber of the other role.",
    table: costTable("one round trip", [
      ["messages pass their Schema", yield* roundTrip("checked")],
      ['messages are passed by reference (`edge: "unchecked"`)', yield* roundTrip("unchecked")],
    ]),
  }
})
