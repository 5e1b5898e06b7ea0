/** What `createClient` accepts, and the types that it gives. */
import { expect, expectTypeOf, it } from "vitest"
import { Option, Schema } from "effect"
import { jsonOf } from "../../src/client/json.ts"
import { type ClientOptions, createClient, type ErrorOf } from "../../src/client/mod.ts"
import type { JsonOf } from "../../src/client/types.ts"
import { socketUrlOf } from "../../src/client/webHost.ts"
import type * as Shop from "./shop.ts"

const url = "http://localhost:7200"

it.each([
  [undefined, 'the option "url" must be the URL of a node'],
  [{ urls: [url] }, 'there is no option "urls": use url, token, nodeToken, timeoutMs'],
  [{ url: "localhost:7200" }, 'such as "http://localhost:7200"'],
  [{ url: "/" }, 'such as "http://localhost:7200"'],
  [{ url: "http://ann:secret@localhost" }, "must not have a password"],
  [{ url, token: "secret" }, 'the option "token" must be a function'],
  [{ url, timeoutMs: Infinity }, 'the option "timeoutMs" must be a number from 1'],
])("refuses the options %j", (options, fault) => {
  expect(() => createClient(options as ClientOptions)).toThrow(fault)
})

it.each([
  ["https://shop.example", "wss://shop.example/synod/v1"],
  ["ws://localhost:7200/synod/v1", "ws://localhost:7200/synod/v1"],
  ["http://localhost:7200/?node=b#top", "ws://localhost:7200/synod/v1?node=b"],
  ["/api/", "wss://page.example/api/synod/v1"],
])("finds the socket of %s", (address, socket) => {
  expect(socketUrlOf(address, "https://page.example/rooms/7").href).toBe(socket)
})

it("names equal procedures and queries by equal objects, and can be awaited and printed", async () => {
  const synod = createClient<typeof Shop>({ url })
  const { Notes } = synod.Shelf({ shop: "corner", name: "top" })
  expect(synod.Shelf({ name: "top", shop: "corner" }).Notes).toBe(Notes)
  expect(synod.Shelf({ shop: "corner", name: "low" }).Notes).not.toBe(Notes)
  expect(Notes.pages({ limit: 3 })).toBe(Notes.pages({ limit: 3 }))
  expect(
    new Set([Notes.pages({ limit: 3 }), Notes.pages({ limit: 4 }), Notes.live({ limit: 3 })].map(({ key }) => key))
      .size,
  ).toBe(3)
  expect(await Promise.resolve(synod) === synod).toBe(true)
  expect(JSON.stringify(synod.Desk())).toBe("{}")
  expect(synod.connection.get().status).toBe("idle")
})

it("takes its types from the contracts", () => {
  const synod = createClient<typeof Shop>({ url })
  const shelf = synod.Shelf({ shop: "corner", name: "top" })
  const desk = synod.Desk()
  expectTypeOf(shelf.Add).parameter(0).toEqualTypeOf<{ readonly count: number }>()
  expectTypeOf(shelf.Add).returns.resolves.toEqualTypeOf<number>()
  expectTypeOf(shelf.Write).returns.resolves.toEqualTypeOf<null>()
  expectTypeOf<ErrorOf<typeof shelf.Take>["declared"]>()
    .toEqualTypeOf<{ readonly _tag: "Empty"; readonly count: number } | undefined>()
  expectTypeOf<ErrorOf<typeof desk.Me>["declared"]>().toEqualTypeOf<{ readonly _tag: "SignedOut" } | undefined>()
  expectTypeOf(shelf.Notes.pages({ limit: 1 }).get().data?.rows[0])
    .toEqualTypeOf<{ readonly id: number; readonly text: string } | undefined>()
  expectTypeOf(synod).not.toHaveProperty("Caller")
  // @ts-expect-error: only a procedure with pages has them.
  expect(() => shelf.Count.pages()).toThrow("Shelf.Count.pages needs the size of a page")
})

it("types the JSON that Effect makes of a value, and makes the same of what a page passes", () => {
  const Rich = Schema.Struct({
    date: Schema.Date,
    big: Schema.BigInt,
    some: Schema.Option(Schema.Date),
    map: Schema.ReadonlyMap(Schema.String, Schema.Int),
    set: Schema.ReadonlySet(Schema.Int),
    pair: Schema.Tuple([Schema.String, Schema.Undefined]),
  })
  const Loose = Schema.Struct({ from: Schema.optionalKey(Schema.String), to: Schema.optional(Schema.String) })
  expectTypeOf<JsonOf<typeof Loose.Encoded>>().toEqualTypeOf<{ readonly from?: string; readonly to?: string | null }>()
  const date = new Date(0)
  const plain = { date, big: 5n, pair: ["a", undefined] as const }
  const value = { ...plain, some: Option.some(date), map: new Map([["a", 1]]), set: new Set([1]) }
  const json: JsonOf<typeof Rich.Encoded> = {
    date: date.toISOString(),
    big: "5",
    some: { _tag: "Some", value: date.toISOString() },
    map: [["a", 1]],
    set: [1],
    pair: ["a", null],
  }
  expect(Schema.encodeSync(Schema.toCodecJson(Rich))(value)).toEqual(json)
  expect(json).toMatchObject(Object(jsonOf(plain, "it")))
})
