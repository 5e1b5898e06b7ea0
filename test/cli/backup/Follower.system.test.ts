/** A follower on real files and in virtual time, and what `--until` and `verify` make of its directory. */
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  utimesSync,
  writeFileSync,
} from "node:fs"
import { expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Metric, type Schema, Stream } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"
import { TestClock, TestConsole } from "effect/testing"
import { NoBackup } from "../../../src/cli/backup.ts"
import { Archive } from "../../../src/cli/backup/Archive.ts"
import { follow, type Node } from "../../../src/cli/backup/Follower.ts"
import { rewind } from "../../../src/cli/backup/rewind.ts"
import type { Until } from "../../../src/cli/backup/Until.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as MemoryLog from "../../../src/protocols/log/client/memory.ts"
import { NotConfirmed } from "../../../src/protocols/ReplicatedLog.ts"
import { toCommands } from "../../../src/replicated/machine/log/Chain.ts"
import * as Following from "../../../src/serve/backup/following.ts"
import { check } from "../../../src/serve/backup/Reader.ts"
import { capture } from "../../../src/serve/backup/route.ts"
import { MaxMemoryBytes } from "../../../src/serve/limits.ts"
import { fileOf, origin } from "../../serve/backup/fixture.ts"
import { command, platform } from "../inProcess.ts"
import { temporaryDirectory } from "../program.ts"

const now = Clock.currentTimeMillis
const pass = (seconds: number) => TestClock.adjust(1000 * seconds)
const warnings = Effect.map(TestConsole.errorLines, (lines) => lines.join("\n"))

/** The service's time stands still, and only the date moves. */
const writeSetAt = (dateMs: number, partLength = 1000) => {
  const head = { origin: "a", number: dateMs, seen: 0, nowMs: 1, dateOffsetMs: dateMs - 1, seed: 0, length: 0 }
  const nothing = { entries: 0, dueRows: 0, ordinal: 0, clients: [], transactions: [], services: [], published: [] }
  return toCommands({ head, ...nothing }, "-", partLength)
}

const makeNode = Effect.fnUntraced(function* (name: string, cluster = origin.cluster) {
  const log = yield* MemoryLog.make(NodeId.make(name))
  const state = { isCutOff: false, isDown: false, aheadMs: 0 }
  const readIndex = Effect.suspend(() => state.isCutOff ? Effect.fail(new NotConfirmed()) : log.readIndex)
  const { note, page } = yield* Following.make({ ...log, readIndex }, () => cluster)
  const node: Node = {
    ...{ name, cluster, decided: 0, note },
    page: (position) =>
      state.isDown ? new NoBackup({ problem: "down" }) : Effect.map(Effect.orDie(page(position)), (page) => ({
        ...page,
        sentMs: page.sentMs + state.aheadMs,
        confirmed: page.confirmed && { ...page.confirmed, timeMs: page.confirmed.timeMs + state.aheadMs },
      })),
  }
  return { log, node, state }
})

/** Two nodes, whose snapshot is the list of all commands. Each keeps about fifty slots for an archive. */
const makeWorld = Effect.gen(function* () {
  const [directory, a, b] = [`${temporaryDirectory()}/archive`, yield* makeNode("a"), yield* makeNode("b")]
  const all: Array<Schema.Json> = []
  const decide = Effect.fnUntraced(function* (commands: ReadonlyArray<Schema.Json>) {
    all.push(...commands)
    for (const { log, state } of [a, b]) if (!state.isCutOff) yield* Effect.forEach(commands, log.propose)
    yield* TestClock.adjust(10)
  })
  const backUp = Effect.fnUntraced(function* (file: string) {
    const bytes = fileOf(yield* capture(b.log), { time: new Date(yield* now).toISOString(), captureMs: 0 })
    writeFileSync(file, bytes)
    return yield* check(Stream.succeed(bytes))
  })
  const run = (keepMs?: number, nodes = [a.node, b.node]) =>
    Effect.scoped(
      Effect.flatMap(Archive.open(directory, origin.cluster, keepMs), (archive) =>
        follow(archive, {
          nodes: () => nodes,
          backUp,
        })),
    )
  const commandsAt = (until?: Until) =>
    Effect.map(
      rewind(directory, until),
      ({ decided: { slots, snapshot } }) => [...snapshot.parts.flatMap((part) => JSON.parse(part)), ...slots.flat()],
    )
  return {
    ...{ directory, a, b, all, decide, run, commandsAt },
    start: (keepMs?: number) => Effect.tap(Effect.forkChild(run(keepMs)), pass(1)),
    /** Writes, and returns the moment after that. */
    write: Effect.fnUntraced(function* (count = 1) {
      for (let done = 0; done < count; done++) yield* decide(writeSetAt(yield* now))
      return { timeMs: yield* now, commands: [...all] }
    }),
    compact: Effect.forEach(
      [a, b],
      ({ log }) => Effect.flatMap(log.readIndex, (end) => log.compact({ end, parts: [JSON.stringify(all)] })),
    ),
    verify: Effect.promise(() => command("backup", "verify", directory)),
    file: (kind: string, at: number) =>
      `${directory}/${readdirSync(directory).filter((name) => name.startsWith(kind)).sort().at(at)}`,
  }
}).pipe(Effect.provideService(MaxMemoryBytes, 50_000))

