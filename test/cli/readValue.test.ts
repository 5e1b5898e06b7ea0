/** Values of `synod kv` that come from a file or from standard input. */
import { Buffer } from "node:buffer"
import { execFileSync } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import { writeFile } from "node:fs/promises"
import { expect, it } from "@effect/vitest"
import { Effect, Stdio, Stream } from "effect"
import { readValue } from "../../src/cli/kv.ts"
import { command, platform } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

const read = (file: string, stdin: Stream.Stream<Uint8Array> = Stream.empty) =>
  readValue(file).pipe(Effect.provide(Stdio.layerTest({ stdin })), Effect.provide(platform))

it.effect("a value is the text of its file or of standard input, exactly", () =>
  Effect.gen(function* () {
    expect(yield* read("README.md")).toBe(readFileSync("README.md", "utf8"))
    const text = "\ufeff caf\u00e9 \u{1f372}\r\n"
    const bytes = Array.from(new TextEncoder().encode(text), (byte) => Uint8Array.of(byte))
    expect(yield* read("-", Stream.fromIterable(bytes))).toBe(text)
    const empty = `${temporaryDirectory()}/empty`
    writeFileSync(empty, "")
    expect(yield* read(empty)).toBe("")
  }))

it.effect("a pipe can be given by its path", () =>
  Effect.gen(function* () {
    const pipe = `${temporaryDirectory()}/pipe`
    execFileSync("mkfifo", [pipe])
    const write = Effect.promise(() => writeFile(pipe, "soup"))
    expect((yield* Effect.all([read(pipe), write], { concurrency: 2 }))[0]).toBe("soup")
  }))

it.effect("an empty pipe is refused, so that a command that failed does not erase a value", () =>
  Effect.gen(function* () {
    expect((yield* Effect.flip(read("-"))).message).toMatch(/^standard input is empty.*give "" as the value/)
  }))

it.effect.each(["\ufeffsoup", "soup"])(
  "text in UTF-16 is refused with the cure: %j",
  (text) =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(read("-", Stream.make(Buffer.from(text, "utf16le"))))
      expect(error.message).toContain("Save text as UTF-8")
    }),
)

it.effect("input without an end is refused with the limit", () =>
  Effect.gen(function* () {
    const error = yield* Effect.flip(read("-", Stream.forever(Stream.make(new Uint8Array(65_536)))))
    expect(error.message).toMatch(/^standard input has more than the 1 MiB that one call allows/)
  }))

it.each([
  ["put", ["--file", "docs/trace.png"], "the file docs/trace.png is not text in UTF-8"],
  ["cas", ["--file", "nowhere"], "the file nowhere cannot be read: there is no such file"],
  ["put", ["--file", "docs"], "the file docs cannot be read: it is a directory"],
  ["put", [], "Missing required argument: value, or --file FILE"],
  ["put", ["value", "--file", "-"], "Give a value or --file, not both"],
])("kv %s key %j is refused", async (name, args, why) => {
  const { code, err } = await command("kv", name, "key", ...args, "--nodes", "127.0.0.1:1")
  expect([code, err]).toEqual([1, expect.stringContaining(why)])
})
