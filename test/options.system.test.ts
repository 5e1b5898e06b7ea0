/** Every public function that takes options names one that it does not know. */
import { Cause, Effect, Layer, Schema, Stream } from "effect"
import { afterEach, expect, it, vi } from "vitest"
import { Atoms } from "../src/atom/mod.ts"
import { ownTable, share } from "../src/actors/tables.ts"
import { createClient } from "../src/client/mod.ts"
import { open } from "../src/model/table/opening.ts"
import { ActorKeys } from "../src/model/ActorKey.ts"
import { Actor, Job, KeyValue, ProcessGroup, Table, Transaction } from "../src/mod.ts"
import { NodeId } from "../src/model/NodeId.ts"
import {
  ConsensusProtocol,
  GenericProtocol,
  LogProtocol,
  Paxos,
  Pbft,
  Raft,
  RegisterProtocol,
} from "../src/protocols/mod.ts"
import { useCall } from "../src/react/mod.ts"
import { Network, Node, Storage } from "../src/serve/mod.ts"
import { TestCluster } from "../src/testing/mod.ts"
import { Lines, Room } from "./actors/fixture.ts"
import { type Parameter, publicOptions } from "./support/publicOptions.ts"

const id = NodeId.make("a")
const member = { id, members: [id] }
const table = Table.empty(Table.schema(Schema.String, { key: (row) => row }))
const group = ProcessGroup.make("group", {})
const register = RegisterProtocol.make({ name: "register", makeRoles: () => [] })
const paxos = Paxos.variant({ name: "mine" })
const generic = GenericProtocol.make({ name: "generic", makeRoles: () => [] })
const shared = share(new ActorKeys("Room"), Lines, "lines")
const own = ownTable(shared, {
  actor: null,
  parts: [""],
  read: () => open(Table.empty(shared.table)),
  lend: shared.unwrap,
  check: () => {},
  write: () => {},
})
const atoms = Atoms.make(TestCluster.layer())
const inCluster = Effect.provide(Layer.provideMerge(ProcessGroup.layer(), TestCluster.layer()))

/** How to call the methods, and the functions that need their other arguments. */
const calls: Record<string, (options: never) => unknown> = {
  "Transaction.run": (options) => Transaction.run(Effect.void, options),
  "Read": (options) => inCluster(Effect.flatMap(KeyValue.client, ({ Get }) => Get({ key: "a" }, options))),
  "Actor.implement().watch": KeyValue.watch,
  "Actor.make().list": Room.list,
  "Actor.implement": (options) => Actor.implement(Room, options),
  "Actor.OwnTable.first": (options) => own.first(options),
  "Actor.OwnTable.count": (options) => own.count(options),
  "Actor.OwnTable.page": (options) => own.page(options),
  "Job.Job.enqueue": (options) => Job.make("Job", { payload: Schema.Int, run: () => Effect.void }).enqueue(1, options),
  "Atoms.Atoms.pages": (options) => atoms.pages(() => Stream.never, options),
  "Atoms.Atoms.call": (options) => atoms.call(() => Effect.void, options),
  "useCall": (options) =>
    useCall(createClient<{ KeyValue: typeof KeyValue }>({ url: "http://localhost" }).KeyValue.Put, options),
  "ProcessGroup.Group.join": (options) => inCluster(Effect.scoped(group.join(options))),
  "ProcessGroup.Group.enlist": (options) => inCluster(Effect.scoped(group.enlist(options))),
  "ProcessGroup.Group.coordinate": (options) => inCluster(group.coordinate(() => Effect.void, options)),
  "Table.range": (options) => Table.range(table, options),
  "Table.keys": (options) => Table.keys(table, options),
  "Table.count": (options) => Table.count(table, options),
  "Table.first": (options) => Table.first(table, options),
  "Table.page": (options) => Table.page(table, options),
  "Node.Node.endpoint": (options) =>
    Effect.flatMap(Node.make({ ...member, roles: [] }), (node) => node.endpoint(options)),
  "LogProtocol.make": (options) => LogProtocol.make(options).make(member),
  "ConsensusProtocol.make": (options) => ConsensusProtocol.make(options).make(member),
  "RegisterProtocol.make": (options) => RegisterProtocol.make(options).make(member),
  "GenericProtocol.make": (options) => GenericProtocol.make(options).make(member),
  "MultiPaxos.LogProtocol.check": Raft.raft.check,
  "MultiPaxos.LogProtocol.make": Raft.raft.make,
  "MultiPaxos.LogProtocol.layer": Pbft.pbft.layer,
  "Paxos.paxos.make": paxos.make,
  "Paxos.paxos.layer": paxos.layer,
  "GenericProtocol.GenericProtocol.make": generic.make,
  "GenericProtocol.GenericProtocol.layer": generic.layer,
  "RegisterProtocol.RegisterProtocol.make": register.make,
  "RegisterProtocol.RegisterProtocol.layer": register.layer,
  "ReplicatedLog.Service.compact": (options) =>
    Effect.flatMap(Raft.raft.make(member), (log) => log.compact({} as never, options)),
}

/** The functions that this test does not call, each with the reason. */
const exempt: Record<string, string> = {
  "main": "it takes over the process, so test/cli/importing.system.test.ts calls it",
  "Role.make": "its mistakes are named when the role is used, as test/cli/authorMistakes.test.ts shows",
  "ReplicatedClient.Service.watch": "the typed client calls it, with options that it has checked",
  "CommitParts.check": "it gets all options of its author's protocol, and cannot know them",
  "CommitParts.coordinatorsOf": "the same",
  "CommitParts.start": "the same",
  "CommitProtocols.CommitProtocol.layer": "its author writes it, and the simulator calls it",
}

const callOf = async ({ entry, index, name }: Parameter): Promise<(options: never) => unknown> => {
  const found = name.split(".").reduce((parent, key) => parent?.[key], await import(entry))
  return calls[name] ?? ((options) => found(...Array.from({ length: index }, () => ({})), options))
}

const run = (result: unknown): Effect.Effect<unknown, unknown, unknown> => {
  if (Layer.isLayer(result)) return Layer.build(result)
  if (Stream.isStream(result)) return Stream.runDrain(result)
  if (Effect.isEffect(result)) return result
  return typeof result === "function" ? run(result(Effect.void)) : Effect.void
}

const parameters = publicOptions()

afterEach(() => void vi.restoreAllMocks())

it("the lists of this file name only functions that take options", () => {
  const names = parameters.map(({ name }) => name)
  expect(names.length).toBeGreaterThan(100)
  expect(Object.keys({ ...calls, ...exempt }).filter((name) => !names.includes(name))).toEqual([])
})

it.each(parameters.filter(({ name }) => !(name in exempt)))("$name checks its options", async (parameter) => {
  const call = await callOf(parameter)
  // A warning ends the call, so that it starts nothing.
  vi.spyOn(console, "warn").mockImplementation((warning) => {
    throw new Error(warning)
  })
  const unknown = `unknown${parameters.indexOf(parameter)}`
  const called = Effect.suspend(() => run(call({ [unknown]: 1 } as never))) as Effect.Effect<unknown, unknown>
  const said = Effect.scoped(called).pipe(
    Effect.provide([Network.layerMemory(), Storage.layerMemory()]),
    Effect.matchCause({ onFailure: Cause.pretty, onSuccess: () => "nothing" }),
  )
  expect(await Effect.runPromise(said)).toContain(`no option "${unknown}"`)
})
