import { describe, expect, it } from "@effect/vitest"
import * as JsonLength from "../../src/model/JsonLength.ts"
import * as JsonText from "../../src/model/JsonText.ts"

/** A long command that counts how often it is read. */
const counting = () => {
  const count = { reads: 0 }
  const command = {
    get value() {
      count.reads++
      return '"\n\u4e2d'.repeat(8000)
    },
  }
  return { command, count, length: JsonLength.of(command) }
}

describe("JsonText", () => {
  it("reads a remembered command once, however often it is measured, sent and stored", () => {
    const { command, count, length } = counting()
    JsonText.remember(command, length)
    count.reads = 0
    expect(JsonText.lengthOf(command)).toBe(length)
    JsonText.stringify({ _tag: "Inner", message: { entries: [{ commands: [1, command] }] } })
    JsonText.stringify({ ballot: { round: 1 }, commands: [command] })
    expect(count.reads).toBe(1)
    JsonText.forget(command)
    JsonText.stringify([command])
    expect(count.reads).toBe(2)
  })

  it("writes what JSON.stringify writes, whatever surrounds the command", () => {
    const { command, length } = counting()
    const others = [undefined, null, NaN, '"', () => 1, new Date(0), [], {}, [undefined], { a: undefined }, command]
    const frames: Array<(a: unknown, b: unknown) => unknown> = [
      (a, b) => [a, b],
      (a, b) => [a, , b],
      (a, b) => ({ '"': a, 1: b }),
      (a, b) => Object.assign(Object.create(null), { b, a }),
      (a, b) => ({ a, toJSON: () => [b] }),
    ]
    JsonText.remember(command, length)
    for (const outer of frames) {
      for (const inner of frames) {
        for (const other of others) {
          for (const value of [outer(inner(command, other), other), outer(other, inner(other, command))]) {
            expect(JsonText.stringify(value)).toBe(JSON.stringify(value))
          }
        }
      }
    }
    JsonText.forget(command)
  })
})