type World = Effect.Success<typeof makeWorld>
type Step = Effect.Effect<unknown, unknown, Effect.Services<ReturnType<World["run"]> | typeof makeWorld>>

const scenario = (name: string, body: (world: World) => Generator<Step, void>) =>
  it.effect(name, () =>
    Effect.flatMap(makeWorld, (world) => Effect.gen(() => body(world))).pipe(
      Effect.provide(platform),
      Effect.provideService(Metric.MetricRegistry, new Map()),
    ))

scenario("every moment comes back, across compaction, a restart and a change of node", function* (world) {
  const { a, all, commandsAt, compact, start, verify, write } = world
  yield* write(3)
  const first = yield* start()
  const moments = [yield* write(), yield* write(2)]
  yield* Effect.andThen(compact, pass(1))
  yield* Fiber.interrupt(first)
  moments.push(yield* write(5), yield* write(5))
  yield* Effect.andThen(compact, pass(60))
  a.state.isDown = true
  yield* start()
  for (const moment of moments) expect(yield* commandsAt(moment)).toEqual(moment.commands)
  expect(yield* commandsAt({ slot: 7 })).toEqual(all.slice(0, 7))
  expect(yield* warnings).toBe("")
  expect(yield* verify).toMatchObject({ code: 0, out: expect.stringContaining("(slots 3 to 16)") })
})

scenario(
  "an idle cluster advances what is covered, and other moments are refused",
  function* ({ commandsAt, start, write }) {
    const { commands } = yield* write(2)
    yield* Effect.andThen(start(), pass(3))
    expect(yield* commandsAt({ timeMs: 3000 })).toEqual(commands)
    for (const until of [{ timeMs: 5 }, { slot: 1 }]) {
      expect(yield* Effect.flip(commandsAt(until))).toContain(
        "before its first base",
      )
    }
    for (const until of [{ timeMs: 5000 }, { slot: 3 }]) {
      expect(yield* Effect.flip(commandsAt(until))).toContain(
        "after the last moment",
      )
    }
  },
)

scenario(
  "a later write set in parts is never completed, even with a stray one between",
  function* ({ all, commandsAt, decide, start }) {
    yield* start()
    yield* decide(writeSetAt(1000, 20))
    const parts = writeSetAt(1010, 20)
    expect(parts.length).toBeGreaterThan(2)
    yield* Effect.andThen(decide(parts.toSpliced(1, 0, ...writeSetAt(900))), pass(1))
    expect(yield* commandsAt({ timeMs: 1005 })).toEqual(all.slice(0, -1))
    expect(yield* commandsAt({ timeMs: 1015 })).toEqual(all)
  },
)

scenario(
  "neither a slow write nor a new base changes what a moment gave",
  function* ({ compact, decide, directory, file, start, write }) {
    yield* start(4000)
    yield* Effect.andThen(write(2), pass(2))
    const read = Effect.all([rewind(directory, { timeMs: 2500 }), rewind(directory, { slot: 2 })])
    const before = yield* read
    yield* Effect.andThen(compact, pass(2))
    yield* Effect.andThen(decide(writeSetAt(2400)), pass(1))
    expect(file("base", 1)).toContain("base-000000000002")
    expect(yield* read).toEqual(before)
  },
)

