/** Several migrations in one deploy, and the way back from one that has refused a row. */
import { expect, it } from "@effect/vitest"
import { Duration, Effect, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Migration, ReadOnly, Table } from "@synod/synod"
import { busyFor, TestCluster } from "@synod/synod/testing"
import { defectOf } from "./fixture.ts"

const rpcs = RpcGroup.make(
  Rpc.make("Fill", { payload: { counts: Schema.Array(Schema.String) } }),
  Rpc.make("Get", { payload: { id: Schema.Int }, success: Schema.Unknown }).annotate(ReadOnly, true),
)
const Shop = Actor.make("Shop" as string, { rpcs })
const Kiosk = Actor.make("Kiosk" as string, { rpcs })

const Text = Schema.Struct({ count: Schema.String })
const Whole = Schema.Struct({ count: Schema.Int })

const version = (
  type: typeof Shop,
  { fields }: typeof Text | typeof Whole,
  ...migrations: Array<Migration.Migration>
) =>
  Actor.implement(type, {
    tables: { orders: Table.schema(Schema.Struct({ id: Schema.Int, count: fields.count }), { key: "id" }) },
    migrations,
    handlers: {
      Fill: ({ counts }, self) =>
        Effect.forEach(counts, (count, id) => self.orders.set({ id, count }), { discard: true }),
      Get: ({ id }, self) =>
        Effect.map(Effect.orDie(Effect.flatMap(self.orders.get(id), Effect.fromOption)), (row) => row.count),
    },
  })

const table = "state.orders"

const toNumbers = (onRow = () => {}) =>
  Migration.rows("numbers", {
    table,
    from: Text,
    to: Whole,
    convert: ({ count }) => (onRow(), { count: Number(count) }),
  })

const ofTexts = (name: string, convert: (count: string) => string, more = {}) =>
  Migration.rows(name, { table, from: Text, to: Text, convert: ({ count }) => ({ count: convert(count) }), ...more })

const twice = (count: string) => `${2n * BigInt(count)}`
const doubled = ofTexts("doubled", twice)

const onCluster = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  test.pipe(
    Effect.provide(TestCluster.layer({ services: [version(Kiosk, Text), version(Shop, Text)], timeLimits: true })),
    Effect.provideService(References.CurrentLoggers, new Set()),
  )

const deploy = (...services: Array<ReturnType<typeof version>>) =>
  Effect.andThen(TestCluster.use(({ deploy }) => deploy(services)), Effect.sleep("3 seconds"))

const toTexts = (to = Text) =>
  Migration.rows("texts", { table, from: Whole, to, convert: ({ count }) => ({ count: `${count}` }) })
const [Single, Double] = [Text.annotate({ identifier: "Single" }), Text.annotate({ identifier: "Double" })]
const Described = Schema.Struct({
  count: Schema.String.annotate({ identifier: "Count", examples: ["3"], default: "1", readOnly: true }),
})
const half = (count: string) => `${BigInt(count) / 2n}`
const halved = ofTexts("halved", half, { reverses: "doubled" })
const tenfold = ofTexts("tenfold", (count) => `${count}0`)

it.effect.each(
  [
    ["swaps its Schemas", Whole, toNumbers(), toTexts()],
    ["swaps its Schemas, and gives one an identifier", Whole, toNumbers(), toTexts(Single)],
    ["swaps its Schemas, and annotates a field", Whole, toNumbers(), toTexts(Described)],
    [
      "swaps Schemas that differ only in their identifiers",
      Text,
      ofTexts("doubled", twice, { from: Single, to: Double }),
      ofTexts("halved", half, { from: Double, to: Single }),
    ],
    ["names it", Text, doubled, halved],
  ] as const,
)("a row that a step has refused is back after a step that %s", ([, Row, forth, back]) =>
  Effect.gen(function* () {
    const shop = (yield* Shop.client)()
    yield* shop.Fill({ counts: ["3", "a dozen"] })
    yield* deploy(version(Shop, Row, forth))
    expect(yield* defectOf(shop.Get({ id: 1 }))).toContain("fails the migration")
    yield* deploy(version(Shop, Text, forth, back))
    expect([yield* shop.Get({ id: 0 }), yield* shop.Get({ id: 1 })]).toEqual(["3", "a dozen"])
  }).pipe(onCluster))

