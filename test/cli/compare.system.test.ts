/** `synod compare` within this process. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem, Schema } from "effect"
import { TestConsole } from "effect/testing"
import { run } from "../../src/cli/command.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import type { Protocol } from "../../src/protocols/Protocol.ts"
import { raft } from "../../src/protocols/raft/mod.ts"
import { BenchReportJson } from "../../src/testing/compare/report/Report.ts"
import { platform } from "./inProcess.ts"

/** Runs the command of a program with these protocols, in a new directory. */
const compare = Effect.fnUntraced(
  function* (protocols: ReadonlyArray<Protocol>, ...flags: ReadonlyArray<string>) {
    const files = yield* FileSystem.FileSystem
    const directory = yield* files.makeTempDirectoryScoped()
    const before = process.exitCode
    yield* Effect.addFinalizer(() => Effect.sync(() => process.exitCode = before))
    yield* files.writeFileString(`${directory}/rtt.csv`, ";dublin;ohio\nohio;80 ms\nmumbai;120,5;200")
    yield* Effect.provideService(
      run(["compare", "--simulated", "--quick", "--regions", `${directory}/rtt.csv`, "-o", directory, ...flags]),
      Extensions,
      { services: [], subjects: [], protocols },
    )
    return {
      code: process.exitCode,
      out: (yield* TestConsole.logLines).join("\n"),
      json: yield* files.readFileString(`${directory}/compare.json`),
      page: yield* files.readFileString(`${directory}/compare.html`),
    }
  },
  Effect.scoped,
  Effect.provide(platform),
)

it.effect("shows the program's own protocols beside Paxos and Multi-Paxos, and writes the page", () =>
  Effect.gen(function* () {
    const { code, out, page } = yield* compare([{ ...raft, name: "mine" }], "--leader", "ohio")
    expect(code).toBe(0)
    expect(out).toMatch(/^\| regions +\| proposing in \| paxos \(ms\) \| multi-paxos \(ms\) \| mine \(ms\) \|$/m)
    expect(out).toMatch(/^\| 3 regions \| mumbai +\| +241\.0 \| +280\.0 \| +280\.0 \|$/m)
    expect(page).toContain("<svg")
    expect(out).toMatch(/^\| protocol +\| proposing at +\| round trips \| messages \| syncs \|$/m)
    for (const shown of [out, page]) expect(shown).not.toMatch(/live\s+(nodes|\(ms)/)
  }))

it.effect("runs in the regions that --pick names", () =>
  Effect.map(compare([], "--protocol", "paxos", "--pick", "mumbai,ohio"), ({ out }) => {
    expect(out).toMatch(/^\| 2 regions \| mumbai +\| +400\.0 \| +200\.0 \|$/m)
    expect(out).not.toContain("dublin")
  }))

it.effect("prints the JSON that it writes, and exits with 1 if a protocol that it was given ran nowhere", () =>
  Effect.gen(function* () {
    const own = [{ ...raft, name: "large", sizes: { least: 700, most: 700 } }, { ...raft, name: "other" }]
    const { code, json, out } = yield* compare(own, "--json", "--protocol", "large", "--protocol", "paxos")
    expect(code).toBe(1)
    expect(out).toBe(json)
    expect(json).not.toContain('"other"')
    expect(Schema.decodeSync(BenchReportJson)(json).suites).toMatchObject([
      { report: { notes: [expect.stringContaining("large works with exactly 700 members, not with 3")] } },
    ])
  }))

it.effect.each([7, 2])(
  "runs a protocol on the %i members that it claims",
  (size) =>
    Effect.map(compare([{ ...raft, name: "mine", sizes: { least: size, most: size } }]), ({ code, out }) => {
      expect(code).toBe(0)
      expect(out).toContain(
        `mine works with exactly ${size} members, so it runs on ${size} nodes where the others have 3.`,
      )
    }),
)

it.effect("takes any flag for load as --load, and sets the protocols with many leaders beside Multi-Paxos", () =>
  Effect.gen(function* () {
    const flags = "--rates 6,3 --duration 1s --conflict-percent 50 --message-micros 0 --byte-nanos 0 --crash Mumbai"
    const { code, out, page } = yield* compare([], ...flags.split(" "))
    expect(code).toBe(0)
    expect(out.match(/^- \S+(?= keeps up)/gm)?.sort()).toEqual(["- epaxos", "- mencius", "- multi-paxos"])
    expect(out).toMatch(/^\| epaxos +\| mumbai +\| +120\.5 \|/m)
    expect(page).toContain("50% of them write one shared key")
    expect(page).toContain("One run at 3 commands per second. The node in mumbai crashes")
  }))
