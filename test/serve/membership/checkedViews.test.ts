/** `synod members` in a cluster that is half upgraded. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, Stream } from "effect"
import { summaryOf } from "../../../src/cli/members.ts"
import { AddressBook } from "../../../src/serve/membership/AddressBook.ts"
import * as CheckedViews from "../../../src/serve/membership/checkedViews.ts"
import { Members } from "../../../src/serve/membership/Members.ts"
import { NodeId, View } from "../../../src/model/mod.ts"
import { Views } from "../../../src/protocols/mod.ts"
import * as Client from "../../../src/replicated/mod.ts"
import { run } from "../../services/LocalReplica.ts"

const [a, b] = [NodeId.NodeId.make("a"), NodeId.NodeId.make("b")]
const view = View.first([{ node: a, address: "h:1:2" }, { node: b, address: "h:3:4" }], "multi-paxos")
const nodes = view.members.map((one) => ({
  ...one,
  state: one.node === a ? "in sync" as const : "away" as const,
  votes: one.node === a,
  lag: 0,
}))

const halfUpgraded = Layer.provide(CheckedViews.layer, [
  Layer.mock(Views, { changes: Stream.empty, roster: Effect.succeed({ view, leader: b, nodes }) }),
  Layer.mock(Members, {
    first: view,
    self: { id: a, host: "h", peerPort: 1, clientPort: 2 },
    book: new AddressBook(view, []),
    admission: { introduce: () => Effect.never, meet: () => Effect.never },
    outdated: Effect.succeed([b]),
  }),
])

it.effect("a node of an older version is not reported as away, and changes wait for its upgrade", () =>
  Effect.gen(function* () {
    const views = yield* Views
    const roster = yield* views.roster
    expect(roster.nodes.map(({ state }) => state)).toEqual(["in sync", "not upgraded"])
    expect(summaryOf(roster)).not.toContain("recover")
    const { message } = yield* Effect.flip(views.advance({ _tag: "Protocol", protocol: "raft" }))
    expect(message).toContain("Upgrade or remove b first")
  }).pipe(Effect.provide(halfUpgraded)))

it.effect.each(["h:1", "h:1:1", "h:0:2", "h:1:70000", "h/x:1:2"])(
  "%s is refused as an address",
  (address) =>
    Effect.gen(function* () {
      const { message } = yield* Effect.flip((yield* Views).advance({ _tag: "Move", node: a, address }))
      expect(message).toContain("Write HOST:PEER-PORT:CLIENT-PORT")
    }).pipe(Effect.provide(halfUpgraded)),
)

it.effect("a client that asks a node without views for the members is told to upgrade", () =>
  Effect.gen(function* () {
    const { message } = yield* run([], () => Effect.flip(Client.Members.list))
    expect(message).toContain("upgrade all nodes")
  }))
