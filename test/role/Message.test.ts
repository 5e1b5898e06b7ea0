import { expect, expectTypeOf, it } from "vitest"
import { Schema } from "effect"
import * as Message from "../../src/role/Message.ts"

interface Accept {
  readonly _tag: "Accept"
  readonly slot: number
}
const Accept: Message.Message<Accept> = Message.make("Accept", { slot: Schema.Int })

interface Accepted {
  readonly _tag: "Accepted"
  readonly slot: number
  readonly by: string
}
const Accepted: Message.Message<Accepted> = Message.make("Accepted", { slot: Schema.Int, by: Schema.String })

it("Message: another message's fields do not change its tag", () => {
  const accept = Accept({ slot: 7 })
  expect(Accepted({ ...accept, by: "a" })).toEqual({ _tag: "Accepted", slot: 7, by: "a" })
  expect(accept).toEqual({ _tag: "Accept", slot: 7 })
})

it("Message: the tag comes first, whatever the order of the fields", () => {
  expect(JSON.stringify(Accepted({ by: "a", ...Accept({ slot: 7 }) }))).toBe(`{"_tag":"Accepted","by":"a","slot":7}`)
})

it("Message: a list of message types gives one Schema, compiled once", () => {
  const kinds = [Accept, Accepted]
  expect(Message.union(kinds)).toBe(Message.union(kinds))
})

it("Message: the type follows from the fields, optional ones included", () => {
  const Pass = Message.make("Pass", { accept: Accept.schema, hops: Schema.optionalKey(Schema.Int) })
  expectTypeOf<typeof Pass.Type>().branded.toEqualTypeOf<
    { readonly _tag: "Pass"; readonly accept: Accept; readonly hops?: number }
  >()
  const pass = Pass({ accept: Accept({ slot: 7 }) })
  expect(Schema.decodeUnknownSync(Pass.schema)(pass)).toEqual({ _tag: "Pass", accept: { _tag: "Accept", slot: 7 } })
  // @ts-expect-error: `accept` is missing
  expect(Schema.is(Pass.schema)(Pass({ hops: 1 }))).toBe(false)
})

it("Message: fields that differ from a stated type do not compile", () => {
  expect(Message.make<Accept>("Accept", { slot: Schema.Int })({ slot: 7 })).toEqual(Accept({ slot: 7 }))
  // @ts-expect-error: a slot is a number
  Message.make<Accept>("Accept", { slot: Schema.String })
  // @ts-expect-error: `by` is missing
  const _: Message.Message<Accepted> = Message.make("Accepted", { slot: Schema.Int })
})
