/** Roles that mutate their state. A node stores the result correctly; a simulation and the explorer report the role. */
import { describe, expect, it } from "vitest"
import { Effect, Exit, Layer, References, Schema, Scope } from "effect"
import { Explore, Model } from "../../src/testing/explore/mod.ts"
import * as Log from "../../src/model/Log.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { Network } from "../../src/network/mod.ts"
import { Message, reply, Role } from "../../src/role/mod.ts"
import { Node } from "../../src/runtime/mod.ts"
import { Cluster, Simulation } from "../../src/testing/simulation/mod.ts"
import { makeDisk, Storage } from "../../src/storage/mod.ts"
import { onStage } from "./fixture.ts"

interface Put {
  readonly _tag: "Put"
  readonly way: string
  readonly n: number
  readonly tags: ReadonlyArray<number>
}
const Put = Message.make<Put>("Put", { way: Schema.String, n: Schema.Int, tags: Schema.Array(Schema.Int) })
interface Told {
  readonly _tag: "Told"
  readonly state: string
}
const Told = Message.make<Told>("Told", { state: Schema.String })

const Box = Schema.Struct({ all: Schema.Array(Schema.Int) })
const fields = {
  boxes: Schema.Array(Box),
  count: Schema.Int,
  map: Schema.ReadonlyMap(Schema.Int, Schema.Int),
  bytes: Schema.Uint8Array,
  log: Log.schema(Box),
  seen: Schema.Array(Schema.Int),
}
type State = Role.StateOf<typeof fields>
type Mutable<A> = A extends ReadonlyMap<infer K, infer V> ? Map<K, V>
  : A extends Uint8Array | Log.Log<unknown> ? A
  : A extends object ? { -readonly [K in keyof A]: Mutable<A[K]> }
  : A

const changes: { readonly [way: string]: (state: Mutable<State>, put: Put) => void } = {
  "a nested push": ({ boxes }, { n }) => boxes[0]?.all.push(n),
  "an assignment": (state, { n }) => state.count += n,
  "a Map's set": ({ map }, { n }) => map.set(n, n),
  "a byte": ({ bytes }, { n }) => bytes[n] = n,
  "an entry of a log": ({ log }, { n }) => (Log.get(log, 0) as Mutable<typeof Box.Type>).all.push(n),
  // If the handler runs again, `seen` must not hold the number twice.
  "two parts": ({ boxes, seen }, { n }) => {
    seen.push(n)
    boxes.push({ all: [...seen] })
  },
  "the message": ({ boxes }, { n, tags }) => {
    const own = tags as Array<number>
    own.push(n)
    boxes.push({ all: own })
  },
}

const keeper = (stateOf: (state: State) => State) =>
  Role.make("Keeper", {
    receives: [Put],
    sends: [Told],
    state: fields,
    durable: ["boxes", "count", "map", "bytes", "log"],
    initial: () => ({
      boxes: [{ all: [] }],
      count: 0,
      map: new Map(),
      bytes: new Uint8Array(4),
      log: Log.fromIterable([{ all: [] }]),
      seen: [],
    }),
    on: {
      *Put(given, put) {
        const state = stateOf(given) // The volatile field changes first. If the handler runs again, it must not change twice.
        ;(state.seen as Array<number>).push(put.n)
        changes[put.way]?.(state as Mutable<State>, put)
        const { bytes, log, map, ...rest } = state
        yield* reply(Told({ state: JSON.stringify([rest, [...map], [...bytes], [...log]]) }))
        return state
      },
    },
  })
const InPlace = keeper((state) => state)
const ByCopy = keeper(({ log, ...state }) => ({
  ...structuredClone(state),
  log: Log.fromIterable(structuredClone([...log])),
}))

const id = NodeId.make("a")
const quietly = Effect.provideService(References.MinimumLogLevel, "None")

/** A node's answers: two before it is killed, and one after. */
const answers = async (role: typeof InPlace, way: string) => {
  const disk = makeDisk()
  const told: Array<string> = []
  const life = (...numbers: ReadonlyArray<number>) =>
    Effect.gen(function* () {
      const scope = yield* Scope.make()
      const surroundings = Layer.merge(Layer.succeed(Storage, disk.storage), Network.layerMemory())
      const node = yield* Effect.provide(
        Scope.provide(Node.make({ id, members: [id], roles: [role] }), scope),
        surroundings,
      )
      let heard = () => {}
      const onMessage = ({ state }: Told) => {
        told.push(state)
        heard()
      }
      const client = yield* Scope.provide(node.endpoint({ name: "client", receives: [Told], onMessage }), scope)
      for (const n of numbers) {
        yield* Effect.callback<void>((resume) => {
          heard = () => resume(Effect.void)
          client.send("Keeper", "", Put({ way, n, tags: [] }))
        })
      }
      yield* disk.crash
      yield* Scope.close(scope, Exit.void)
    })
  await Effect.runPromise(quietly(Effect.andThen(life(1, 2), life(3))))
  return told
}

