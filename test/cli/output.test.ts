/** Text that others have written cannot control the terminal, and reaches programs unchanged. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { Json, print, printError } from "../../src/cli/output.ts"

const title = "\u001b]0;owned\u0007"

/** The output on a terminal or in a pipe, as JSON or not. */
const printed = (effect: Effect.Effect<void, never, Stdio.Stdio>, where: "terminal" | "pipe", json = false) =>
  Effect.gen(function* () {
    yield* Effect.provideService(effect, Json, json)
    return String([...yield* TestConsole.logLines, ...yield* TestConsole.errorLines].at(-1))
  }).pipe(Effect.provide(Layer.merge(
    TestConsole.layer,
    Stdio.layerTest({
      stdoutIsTerminal: Effect.succeed(where === "terminal"),
      stderrIsTerminal: Effect.succeed(where === "terminal"),
    }),
  )))

describe("text of others", () => {
  it.effect.each<readonly [string, string]>([
    [title, "\\u001b]0;owned\\u0007"],
    ["a\nrevision 7", "a\\nrevision 7"],
    ["a\rb\tc", "a\\rb\\tc"],
    ["\u009b2J", "\\u009b2J"],
    ["abc\u202Edef", "abc\\u202edef"],
    ["Zo\u00EB \u{1F468}\u200D\u{1F469} \u05D0", "Zo\u00EB \u{1F468}\u200D\u{1F469} \u05D0"],
  ])("%j is shown as %s within a line", ([text, shown]) =>
    Effect.gen(function* () {
      const line = print(null, ({ part }) => `${part(text)}\tvalue`)
      expect(yield* printed(line, "terminal")).toBe(`${shown}\tvalue`)
      expect(yield* printed(line, "pipe")).toBe(`${text}\tvalue`)
    }))

  it.effect("keeps its line breaks if it is the whole output", () =>
    Effect.gen(function* () {
      const text = `one\n\ttwo${title}`
      const value = print(null, ({ whole }) => whole(text))
      expect(yield* printed(value, "terminal")).toBe("one\n\ttwo\\u001b]0;owned\\u0007")
      expect(yield* printed(value, "pipe")).toBe(text)
    }))

  it.effect("has the same meaning in JSON on a terminal and elsewhere", () =>
    Effect.gen(function* () {
      const text = `one\n${title}\u009b\u202E`
      const onTerminal = yield* printed(print({ text }, ""), "terminal", true)
      expect(onTerminal).toMatch(/^[\x20-\x7e]+$/)
      expect(JSON.parse(onTerminal)).toEqual({ text })
      expect(yield* printed(print({ text }, ""), "pipe", true)).toBe(JSON.stringify({ text }))
    }))

  it.effect("is escaped in a report that quotes it", () =>
    Effect.gen(function* () {
      expect(yield* printed(print(null, `a defect:\n${title}`), "terminal")).toBe("a defect:\n\\u001b]0;owned\\u0007")
    }))

  it.effect("is escaped in errors too", () =>
    Effect.gen(function* () {
      expect(yield* printed(printError(title), "terminal")).toBe("\\u001b]0;owned\\u0007")
      expect(yield* printed(printError(title), "pipe")).toBe(title)
    }))
})
