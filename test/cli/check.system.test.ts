/** `synod check`, as a program with its workers. */
import { readdirSync, readFileSync } from "node:fs"
import { expect, it } from "@effect/vitest"
import { command } from "./inProcess.ts"
import { execute, output, synod, temporaryDirectory } from "./program.ts"

const slipped = new URL("slipped.ts", import.meta.url).pathname
const boxOffice = new URL("../../examples/first-service/invariants.ts", import.meta.url).pathname

/** Checks a program that has a bug. */
const finding = async (program: string, ...flags: ReadonlyArray<string>) => {
  const cwd = temporaryDirectory()
  const { code, err, out } = await output(program, ["check", ...flags], cwd)
  expect(code, err).toBe(1)
  const again = () => execute("sh", ["-c", String(/^Again: +(.*)/m.exec(err)?.[1])], { cwd })
  return { again, err, out, traces: readdirSync(cwd).map((file) => readFileSync(`${cwd}/${file}`, "utf8")) }
}

it("finds a vote that is written lazily, with its steps, a trace and a command that repeats it", async () => {
  const { again, out, traces } = await finding(slipped, "--protocol", "lazy-vote", "--only", "exhaustive")
  const headline = `"each round has one leader" is violated after 7 steps`
  expect(out).toContain(headline)
  expect(out).toContain("5  c crashes and restarts\n")
  expect(out).not.toContain("votedFor")
  expect(traces).toEqual([expect.stringContaining("each round has one leader")])
  expect(await again()).toMatchObject({ code: 1, out: expect.stringContaining(headline) })
})

it("finds a leader that counts an answer of an earlier term, and prints states on request", async () => {
  const { out } = await finding(slipped, "--protocol", "stale-answers", "--only", "exhaustive", "--states")
  expect(out).toContain("stale-answers, late-answers: violated")
  expect(out).toContain("votedFor")
})

it("names a guided finding and its command before it has been shrunk", async () => {
  const { again, err, out } = await finding(slipped, "--protocol", "deaf", "--only", "guided", "--json")
  expect(err).toMatch(/\(guided\), failed:\n {2}"no handler fails" is violated\nAgain: /)
  expect((await again()).out).toContain(JSON.parse(out).finding.what)
})

it("names the conformance test that fails, with its trace", async () => {
  const { out, traces } = await finding(slipped, "--protocol", "deaf", "--only", "conformance")
  expect(out).toMatch(/deaf, conformance, failed:\n.*\(in memory, seed 1\)/)
  expect(out).toMatch(/Picture: .* trace deaf-conformance\.trace\.json\s*$/)
  expect(traces).toEqual([expect.stringContaining("it takes no votes")])
})

it("checks a program's own services without a flag, and leaves their states out", async () => {
  const { out, traces } = await finding(boxOffice)
  expect(out).toMatch(/"a guest holds at most one seat" is broken\n.*\n.*BoxOffice\.Hold/)
  expect(out).not.toContain("The state of")
  expect(traces).toHaveLength(1)
})

it("names what it has proven and where, and says that it ran nothing else", async () => {
  const { code, out } = await synod("check", "--only", "exhaustive", "--protocol", "paxos", "--nodes", "2", "--json")
  expect(JSON.parse(out)).toMatchObject({
    verdict: "passed",
    proven: ["agreement", "progress (in some run)", "duel", "comeback", "timers"].map((it) =>
      expect.stringContaining(it)
    ),
    searched: [],
    notJudged: expect.arrayContaining(["every search but --only exhaustive"]),
  })
  expect(code).toBe(0)
})

it("explore counts the same with its workers as in one process", async () => {
  const flags = ["explore", "--protocol", "raft", "--json"]
  const [shared, alone] = (await Promise.all([synod(...flags), command(...flags)]))
    .map(({ out }) => out.replace(/"(elapsedMs|statesPerSecond)":\d+/g, ""))
  expect(shared).toContain('"verdict":"holds","worlds":11')
  expect(shared).toBe(alone)
})

it("ends although a handler never does, shows progress in a pipe, and does not pass", async () => {
  const { code, err, out } = await output(slipped, ["check", "--protocol", "looping", "--minutes", "0.05"])
  expect(err).toMatch(/^0 of 3 s: 0 of \d+ worlds/)
  expect(out).toContain("Not finished:\n  looping, progress: out of time")
  expect(out).not.toContain("Proven")
  expect(code).toBe(2)
})
