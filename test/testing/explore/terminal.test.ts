import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { statusLine } from "../../../src/testing/explore/terminal.ts"

const written = Effect.fnUntraced(function* (isTTY: boolean, texts: ReadonlyArray<string>) {
  const all: Array<string> = []
  const line = statusLine({ isTTY, columns: 10, write: (text) => all.push(text) })
  yield* Effect.scoped(Effect.flatMap(line, (show) => Effect.forEach(texts, show)))
  return all
})

it.effect("The status line replaces itself, fits the terminal and is erased; a file gets nothing", () =>
  Effect.gen(function* () {
    expect(yield* written(true, ["1 state", "model: 2 states"])).toEqual([
      "\r\x1b[K1 state",
      "\r\x1b[K…2 states",
      "\r\x1b[K",
    ])
    expect(yield* written(true, [])).toEqual([])
    expect(yield* written(false, ["1 state"])).toEqual([])
  }))