scenario("a node that is cut off is left, and covers no time", function* ({ a, b, commandsAt, start, write }) {
  yield* start()
  a.state.isCutOff = true
  const moment = yield* Effect.tap(write(), pass(1))
  expect(yield* commandsAt(moment)).toEqual(moment.commands)
  b.state.isDown = true
  expect(yield* Effect.flip(commandsAt(yield* Effect.tap(write(), pass(2))))).toContain("after the last moment")
  expect(yield* warnings).toMatch(/stands still .* node a: no quorum confirms/)
})

scenario("a wrong clock at the node that serves the log moves no moment", function* ({ a, commandsAt, start, write }) {
  yield* Effect.andThen(pass(60), start())
  const moments = []
  for (const aheadMs of [50_000, -50_000, 0]) {
    a.state.aheadMs = aheadMs
    moments.push(yield* write(), yield* Effect.tap(write(), pass(1)))
  }
  for (const moment of moments) expect(yield* commandsAt(moment)).toEqual(moment.commands)
  expect(yield* warnings).toContain("set the clocks")
})

scenario(
  "the lag of a dead follower grows, and its gap is reported everywhere",
  function* ({ commandsAt, compact, start, verify, write }) {
    const first = yield* start()
    const before = yield* Effect.tap(write(), pass(1))
    expect(yield* PrometheusMetrics.format()).toMatch(/^synod_backup_lag_seconds\{archive="\w+"\} [01]\b/m)
    yield* Fiber.interrupt(first)
    const within = yield* write(100)
    yield* Effect.andThen(compact, pass(90))
    expect(yield* PrometheusMetrics.format()).toMatch(/^synod_backup_lag_seconds\S+ 9\d\b/m)
    yield* start()
    const after = yield* Effect.tap(write(), pass(1))
    for (const moment of [before, after]) expect(yield* commandsAt(moment)).toEqual(moment.commands)
    for (const until of [within, { slot: 50 }]) expect(yield* Effect.flip(commandsAt(until))).toContain("is in a gap")
    expect(yield* warnings).toContain("a gap begins at 1970-01-01T00:00:02.000Z")
    expect(yield* verify).toMatchObject({ code: 1, out: expect.stringMatching(/GAP .* \(slots 1 to 101\)/) })
    expect(yield* PrometheusMetrics.format()).toMatch(/^synod_backup_gaps\S+ 1$/m)
  },
)