it.effect("a refused row does not skip a later step that merely has the same Schemas", () =>
  Effect.gen(function* () {
    const shop = (yield* Shop.client)()
    yield* shop.Fill({ counts: ["3", "a dozen"] })
    yield* deploy(version(Shop, Text, doubled, ofTexts("with a unit", (count) => `${count} pieces`)))
    expect(yield* shop.Get({ id: 0 })).toBe("6 pieces")
    expect(yield* defectOf(shop.Get({ id: 1 }))).toContain('fails the migration "doubled"')
  }).pipe(onCluster))

it.effect("a refused row stays refused if a step between the two needs the new form", () =>
  Effect.gen(function* () {
    const shop = (yield* Shop.client)()
    yield* shop.Fill({ counts: ["3", "a dozen"] })
    yield* deploy(version(Shop, Text, doubled, tenfold, halved))
    expect(yield* shop.Get({ id: 0 })).toBe("30")
    expect(yield* defectOf(shop.Get({ id: 1 }))).toContain('fails the migration "doubled"')
  }).pipe(onCluster))

it.effect("a refused row is back once all steps of its field are reversed, the last one first", () =>
  Effect.gen(function* () {
    const shop = (yield* Shop.client)()
    yield* shop.Fill({ counts: ["3", "a dozen"] })
    const tenth = ofTexts("a tenth", (count) => count.slice(0, -1), { reverses: "tenfold" })
    yield* deploy(version(Shop, Text, doubled, tenfold, tenth, halved))
    expect([yield* shop.Get({ id: 0 }), yield* shop.Get({ id: 1 })]).toEqual(["3", "a dozen"])
  }).pipe(onCluster))

it.effect("a row to which a step has given another key is back after its reversal", () =>
  Effect.gen(function* () {
    const shop = (yield* Shop.client)()
    yield* shop.Fill({ counts: Array(3000).fill("1") })
    const Id = Schema.Struct({ id: Schema.Int })
    const step = (name: string, convert: (id: number) => number, more = {}) =>
      Migration.rows(name, { table, from: Id, to: Id, convert: ({ id }) => ({ id: convert(id) }), ...more })
    const forth = step("forth", (id) => id === 1234 ? -1 : id)
    yield* deploy(version(Shop, Text, forth))
    expect(yield* defectOf(shop.Get({ id: 1234 }))).toContain("but a row keeps its key (only a Migration.state")
    yield* deploy(version(Shop, Text, forth, step("back", (id) => id, { reverses: "forth" })))
    expect(yield* shop.Get({ id: 1234 })).toBe("1")
  }).pipe(onCluster))

it.effect("a changed key of an actor's table is refused, even if most rows keep their keys", () =>
  Effect.gen(function* () {
    const shop = (yield* Shop.client)()
    yield* shop.Fill({ counts: ["1", "1", "1"] })
    const Order = Schema.Struct({ id: Schema.Int, count: Schema.String })
    const changed = Actor.implement(Shop, {
      tables: { orders: Table.schema(Order, { key: ({ id }) => id * id }) },
      handlers: { Fill: () => Effect.void, Get: () => Effect.succeed("served") },
    })
    yield* TestCluster.use(({ deploy }) => deploy([changed]))
    yield* Effect.sleep("3 seconds")
    expect((yield* Effect.flip(shop.Get({ id: 0 }))).message).toMatch(/cannot read its data: .* would have the key/)
  }).pipe(onCluster))

it.effect("a type's migration begins while the rows of another are still being converted", () =>
  Effect.gen(function* () {
    const rows = 1000
    yield* (yield* Kiosk.client)().Fill({ counts: Array(rows).fill("1") })
    yield* (yield* Shop.client)().Fill({ counts: ["1"] })
    const services = [version(Kiosk, Whole, toNumbers(() => busyFor(5))), version(Shop, Whole, toNumbers())]
    yield* TestCluster.use(({ deploy }) => deploy(services))
    const [took, count] = yield* Effect.timed((yield* Shop.client)().Get({ id: 0 }))
    expect(count).toBe(1)
    expect(Duration.toMillis(took)).toBeLessThan(5 * rows)
  }).pipe(onCluster))
