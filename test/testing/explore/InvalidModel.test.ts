import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as Explore from "../../../src/testing/explore/Explore.ts"
import * as Model from "../../../src/testing/explore/Model.ts"
import * as Property from "../../../src/testing/explore/Property.ts"
import * as Role from "../../../src/role/Role.ts"
import { Collector, Keeper, makeTicker, Number, Ping, Pong } from "./roles.ts"

const sound: Model.Model = {
  name: "m",
  nodes: { a: [Collector], b: [Collector], t: [makeTicker(1)] },
  network: "set",
  properties: [],
}

const ask = (node: string, name = "asks") => Model.client(name, { node, role: Collector, message: Ping({ n: 1 }) })

const never = Property.always("p", () => true)

const faults: ReadonlyArray<readonly [name: string, flaw: Partial<Model.Model>, problem: RegExp]> = [
  ["no node", { nodes: {} }, /it has no nodes; add at least one/],
  ["a bad name", { nodes: { "a b": [Collector] } }, /"a b" is not a valid node name; use 1 to 64 letters/],
  ["the environment as a node", { nodes: { environment: [Collector] } }, /"environment" is reserved for clients/],
  ["a node without roles", { nodes: { a: [] } }, /node a has no roles; add one/],
  ["a duplicate role", { nodes: { a: [Collector, Keeper] } }, /node a has two roles named Receiver; rename one/],
  ["an unknown member", { members: ["a", "z"] }, /members names z; the model's nodes are a, b, t/],
  ["a member twice", { members: ["a", "a"] }, /members names a twice/],
  [
    "a negative budget",
    { network: "multiset", faults: { loss: -1 } },
    /faults.loss is -1; use a whole number from 0/,
  ],
  ["a batch of 0", { batch: 0 }, /batch is 0; use a whole number from 1/],
  ["an infinite batch", { batch: Infinity }, /batch is Infinity; use a whole number from 1/],
  ["half a crash", { faults: { restarts: 0.5 } }, /faults.restarts is 0.5/],
  ["loss in a set", { faults: { loss: 1 } }, /a "set" network already loses and duplicates messages/],
  ["a crash of an unknown node", { faults: { stops: { times: 1, nodes: ["z"] } } }, /faults.stops.nodes names z/],
  [
    "a restart of an unknown node",
    { faults: { restarts: { times: 1, nodes: ["z"] } } },
    /faults.restarts.nodes names z/,
  ],
  [
    "an unknown timer",
    { timers: { Tock: 1 } },
    /timers names Tock, which no role has; the roles' timers are Tick, Other/,
  ],
  ["a bad timer budget", { timers: { Tick: -1 } }, /Tick is -1/],
  ["a client of an unknown node", { clients: [ask("z")] }, /client asks asks node z; the nodes are a, b, t/],
  ["a client of an unknown role", { clients: [ask("t")] }, /asks Receiver at t, whose roles are Ticker/],
  [
    "a message that is not received",
    { clients: [{ name: "asks", node: "a", role: Collector, message: Pong({}) }] },
    /sends a Pong, which Receiver does not receive/,
  ],
  ["a client that never asks", { clients: [{ ...ask("a"), times: 0 }] }, /client asks asks 0 times/],
  ["two clients with the same name", { clients: [ask("a"), ask("a")] }, /two clients are named asks at a/],
  [
    "an action for an unknown role",
    { actions: [Model.action("up", Number, Role.ignore)] },
    /action up is for Number, which no node has/,
  ],
  ["two properties with the same name", { properties: [never, never] }, /two properties are named p; rename one/],
  [
    "a history that is not plain data",
    { history: { initial: () => 1, record: (history) => history } },
    /its history is not plain data/,
  ],
  ["symmetry of an unknown node", { symmetry: [["a", "z"]] }, /symmetry names z/],
  ["a node in two symmetry sets", { symmetry: [["a", "b"], ["b", "t"]] }, /symmetry names b twice/],
  ["symmetry of different roles", { symmetry: [["a", "t"]] }, /exchanges a and t, but their roles differ/],
  [
    "symmetry if only one node may crash",
    { symmetry: [["a", "b"]], faults: { stops: { times: 1, nodes: ["a"] } } },
    /only one is a member or may crash/,
  ],
  [
    "symmetry if only one node is a member",
    { symmetry: [["a", "b"]], members: ["a"] },
    /only one is a member or may crash/,
  ],
  [
    "symmetry if clients ask only one node",
    { symmetry: [["a", "b"]], clients: [ask("a")] },
    /clients ask them different things/,
  ],
]

for (const [name, flaw, problem] of faults) {
  it.effect(`Explore.check refuses ${name}, and says how to fix it`, () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(Explore.check({ ...sound, ...flaw }))
      expect(error).toMatchObject({ _tag: "InvalidModel", model: "m" })
      expect(error.problem).toMatch(problem)
    }))
}

it.effect("Explore.check accepts the model without these mistakes", () =>
  Effect.gen(function* () {
    const report = yield* Explore.check({
      ...sound,
      clients: [ask("a"), ask("b")],
      symmetry: [["a", "b"]],
      members: ["a", "b"],
    })
    expect(report.verdict).toBe("holds")
  }))
