/** `synod explore`, within this process. */
import process from "node:process"
import { expect, it } from "@effect/vitest"
import { Effect, FileSystem } from "effect"
import { TestConsole } from "effect/testing"
import { sequencer } from "../../examples/fixed-sequencer.ts"
import { run } from "../../src/cli/command.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import { Raft } from "../../src/protocols/mod.ts"
import type { AnyProtocol, Protocol } from "../../src/protocols/Protocol.ts"
import { Trace } from "../../src/trace/mod.ts"
import { mutants } from "../protocols/generic/mutants.ts"
import { command, platform } from "./inProcess.ts"

/** Runs the command in a program with these protocols. */
const explore = Effect.fnUntraced(function* (protocols: ReadonlyArray<AnyProtocol>, ...args: ReadonlyArray<string>) {
  yield* Effect.addFinalizer(() => Effect.sync(() => process.exitCode = undefined))
  yield* Effect.provideService(run(["explore", ...args]), Extensions, { services: [], subjects: [], protocols })
  return { code: process.exitCode, out: (yield* TestConsole.logLines).join("\n") }
}, Effect.provide(platform))

const mine = { ...Raft.raft, name: "mine" }

const careless: Protocol = {
  ...Raft.raft,
  name: "careless",
  engineOf: (options) => Raft.raft.engineOf({ ...options, quorums: { phase1: 2, phase2: 1 } }),
}

it.effect("without --protocol, a program explores its own protocols, and prints a line of JSON per world", () =>
  Effect.gen(function* () {
    const { code, out } = yield* explore([mine], "--world", "timers", "--nodes", "2", "--json")
    expect(out.split("\n").map((line) => JSON.parse(line))).toMatchObject([
      {
        protocol: "mine",
        world: "timers",
        verdict: "holds",
        properties: expect.arrayContaining(["a command is decided"]),
      },
      { verdict: "holds", worlds: 1, explored: 1, unproven: [] },
    ])
    expect(code).toBe(0)
  }))

it.effect("a violation ends the run with its steps, the worlds that are left, and a trace", () =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const file = `${yield* files.makeTempDirectoryScoped()}/found.json`
    const { code, out } = yield* explore([careless], "--trace", file)
    expect(out).toContain("a · Raft: its timer Election fires")
    expect(out).toContain("Violated in careless, takeover. That leaves 9 worlds unexplored.")
    expect(out).toContain(`synod trace ${file}`)
    expect((yield* Trace.decode(yield* files.readFileString(file))).verdict?.title).toContain("durability")
    expect(code).toBe(1)
  }).pipe(Effect.provide(platform)))

it.effect("a pass names the messages that were never sent, and points to the guided search", () =>
  Effect.gen(function* () {
    const { out } = yield* explore([mine], "--world", "timers", "--nodes", "2")
    expect(out).toMatch(/In these worlds, no role of mine has sent .*PreVote/)
    expect(out).not.toMatch(/has sent .*Append/)
    expect(out).toContain("use synod check.\nEvery property holds in 1 world.")
  }))

it.effect("a violation shows the changed paths of long values, and ends with its explanation", () =>
  Effect.gen(function* () {
    const { out } = yield* explore([mutants["commits at once"]], "--world", "duel")
    expect(out).toMatch(/^ +history\.commands\S+\.status: "committed" → "executed"$/m)
    expect(out).toMatch(/^What happened: . executed . without .*claim orderedAt: "execution"\.$/m)
  }))

it.effect("a search that is cut short says so, and has an exit code of its own", () =>
  Effect.gen(function* () {
    const { code, out } = yield* explore([], "--protocol", "paxos", "--world", "duel", "--max-states", "50")
    expect(out).toContain("paxos, duel: not exhausted. Raise --max-states")
    expect(out).not.toContain("holds")
    expect(code).toBe(2)
  }))

it.effect("a world in which nothing happens proves nothing, but a claim that is not kept is a violation", () =>
  Effect.gen(function* () {
    const boastful = { ...sequencer, failOver: true }
    expect(yield* explore([boastful], "--world", "takeover", "--commands", "1")).toMatchObject({
      code: 2,
      out: expect.stringContaining('too small to reach "a second node leads"'),
    })
    expect(yield* explore([boastful])).toMatchObject({ code: 1, out: expect.stringContaining("claim failOver: false") })
  }))

