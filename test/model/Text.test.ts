import { expect, it } from "@effect/vitest"
import { Equal, Schema } from "effect"
import { knobs } from "../../src/internal/knobs.ts"
import * as Storable from "../../src/model/storable/Storable.ts"
import * as Text from "../../src/model/Text.ts"

const long = "x".repeat(knobs.longTextLength)

it("only a long text is wrapped, and it is stored as a string", () => {
  expect(Text.of(long.slice(1))).toBe(long.slice(1))
  const text = Text.of(long)
  expect(text).toBeInstanceOf(Text.LongText)
  expect(Schema.encodeSync(Schema.toCodecJson(Text.schema))(Storable.make(Text.schema)(text))).toBe(long)
})

it("texts are equal by their content, wherever it is", () => {
  expect(Equal.equals(Text.of(long), new Text.LongText(() => long))).toBe(true)
  expect(Equal.equals(Text.of(`${long}a`), Text.of(`${long}b`))).toBe(false)
})

it("a lazy array reads only the element that is used, and does not keep it", () => {
  const reads: Array<string> = []
  const onDisk = (content: string) =>
    new Text.LongText(() => {
      reads.push(content)
      return content
    })
  const contents = Text.lazily([onDisk("a"), "b", onDisk("c")])
  expect([contents.length, contents[2], contents[2], reads]).toEqual([3, "c", "c", ["c", "c"]])
  expect([...contents]).toEqual(["a", "b", "c"])
})