scenario("a node knows only the archives that it heard of last", function* ({ a: { log, node } }) {
  const from = yield* log.readIndex
  for (const archive of "abcdefghaij") yield* node.note({ archive, from, untilMs: 0, gaps: 0 })
  yield* pass(1)
  expect((yield* PrometheusMetrics.format()).match(/(?<=gaps\{archive=")\w/g)?.sort().join("")).toBe("adefghij")
})

scenario(
  "old files go, but none that the stated time needs, also after a restart without it",
  function* ({ commandsAt, directory, start, write }) {
    yield* Fiber.interrupt(yield* start(3100))
    yield* start()
    const moments = []
    for (let second = 0; second < 16; second++) {
      moments.push(yield* Effect.tap(write(), pass(1)))
      for (const moment of moments.slice(-3)) expect(yield* commandsAt(moment)).toEqual(moment.commands)
    }
    expect(yield* Effect.flip(commandsAt(moments[8]))).toContain("before its first base")
    expect(readdirSync(directory).filter((name) => /^(base|log)-/.test(name)).length).toBeLessThan(6)
  },
)

scenario(
  "a failed write ends the follower, and the next one drops the torn tail",
  function* ({ all, commandsAt, directory, file, start, verify, write }) {
    const first = yield* start()
    yield* Effect.andThen(write(), pass(1))
    mkdirSync(`${directory}/synod-manifest.partial`)
    yield* Effect.andThen(write(), pass(1))
    expect((yield* Effect.flip(Fiber.join(first))).message).toContain(`cannot write ${directory}`)
    rmSync(`${directory}/synod-manifest.partial`, { recursive: true })
    appendFileSync(file("log", -1), "half a li")
    expect(yield* commandsAt()).toEqual(all)
    yield* Effect.andThen(write(), start())
    expect(yield* commandsAt()).toEqual(all)
    expect(yield* verify).toMatchObject({ code: 0 })
  },
)

const flip = (path: string) => writeFileSync(path, readFileSync(path, "utf8").replace("synod 3", "synod 2"))

for (
  const [kind, at, harm, problem, restored] of [
    ["log", 0, rmSync, "it is missing", [false, true]],
    ["log", 0, flip, "it is damaged", [false, true]],
    ["log", -1, rmSync, "it is missing", [true, false]],
    ["log", -1, truncateSync, "it is cut short", [true, false]],
    ["base", 0, rmSync, "it is missing", [false, true]],
    ["base", -1, flip, "it is damaged", [true, true]],
  ] as const
) {
  scenario(
    `${kind} ${at} is named if ${problem}, and the rest is restored`,
    function* ({ commandsAt, file, start, verify, write }) {
      const first = yield* start(4000)
      const moments = [
        yield* Effect.tap(write(), Effect.andThen(write(), pass(4))),
        yield* Effect.tap(write(), pass(1)),
      ]
      yield* Fiber.interrupt(first)
      const name = file(kind, at).replace(/.*\//, "")
      harm(file(kind, at))
      expect(yield* verify).toMatchObject({ code: 1, out: expect.stringContaining(`${name}: ${problem}`) })
      for (const [index, moment] of moments.entries()) {
        expect(yield* Effect.catch(commandsAt(moment), Effect.succeed))
          .toEqual(restored[index] ? moment.commands : expect.stringContaining(name))
      }
      yield* start(60_000)
      const later = yield* Effect.tap(write(), pass(1))
      expect(yield* commandsAt(later)).toEqual(later.commands)
    },
  )
}

scenario(
  "a second follower, another cluster, another history and a lost manifest are refused",
  function* ({ directory, run, start, verify, write }) {
    const refusal = (...nodes: Array<Node>) => Effect.map(Effect.flip(run(undefined, nodes)), ({ message }) => message)
    const first = yield* start()
    yield* Effect.andThen(write(), pass(1))
    expect(yield* refusal()).toContain("already follows into it")
    yield* Fiber.interrupt(first)
    const restored = yield* makeNode("a", { ...origin.cluster, id: "0001", ancestors: ["7e57"] })
    expect(yield* refusal(restored.node)).toContain('it belongs to cluster "payments" (0001)')
    const older = yield* makeNode("a")
    expect(yield* refusal(older.node)).toContain("its log ends before")
    yield* older.log.propose("another")
    expect(yield* refusal(older.node)).toContain("its slot 0 differs")
    expect(yield* verify).toMatchObject({ code: 0 })
    rmSync(`${directory}/archive.json`)
    expect(yield* refusal()).toContain("archive.json is missing")
    expect(yield* verify).toMatchObject({ code: 1, err: expect.stringContaining("archive.json is missing") })
  },
)

scenario("nodes that say the same are named together", function* ({ run, start }) {
  yield* Fiber.interrupt(yield* start())
  const others = yield* Effect.forEach(["a", "b", "c"], (name) => makeNode(name, { ...origin.cluster, id: "0001" }))
  const { message } = yield* Effect.flip(run(undefined, others.map(({ node }) => node)))
  expect(message).toContain("each of the nodes a, b, c: it belongs to")
  expect(message.match(/new directory/g)).toHaveLength(1)
})

scenario("an older copy of the manifest costs no newer base", function* ({ directory, file, start, write }) {
  const first = yield* start(4000)
  const older = readFileSync(`${directory}/archive.json`)
  yield* Effect.andThen(write(), pass(4))
  yield* Fiber.interrupt(first)
  const newer = file("base", 1)
  expect(newer).toContain("base-000000000001")
  writeFileSync(`${directory}/archive.json`, older)
  yield* start(60_000)
  expect(file("base", 1)).toBe(newer)
  expect(yield* warnings).toContain("does not list base-000000000001")
})

scenario("an older copy of the manifest costs no moment that the nodes have dropped", function* (world) {
  const { commandsAt, compact, directory, file, start, verify, write } = world
  const first = yield* start(4000)
  yield* Effect.andThen(write(), pass(1))
  const older = readFileSync(`${directory}/archive.json`)
  const moments = [yield* Effect.tap(write(2), pass(3)), yield* Effect.tap(write(100), pass(1))]
  yield* Effect.andThen(compact, Fiber.interrupt(first))
  expect(file("log", 1)).toContain("log-000000000003")
  writeFileSync(`${directory}/archive.json`, older)
  yield* start(60_000)
  for (const moment of moments) expect(yield* commandsAt(moment)).toEqual(moment.commands)
  expect(yield* verify).toMatchObject({ code: 0 })
})

for (const [allPropose, end] of [[true, 2], [false, 0]] as const) {
  scenario(`nodes that come back get a new base only if they run calls again (${allPropose})`, function* (world) {
    const { a, file, run, write } = world
    yield* Effect.andThen(Effect.forkChild(run(undefined, [{ ...a.node, allPropose }])), pass(1))
    yield* Effect.andThen(write(2), pass(1))
    for (const isDown of [true, false]) {
      a.state.isDown = isDown
      yield* pass(1)
    }
    yield* Effect.andThen(write(), pass(2))
    expect(file("base", -1)).toContain(`base-00000000000${end}`)
  })
}

scenario("unlisted log beyond a gap stays, and is named", function* ({ compact, directory, file, start, write }) {
  yield* Fiber.interrupt(yield* start())
  const older = readFileSync(`${directory}/archive.json`)
  yield* Effect.andThen(write(100), compact)
  const second = yield* start()
  yield* Effect.andThen(write(), pass(1))
  yield* Fiber.interrupt(second)
  const [path, before] = [file("log", 0), readFileSync(file("log", 0))]
  writeFileSync(`${directory}/archive.json`, older)
  yield* start()
  expect(readFileSync(path)).toEqual(before)
  expect(yield* warnings).toContain("does not list log-000000000100")
})

for (const [state, harm] of [["lost", rmSync], ["damaged", flip]] as const) {
  scenario(`an old base stays while it stands in for a ${state} one`, function* ({ commandsAt, file, start, write }) {
    yield* start(4000)
    yield* Effect.andThen(write(), pass(5))
    const moment = yield* write()
    yield* Effect.andThen(write(), pass(1))
    const [old, harmed] = [file("base", 0), file("base", 1)]
    harm(harmed)
    yield* pass(2)
    expect(yield* commandsAt(moment)).toEqual(moment.commands)
    expect(yield* warnings).toContain(`Warning: ${harmed.replace(/.*\//, "")}`)
    yield* pass(5)
    expect([old, harmed]).not.toContain(file("base", 0))
  })
}

scenario("no gap is declared on the word of a node without a quorum", function* (world) {
  const { a, all, b, commandsAt, start, write } = world
  yield* Fiber.interrupt(yield* start())
  const moment = yield* write(100)
  yield* a.log.compact({ end: yield* a.log.readIndex, parts: [JSON.stringify(all)] })
  a.state.isCutOff = b.state.isDown = true
  yield* Effect.andThen(start(), pass(15))
  a.state.isCutOff = b.state.isDown = false
  yield* pass(1)
  expect(yield* commandsAt(moment)).toEqual(moment.commands)
})

scenario("a base that the log has not reached is pointed out", function* ({ all, b, commandsAt, file, start, write }) {
  yield* Effect.andThen(start(4000), write())
  yield* Effect.andThen(b.log.propose("ahead"), pass(4))
  expect(yield* commandsAt()).toEqual(all)
  expect(yield* warnings).toContain(`pass --from ${file("base", 1)}`)
})

for (const isIdle of [false, true]) {
  scenario(`each older copy of the manifest gives the latest moment (idle at the end: ${isIdle})`, function* (world) {
    const { all, commandsAt, compact, directory, start, write } = world
    const copies: Array<Uint8Array> = []
    const live = Effect.fnUntraced(function* (seconds: number, writes: number) {
      const follower = yield* start(2000)
      for (let second = 0; second < seconds; second++) {
        copies.push(readFileSync(`${directory}/archive.json`))
        yield* Effect.andThen(write(writes), pass(1))
      }
      yield* Fiber.interrupt(follower)
    })
    // Old files go, a gap follows, and more go.
    yield* live(5, 1)
    yield* Effect.andThen(write(100), compact)
    yield* live(5, isIdle ? 0 : 1)
    for (const copy of copies) {
      writeFileSync(`${directory}/archive.json`, copy)
      expect(yield* commandsAt()).toEqual(all)
    }
    writeFileSync(`${directory}/archive.json`, copies[0]!)
    yield* live(1, 1)
    expect(yield* commandsAt()).toEqual(all)
  })
}

scenario("damage in unlisted log is named, and no follower overwrites that file", function* (world) {
  const { all, commandsAt, directory, file, start, verify, write } = world
  const first = yield* start()
  const older = readFileSync(`${directory}/archive.json`)
  yield* Effect.repeat(Effect.andThen(write(), pass(1)), { times: 1 })
  yield* Fiber.interrupt(first)
  const path = file("log", 0)
  const contents = () => readdirSync(directory).map((name) => readFileSync(`${directory}/${name}`, "utf8"))
  for (const expected of ["slots 0 to 0 cannot be read", "later log than archive.json lists"]) {
    writeFileSync(`${directory}/archive.json`, older)
    flip(path)
    expect(yield* verify).toMatchObject({ code: 1, out: expect.stringContaining(expected) })
    expect(`${yield* Effect.catch(commandsAt(), Effect.succeed)} ${yield* warnings}`).toContain(expected)
  }
  const before = readFileSync(path, "utf8")
  yield* start()
  expect(contents()).toContain(before)
  expect(yield* commandsAt()).toEqual(all)
})

scenario("unlisted log beyond a gap survives a new segment at its slot", function* (world) {
  const { all, commandsAt, directory, file, start, write } = world
  yield* Fiber.interrupt(yield* start())
  const older = readFileSync(`${directory}/archive.json`)
  for (let segment = 0; segment < 2; segment++) yield* Effect.andThen(write(), Effect.flatMap(start(), Fiber.interrupt))
  const [path, before] = [file("log", 1), readFileSync(file("log", 1))]
  rmSync(file("log", 0))
  writeFileSync(`${directory}/archive.json`, older)
  expect(yield* commandsAt()).toEqual([])
  expect(yield* warnings).toContain("log-000000000001: it has later log")
  yield* Effect.andThen(write(), start())
  expect([readFileSync(path), yield* commandsAt()]).toEqual([before, all])
})

scenario("a base of another cluster is never restored", function* ({ commandsAt, file, start }) {
  yield* Fiber.interrupt(yield* start())
  const cluster = { ...origin.cluster, id: "0001" }
  const foreign = fileOf(yield* capture((yield* makeNode("a")).log), {
    cluster,
    time: new Date(0).toISOString(),
    captureMs: 0,
  })
  writeFileSync(file("base", 0), foreign)
  expect(yield* Effect.flip(commandsAt())).toContain("another backup has taken its place")
})

for (const kind of ["base", "log"]) {
  for (const isRunning of [false, true]) {
    scenario(`a wrong bit in the last ${kind} brings a new base (while it runs: ${isRunning})`, function* (world) {
      const { all, commandsAt, file, start, write } = world
      yield* write()
      const first = yield* start()
      yield* Effect.andThen(write(), pass(1))
      if (!isRunning) yield* Fiber.interrupt(first)
      flip(file(kind, 0))
      // The system's clock may not have ticked since the follower's own write.
      utimesSync(file(kind, 0), 1, 1)
      yield* isRunning ? pass(1) : start()
      yield* Effect.andThen(write(), pass(1))
      expect(yield* commandsAt()).toEqual(all)
      expect(yield* warnings).toContain("is missing or damaged, so a new base follows")
    })
  }
}

scenario("damage that leaves no trace in a file's time is found within an hour", function* (world) {
  const { directory, file, start, write } = world
  yield* Effect.andThen(write(), Effect.flatMap(start(), Fiber.interrupt))
  utimesSync(file("base", 0), 1, 1)
  yield* Effect.scoped(Effect.gen(function* () {
    const archive = yield* Archive.open(directory, origin.cluster)
    expect(yield* archive.lost).toBeUndefined()
    flip(file("base", 0))
    utimesSync(file("base", 0), 1, 1)
    yield* pass(3600)
    expect(yield* archive.lost).toMatch(/^base-/)
  }))
})
