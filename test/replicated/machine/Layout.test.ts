/** Which tables every state of a Schema has. */
import { Option, Schema, SchemaTransformation } from "effect"
import { expect, it } from "vitest"
import { Table } from "../../../src/mod.ts"
import { Layout } from "../../../src/replicated/machine/transactions/Layout.ts"

const Names = Table.schema(Schema.String, { key: (name) => name })
const Fields = Schema.Struct({ names: Names })

const pathsIn = (schema: Schema.Codec<unknown, unknown>) => new Layout(schema).places.map(({ path }) => path)

it("a table in a class has a place", () => {
  class Club extends Schema.Class<Club>("Club")(Fields) {}
  expect(pathsIn(Club)).toEqual([["names"]])
})

it("a table in an Option has none, even if that is decoded from its own struct", () => {
  const Decoded = Schema.toType(Fields)
  const Maybe = Decoded.pipe(Schema.decodeTo(
    Schema.Option(Decoded),
    SchemaTransformation.transform({
      decode: Option.some<typeof Fields.Type>,
      encode: Option.getOrElse(() => ({ names: Table.empty(Names) })),
    }),
  ))
  expect(pathsIn(Maybe)).toEqual([])
})
