/**
 * A protocol of your own, from its roles to running nodes. Nodes draw numbers, and no number is drawn twice, although
 * messages are lost and nodes crash. `docs/first-protocol.md` explains it step by step.
 * Run it with `deno run examples/first-protocol.ts`.
 *
 * @module
 */
import process from "node:process"
import { Clock, Console, Context, Effect, Layer, Option, Queue, Schema, Semaphore } from "effect"
import { between, broadcast, emit, Message, NodeId, reply, Role, setTimer } from "@synod/synod/role"
import { Link, Network, Node, Storage } from "@synod/synod/serve"
import { Cluster, Explore, Model, printReport, Property, Simulation } from "@synod/synod/testing"

const Claim = Message.make("Claim", { number: Schema.Natural })
const Granted = Message.make("Granted", { number: Schema.Natural })
const Refused = Message.make("Refused", { number: Schema.Natural })

/** Grants a number only if it is higher than every number that it granted before. */
const Voter = Role.make("Voter", {
  receives: [Claim],
  sends: [Granted, Refused],
  state: { highest: Schema.Natural },
  durable: ["highest"],
  initial: () => ({ highest: 0 }),
  on: {
    *Claim({ highest }, { number }) {
      if (number <= highest) {
        yield* reply(Refused({ number: highest }))
        return { highest }
      }
      yield* reply(Granted({ number }))
      return { highest: number }
    },
  },
})

const Draw = Message.make("Draw", {})
const Drawn = Message.make("Drawn", { number: Schema.Natural })

/** Asks every voter for the next number. */
function* claim(number: number) {
  yield* broadcast("Voter", Claim({ number }))
  yield* setTimer("Retry", between("100 millis", "300 millis"))
  return { number, voters: new Set<string>() }
}

/** Draws a number for its client: the first that a majority grants. */
const Clerk = Role.make("Clerk", {
  receives: [Draw, Granted, Refused],
  sends: [Claim],
  emits: [Drawn],
  timers: ["Retry"],
  state: { number: Schema.Natural, voters: Schema.NullOr(Schema.ReadonlySet(Schema.String)) },
  durable: ["number"],
  initial: () => ({ number: 0, voters: null }),
  on: {
    *Draw({ number }) {
      return yield* claim(number + 1)
    },
    *Granted(state, { number }, { from, members }) {
      if (state.voters === null || number !== state.number) return state
      const voters = new Set([...state.voters, from.node])
      if (2 * voters.size <= members.length) return { number, voters }
      yield* emit(Drawn({ number }))
      return { number, voters: null }
    },
    *Refused(state, { number }) {
      return { ...state, number: Math.max(number, state.number) }
    },
  },
  onTimer: {
    *Retry(state) {
      return state.voters === null ? state : yield* claim(state.number + 1)
    },
  },
})

const isDrawn = Schema.is(Drawn.schema)

/** Each clerk draws some numbers and may crash once, on a network that loses, repeats and reorders messages. */
const world = (name: string, clerks: ReadonlyArray<string>, draws: number, clerk = Clerk) =>
  Model.make<ReadonlyArray<number>>({
    name,
    nodes: { ...Model.everywhere(clerks, clerk), ...Model.everywhere(["v1", "v2", "v3"], Voter) },
    members: ["v1", "v2", "v3"],
    network: "set",
    faults: { restarts: { times: 1, nodes: clerks } },
    timers: { Retry: 0 },
    clients: clerks.map((node) => Model.client("client", { node, role: clerk, message: Draw({}), times: draws })),
    history: {
      initial: [],
      record: (drawn, event) =>
        event._tag === "Handled" ? [...drawn, ...event.emitted.filter(isDrawn).map(({ number }) => number)] : drawn,
    },
    properties: [
      Property.always("no number is drawn twice", ({ history }) => new Set(history).size === history.length),
      Property.sometimes("a number is drawn", ({ history }) => history.length > 0),
    ],
    symmetry: [clerks, ["v1", "v2", "v3"]],
  })

export const worlds = [
  world("Two clerks at once", ["c1", "c2"], 1),
  world("A clerk that draws twice", ["c1"], 2),
  world("A clerk that draws twice, and forgets its number in a crash", ["c1"], 2, { ...Clerk, durable: [] }),
]

const [ada, barbara, grace] = [NodeId.NodeId.make("ada"), NodeId.NodeId.make("barbara"), NodeId.NodeId.make("grace")]
const members = [ada, barbara, grace]

/** The protocol, as an application sees it. */
class Numbers extends Context.Service<Numbers, { readonly draw: Effect.Effect<number> }>()("Numbers") {}

/** A node with both roles, on the network and the disk that it is given. */
const layer = (id: NodeId.NodeId) =>
  Layer.effect(
    Numbers,
    Effect.gen(function* () {
      const node = yield* Node.make({ id, members, roles: [Voter, Clerk] })
      const client = yield* node.endpoint({ name: "Client", receives: [], onMessage: () => {} })
      const drawn = yield* Queue.unbounded<number>()
      yield* node.onEvent("Clerk", (event) => isDrawn(event) && Queue.offerUnsafe(drawn, event.number))
      const draw = Effect.suspend(() => {
        client.send("Clerk", "", Draw({}))
        return Queue.take(drawn)
      })
      return { draw: Semaphore.makeUnsafe(1).withPermit(draw) }
    }),
  )

const draw = Effect.flatMap(Numbers, ({ draw }) => draw)

/** Every node draws two numbers while the network is bad and a node crashes. */
const badDay = Effect.gen(function* () {
  const links = { delay: Link.uniform(5, 50), loss: 0.3, duplication: 0.1, reordering: 0.5 }
  const cluster = yield* Cluster.make({ nodes: members, layer, links })
  const drawTwice = (id: NodeId.NodeId) => cluster.on(id)(Effect.all([draw, draw]))
  yield* cluster.crash(grace)
  const numbers = yield* Effect.all([drawTwice(ada), drawTwice(barbara)], { concurrency: "unbounded" })
  yield* cluster.restart(grace)
  return [...numbers.flat(), ...yield* drawTwice(grace)]
})

/** The round trips of a draw, where a message takes 50 ms and nothing else takes time. */
const roundTrips = Effect.gen(function* () {
  const cluster = yield* Cluster.make({ nodes: members, layer, links: { ...Link.perfect, delay: Link.constant(50) } })
  const before = yield* Clock.currentTimeMillis
  yield* cluster.on(ada)(draw)
  return ((yield* Clock.currentTimeMillis) - before) / 100
})

/** Three nodes in this process, in real time. */
const program = Effect.gen(function* () {
  const nodes = yield* Effect.forEach(members, (id) => Layer.build(Layer.provide(layer(id), Storage.layerMemory())))
  for (const node of nodes) yield* Console.log(`A running node draws ${yield* Effect.provide(draw, node)}`)
})

if (import.meta.main) {
  await Effect.runPromise(Effect.gen(function* () {
    for (const model of worlds) yield* printReport(yield* Explore.check(model), process.argv.slice(2))
    for (const seed of [1, 2, 3]) {
      const { value } = yield* Simulation.run(badDay, { seed })
      yield* Console.log(`On bad day ${seed} they draw ${Option.getOrThrow(value).join(", ")}`)
    }
    const { value } = yield* Simulation.run(roundTrips, { seed: 1 })
    yield* Console.log(`A draw takes ${Option.getOrThrow(value)} round trip`)
    yield* Effect.scoped(Effect.provide(program, Network.layerMemory()))
  }))
}
