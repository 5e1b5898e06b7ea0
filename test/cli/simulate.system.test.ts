/** The command `synod simulate`, as its user runs it. */
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { Schema } from "effect"
import { describe, expect, it } from "vitest"
import { Coverage } from "../../src/testing/campaign/mod.ts"
import { Verdict } from "../../src/testing/campaign/Verdict.ts"
import { Trace } from "../../src/trace/mod.ts"
import { command } from "./inProcess.ts"
import { execute, output, synod, temporaryDirectory } from "./program.ts"

const programOf = (path: string) => new URL(path, import.meta.url).pathname

const brief = ["--duration", "5 seconds"]

const Report = Schema.decodeUnknownSync(Schema.Struct({
  days: Schema.Int,
  coverage: Schema.Array(Coverage.Coverage),
  failures: Schema.Array(Verdict),
  reports: Schema.Array(Schema.Struct({ commit: Schema.String, verdict: Verdict, again: Schema.String })),
}))

describe("synod simulate", () => {
  it("simulates days of all subjects, and reports which situations it has reached", async () => {
    const { code, out } = await synod("simulate", "--seeds", "1", ...brief)
    expect(code).toBe(0)
    for (
      const name of [
        "paxos",
        "multi-paxos",
        "raft",
        "viewstamped",
        "fast-paxos",
        "caspaxos",
        "chain",
        "key-value",
        "bank",
        "lock-server-raft",
        "election-viewstamped",
        "multicast",
        "deploys",
        "partitions",
        "key-value-pbft",
        "key-value-mencius",
        "effect-shards",
        "effect-workflows",
      ]
    ) {
      expect(out).toMatch(new RegExp(`^${name}: 1 day$`, "m"))
    }
    expect(out).toMatch(/^ {2}a read index given: \d+ times, on 1 day$/m)
    expect(out).toMatch(/^38 days, \d+ (s|min) of simulated time, in [\d.]+ s: all passed$/m)
  })

  it("passes Deno's --config on to its workers", async () => {
    const program = `${temporaryDirectory()}/main.ts`
    writeFileSync(program, `import { main } from "@synod/synod/cli"\nmain({})`)
    const deno = ["run", "-A", "--config", "deno.json", program]
    const { code, err } = await execute(Deno.execPath(), [
      ...deno,
      "simulate",
      "--protocol",
      "paxos",
      "--seeds",
      "1",
      ...brief,
    ])
    expect(code, err).toBe(0)
  })

  it("repeats a day exactly", async () => {
    const day = ["simulate", "--protocol", "multi-paxos", "--seed", "7", ...brief]
    const first = await synod(...day)
    expect(first.code).toBe(0)
    expect(first.out).toMatch(/^multi-paxos, seed 7, \d+ faults: passed\n.+ digest \d+; recovered in \d+ ms/)
    expect(await synod(...day)).toEqual(first)
  })

  it("finds a planted bug, shrinks its schedule, and prints the command that repeats it", async () => {
    const cwd = temporaryDirectory()
    const planted = programOf("../testing/campaign/planted.ts")
    const hunt = ["simulate", "--protocol", "multi-paxos", "--seeds", "20", "--duration", "4 seconds", "--json"]
    const found = await output(planted, [...hunt, "--nodes", "3"], cwd)
    expect(found.code).toBe(1)
    const { failures: [failed], reports: [report] } = Report(JSON.parse(found.out))
    expect(found.err).toContain(`multi-paxos, seed ${failed?.seed}, failed:\n  at `)
    expect(found.err).toMatch(
      /^multi-paxos, seed \d+: looking for the fewest faults that fail it, for up to 180 s$/m,
    )
    expect(report?.verdict.violations[0]?.kind).toBe("safety")
    expect(report?.verdict.mix).toMatchObject({ nodes: 3 })
    expect(report?.verdict.schedule.strikes.length).toBeLessThan(failed?.schedule.strikes.length ?? 0)

    const file = `${cwd}/multi-paxos-${report?.verdict.seed}.trace.json`
    const text = readFileSync(file, "utf8")
    const trace = Schema.decodeUnknownSync(Trace.Trace)(JSON.parse(text))
    expect(trace.verdict?.text).toContain(report?.verdict.violations[0]?.what)

    rmSync(file)
    const again = await execute("sh", ["-c", `${report?.again} --json`], { cwd })
    expect(again.code).toBe(1)
    expect(JSON.parse(again.out)).toEqual(report?.verdict)
    expect(readFileSync(file, "utf8")).toBe(text)

    const [, early] = /^Again: +(.*)/m.exec(found.err) ?? []
    expect(JSON.parse((await execute("sh", ["-c", `${early} --json`], { cwd })).out)).toEqual(failed)
  })

  it("reports a failure even if its trace cannot be written", async () => {
    const hunt = ["simulate", "--protocol", "multi-paxos", "--seeds", "20", "--duration", "4 seconds"]
    const { code, out } = await output(programOf("../testing/campaign/planted.ts"), [
      ...hunt,
      "--nodes",
      "3",
      "--trace",
      "/nowhere/a.json",
    ])
    expect(code).toBe(1)
    expect(out).toMatch(/^Again: {3}(deno run|node) .*--seed/m)
    expect(out).toMatch(/^No trace: cannot write \/nowhere\/a\.json: there is no such file or directory/m)
  })

  it("simulates a program's own service, checked against its own handlers", async () => {
    const day = ["simulate", "--service", "tally", "--protocol", "raft", "--seed", "1", ...brief]
    expect(await output(programOf("tally.ts"), day)).toMatchObject({
      code: 0,
      out: expect.stringContaining("tally-raft, seed 1"),
    })
  })

  it("refuses flags that would have no effect", async () => {
    const schedule = `{"faulty":[],"strikes":[]}`
    const asked = [
      ["--seed", "1", "--trace", "a.json"],
      ["--seeds", "1", "--trace", "a.json"],
      ["--protocol", "paxos", "--schedule", schedule],
      ["--protocol", "paxos", "--seed", "1", "--seeds", "3"],
      ["--protocol", "paxos", "--seed", "1", "--keep-going"],
    ]
    const told = await Promise.all(asked.map(async (flags) => {
      const { code, err } = await command("simulate", ...flags)
      return [code, err.replace(/\s+/g, " ")]
    }))
    const one =
      "--trace writes a single file, but there are 38 protocols and services: choose one with --protocol or --service"
    expect(told).toEqual([
      [1, expect.stringContaining(one)],
      [1, expect.stringContaining(one)],
      [1, expect.stringContaining("--schedule is for a single day: add its --seed")],
      [1, expect.stringContaining("--seed repeats a single day: remove --seeds")],
      [1, expect.stringContaining("--seed repeats a single day: remove --keep-going")],
    ])
  })

  it("lists what can be simulated if the name is unknown", async () => {
    const { code, err } = await command("simulate", "--protocol", "key-value")
    expect(code).toBe(1)
    expect(err).toContain('there is no "key-value" to simulate; choose one of paxos, multi-paxos')
  })
})
