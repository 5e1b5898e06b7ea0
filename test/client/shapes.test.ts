/** Which changes of an answer's Schema leave an open page able to read it. */
import { expect, it } from "vitest"
import { Schema } from "effect"
import { shapeOfSchema } from "../../src/replicated/replica/reads/Descriptions.ts"
import { fits } from "../../src/replicated/wire/shapes.ts"

const { Array: List, Int, Literal, NullOr, optionalKey, String: Text, Struct, Union } = Schema

const Post = Struct({ id: Int, text: Text })
const Tree: Schema.Codec<unknown> = Struct({ children: List(Schema.suspend(() => Tree)) })
class Author extends Schema.Class<Author>("Author")({ name: Text }) {}

const changes: ReadonlyArray<readonly [string, boolean, Schema.Constraint, Schema.Constraint]> = [
  ["a new field", true, Post, Struct({ ...Post.fields, by: Text })],
  ["a new check", true, Text, Text.check(Schema.isMaxLength(9))],
  ["a lost field that was optional", true, Struct({ id: Int, text: optionalKey(Text) }), Struct({ id: Int })],
  ["a value that is no longer null", true, NullOr(Post), Post],
  ["an answer where there was none", true, Schema.Void, Post],
  ["a class in place of a struct", true, Struct({ name: Text }), Author],
  ["the same recursion", true, Tree, Tree],
  ["a new variant", true, Union([Struct({ kind: Literal("a") })]), Union([Struct({ kind: Literal("b"), id: Int })])],
  ["a renamed field in a list", false, List(Post), List(Struct({ id: Int, body: Text }))],
  ["a field that has become optional", false, Post, Struct({ id: Int, text: optionalKey(Text) })],
  ["another encoding", false, Int, Schema.FiniteFromString],
  ["a value that may now be null", false, Post, NullOr(Post)],
  ["a struct in place of a number", false, Int, Struct({ count: Int })],
  ["other values in a record", false, Schema.Record(Text, Int), Schema.Record(Text, Text)],
  ["a variant without a common field", false, Post, Union([Post, Struct({ id: Int })])],
  ["a lost field with the name of a method", false, Struct({ toString: Text }), Struct({ id: Int })],
]

it.each(changes)("%s fits: %s", (_, isFitting, before, after) => {
  const [first, second] = [before, after].map((schema) => JSON.parse(JSON.stringify(shapeOfSchema(schema))))
  expect(fits(first, second)).toBe(isFitting)
})