describe("a role that mutates its state", () => {
  for (const way of Object.keys(changes)) {
    it(`is stored like one that changes a copy: ${way}`, async () => {
      const told = await answers(InPlace, way)
      expect(told).toEqual(await answers(ByCopy, way))
      expect(new Set(told).size).toBe(3)
    })

    it(`is reported by the explorer: ${way}`, async () => {
      const model = Model.make({
        name: way,
        nodes: { a: [InPlace] },
        network: "set",
        clients: [Model.client("client", { node: "a", role: InPlace, message: Put({ way, n: 1, tags: [] }) })],
        properties: [],
      })
      const { counterexamples: [first] } = await Effect.runPromise(Explore.check(model))
      expect(first?.ending).toMatchObject({
        message: expect.stringMatching(/changed its state or a message in place/),
      })
    })
  }

  it("crashes in a simulation, which reports it", async () => {
    const layer = () =>
      Layer.effectDiscard(Effect.gen(function* () {
        const node = yield* Node.make({ id, members: [id], roles: [InPlace] })
        const client = yield* node.endpoint({ name: "client", receives: [Told], onMessage: () => {} })
        client.send("Keeper", "", Put({ way: "a nested push", n: 1, tags: [] }))
      }))
    const day = Effect.andThen(Cluster.make({ nodes: [id], layer }), Effect.sleep("1 second"))
    const { trace } = await Effect.runPromise(Simulation.runExit(quietly(day), { seed: 1, record: true }))
    const whys = trace.flatMap(({ event }) => event._tag === "Restarted" ? [event.why] : [])
    expect(whys).toEqual([expect.stringMatching(/^Keeper@a, .* changed its state or a message in place/)])
  })
})

describe("a role whose Schema would lose part of its state", () => {
  const Guests = Schema.Array(Schema.Struct({ name: Schema.String, age: Schema.Natural }))
  interface Come {
    readonly _tag: "Come"
    readonly guest: Schema.Json
  }
  const Come = Message.make<Come>("Come", { guest: Schema.Json })
  const Host = Role.make("Host", {
    receives: [Come],
    sends: [Told],
    state: { guests: Guests },
    durable: ["guests"],
    initial: () => ({ guests: [] }),
    on: {
      *Come({ guests }, { guest }) {
        const all = [...guests, guest as typeof Guests.Type[number]]
        yield* reply(Told({ state: JSON.stringify(all) }))
        return { guests: all }
      },
    },
  })
  const ada = { name: "Ada", age: 36 }
  const odd: ReadonlyArray<readonly [guest: Schema.Json, fault: RegExp]> = [
    [{ ...ada, colour: "red" }, /state\.guests\[1\]\.colour is not in the Schema and .*add it to the Schema/],
    [{ ...ada, age: -1 }, /state\.guests\[1\]\.age is -1, which its Schema refuses/],
  ]

  it.each(odd)(
    "crashes before it answers, and the disk stays as it was: %j",
    (guest, fault) =>
      onStage((stage) =>
        Effect.gen(function* () {
          yield* stage.start(Host)
          stage.post("Host", [Come({ guest: ada })])
          yield* stage.world.settle
          stage.post("Host", [Come({ guest })])
          yield* stage.world.settle
          expect(stage.disk.writes).toEqual([{ _tag: "SetCell", cell: "Host.guests/", value: [ada] }])
          expect(stage.heard).toHaveLength(1)
          const whys = stage.world.trace.flatMap((event) => event._tag === "Restarted" ? [event.why] : [])
          expect(whys).toEqual([expect.stringMatching(fault)])
        })
      ),
  )

  it.each(odd)("is reported by the explorer: %j", async (guest, fault) => {
    const model = Model.make({
      name: "odd",
      nodes: { a: [Host] },
      network: "set",
      clients: [Model.client("client", { node: "a", role: Host, message: Come({ guest }) })],
      properties: [],
    })
    const { counterexamples: [first] } = await Effect.runPromise(Explore.check(model))
    const message = first?.ending._tag === "Defect" ? first.ending.message : ""
    expect(message.replace("guests[0]", "guests[1]")).toMatch(fault)
  })

  it("the explorer tells keys apart that a check rejects", async () => {
    const Seats = Schema.Record(Schema.String.check(Schema.isPattern(/^[0-9]+[A-Z]$/)), Schema.String)
    const Usher = Role.make("Usher", {
      receives: [Come],
      state: { seats: Seats },
      durable: ["seats"],
      initial: () => ({ seats: {} }),
      on: {
        *Come({ seats }, { guest }) {
          return { seats: { ...seats, [String(guest)]: "Ada" } }
        },
      },
    })
    const clients = ["box 3", "box 4"].map((guest) =>
      Model.client(guest, { node: "a", role: Usher, message: Come({ guest }) })
    )
    const model = Model.make({ name: "boxes", nodes: { a: [Usher] }, network: "set", clients, properties: [] })
    expect(await Effect.runPromise(Explore.check(model))).toMatchObject({ verdict: "holds", states: 4 })
  })
})