it.effect("a world proves nothing if no run goes on after a restart, and its report says what it leaves out", () =>
  Effect.gen(function* () {
    // No replica stands after the first term.
    const weary: Protocol = {
      ...Raft.raft,
      name: "weary",
      engineOf: (options) => {
        const replica = Raft.makeReplica(options)
        const role: typeof replica = {
          ...replica,
          handle: (state, stimulus, situation) =>
            state.term > 0 && state.mode._tag === "PreCandidate"
              ? undefined
              : replica.handle(state, stimulus, situation),
        }
        return { ...Raft.raft.engineOf(options), role }
      },
    }
    const { code, out } = yield* explore([weary], "--world", "leader-crash")
    expect(out).toContain('too small to reach "a slot is decided after a has restarted"')
    expect(out).toMatch(
      /Left out: .*within a node and for messages to a or c \(these arrive at once\); forwarded requests/,
    )
    expect(code).toBe(2)
  }))

it.effect("the world of progress says that it does not look for runs that get stuck", () =>
  Effect.gen(function* () {
    const { out } = yield* explore([], "--protocol", "paxos", "--world", "progress")
    expect(out).toMatch(/Left out: .*runs that get stuck/)
  }))

it.effect("a world says which of the given flags it ignores", () =>
  Effect.gen(function* () {
    const flags = ["--protocol", "caspaxos", "--crashes", "3", "--commands", "1", "--max-states", "50"]
    const { out } = yield* explore([], ...flags, "--json")
    expect(out.split("\n").map((line) => JSON.parse(line))).toEqual(expect.arrayContaining([
      expect.objectContaining({ world: "reads", ignored: ["--commands", "--crashes"] }),
      expect.objectContaining({ world: "timers", ignored: ["--crashes"] }),
      expect.objectContaining({ world: "duel", ignored: [] }),
    ]))
    expect((yield* explore([], ...flags, "--world", "reads")).out).toContain(
      "This world ignores --commands and --crashes.",
    )
  }))

it.effect("a guided search prints the flags that find its violation again, and draws it", () =>
  Effect.gen(function* () {
    const files = yield* FileSystem.FileSystem
    const file = `${yield* files.makeTempDirectoryScoped()}/found.json`
    const first = yield* explore([careless], "--search", "guided", "--seed", "7", "--commands", "1", "--trace", file)
    const flags = "--search guided --protocol careless --world elections --seed 7 --commands 1"
    expect(first).toMatchObject({ code: 1, out: expect.stringContaining(`with: explore ${flags}\n`) })
    expect((yield* Trace.decode(yield* files.readFileString(file))).verdict?.title).toContain("durability")
    const { out } = yield* explore([careless], ...flags.split(" "))
    const transcripts = out.match(/is violated after .*?Violated in/gs)
    expect(transcripts).toEqual([expect.any(String), transcripts?.[0]])
  }).pipe(Effect.provide(platform)))

it.effect("a guided search that finds nothing proves nothing, and says what it has reached", () =>
  Effect.gen(function* () {
    const flags = ["--search", "guided", "--max-states", "200"]
    const json = yield* explore([mine], ...flags, "--json")
    const verdict = "not exhausted"
    expect(json.out.split("\n").map((line) => JSON.parse(line))).toMatchObject([
      ...["elections", "mixed", "free"].map((world) => ({ world, verdict, states: 200, guided: { seed: 0 } })),
      { verdict, worlds: 3, unproven: { length: 3 } },
    ])
    const { code, out } = yield* explore([mine], ...flags, "--world", "timers")
    expect(out).toContain("  reached: a command is decided")
    expect(out).toContain("No violation was found in 1 world, but a guided search proves nothing.")
    expect(code).toBe(2)
  }))

it.each([
  [["--seed", "1"], "--seed needs --search guided"],
  [["--search", "guided", "--serve"], "Leave out --search guided"],
])("the flags %j do not go together", async (args, problem) => {
  expect((await command("explore", "--protocol", "raft", ...args)).err).toContain(problem)
})

it.each([
  [[], "choose a protocol with --protocol: paxos, multi-paxos"],
  [["--service", "Shop"], "use synod check --service"],
  [["--protocol", "zab"], 'this program has no protocol "zab"'],
  [["--protocol", "paxos", "--world", "takeover"], 'it has no world "takeover"; choose one of progress, duel'],
  [["--protocol", "raft", "--world", "elections"], 'its world "elections" has no end; add --search guided'],
  [["--protocol", "paxos", "--nodes", "12"], "give 1 to 9 nodes"],
])("explore %j is refused", async (args, problem) => {
  expect(await command("explore", ...args)).toMatchObject({ code: 1, out: "", err: expect.stringContaining(problem) })
})
