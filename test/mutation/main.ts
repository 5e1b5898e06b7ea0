/** Measures how many mutants of the logs and of views simulated days find. README.md says how. */
import { createHash } from "node:crypto"
import { writeFileSync } from "node:fs"
import { availableParallelism } from "node:os"
import { join } from "node:path"
import process from "node:process"
import * as NodeChildProcessSpawner from "@effect/platform-node-shared/NodeChildProcessSpawner"
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import * as NodePath from "@effect/platform-node-shared/NodePath"
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import * as NodeStdio from "@effect/platform-node-shared/NodeStdio"
import * as NodeTerminal from "@effect/platform-node-shared/NodeTerminal"
import { Console, Effect, Layer, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { boolean, count, countOr } from "../../src/cli/command/flags.ts"
import { counted } from "../../src/internal/counted.ts"
import { copyForDays, copyForTests, mutants as all } from "./copy.ts"
import { Hunt } from "./Hunt.ts"
import { keyOf, type Mutant } from "./instrument.ts"
import { formatMutant, formatResult, isUnexplained, report, type Result } from "./report.ts"
import { isHarmless, isSafe, readExcuses } from "./survivors.ts"
import { type Batch, failures } from "./tests.ts"
import { startWorkers } from "./workers.ts"

/** A sample that stays nearly the same when the sources change. */
const sampleOf = (mutants: ReadonlyArray<Mutant>, size: number): ReadonlyArray<Mutant> => {
  const rank = (mutant: Mutant) => createHash("sha256").update(keyOf(mutant)).digest().readUInt32BE()
  return mutants.toSorted((a, b) => rank(a) - rank(b)).slice(0, size).sort((a, b) => a.id - b.id)
}

interface Options {
  readonly days: number
  readonly tries: number
  readonly jobs: number
  readonly subjects: ReadonlyArray<string>
}

/** A mutant that is listed as harmless gets this many days, as a check of the list. */
const triesIfHarmless = 2

/** How many days each mutant has had after each round. What one round finds guides the next. */
const roundsUpTo = (tries: number): ReadonlyArray<number> =>
  tries <= 1 ? [1] : [...roundsUpTo(Math.floor(tries / 2)), tries]

/** Simulates days with each mutant. Returns whether the list explains all survivors. */
const measure = Effect.fnUntraced(function* (mutants: ReadonlyArray<Mutant>, { days, jobs, subjects, tries }: Options) {
  const directory = copyForDays()
  yield* Console.error(`${mutants.length} of ${all.length} mutants; results are kept in ${directory}`)
  const hunt = new Hunt(directory, yield* startWorkers(directory, jobs))
  const planned = Array.from({ length: days }, (_, seed) => subjects.map((subject) => ({ subject, seed }))).flat()
  const originals = yield* hunt.originals(planned)
  const resultsOf = (some: ReadonlyArray<Mutant>): ReadonlyArray<Result> => {
    const excuses = readExcuses()
    return some.map((mutant) => ({ ...hunt.outcome(mutant, originals), mutant, excuse: excuses.get(keyOf(mutant)) }))
  }
  for (const round of roundsUpTo(tries)) {
    const left = resultsOf(mutants).filter(({ fate }) => fate === "survived")
    yield* Console.error(`${left.length} mutants are left, and get up to ${counted(round, "day")}`)
    yield* Effect.forEach(
      left,
      ({ excuse, mutant }) =>
        hunt.pursue(mutant, originals, isHarmless(excuse) ? Math.min(round, triesIfHarmless) : round),
      { concurrency: jobs },
    )
    writeFileSync(join(directory, "results.txt"), resultsOf(all).map((result) => `${formatResult(result)}\n`).join(""))
  }
  const results = resultsOf(mutants)
  yield* Console.log(report(results))
  for (const key of new Set(readExcuses().keys()).difference(new Set(all.map(keyOf)))) {
    yield* Console.log(`survivors/ lists a mutant that is gone: ${key}`)
  }
  return !results.some(isUnexplained)
}, Effect.scoped)

/** Runs the tests at some paths with their mutants. Returns whether they fail with every one. */
const test = Effect.fnUntraced(function* (batches: ReadonlyArray<Batch>) {
  const directory = copyForTests()
  let failsAlways = true
  for (const batch of batches) {
    const failed = yield* failures(directory, batch)
    for (const mutant of batch.mutants) {
      yield* Console.log(`${formatMutant(mutant)}\n    ${failed.get(mutant.id) ?? "NO TEST fails"}`)
      failsAlways &&= failed.has(mutant.id)
    }
  }
  return failsAlways
}, Effect.catchTag("BrokenTest", ({ message }) => Effect.as(Console.error(message), false)))

/** The mutants for which the list names a test, by that test. */
const listedBatches = (mutants: ReadonlyArray<Mutant>): ReadonlyArray<Batch> => {
  const excuses = readExcuses()
  const byTest = Map.groupBy(mutants, (mutant) => {
    const excuse = excuses.get(keyOf(mutant))
    return excuse !== undefined && "test" in excuse ? excuse.test : undefined
  })
  return [...byTest].flatMap(([path, mutants]) => path === undefined ? [] : [{ paths: [path], mutants }])
}

const repeated = (name: string, what: string) => Flag.String(name).pipe(Flag.withDescription(what), Flag.atLeast(0))

const mutate = Command.make(
  "mutate",
  {
    words: Argument.String("words").pipe(
      Argument.withDescription("Only mutants whose file or name contains one of these, such as raft/election.ts"),
      Argument.variadic(),
    ),
    sample: count("sample", "COUNT", "Only this many of them").pipe(Flag.optional),
    onlyUnsafe: boolean("unsafe", "Leave out the mutants that survivors/ lists as harmless or safe"),
    days: countOr(100, "days", "COUNT", "The days per subject"),
    tries: countOr(100, "tries", "COUNT", "The most days per mutant, of all subjects together"),
    jobs: countOr(availableParallelism(), "jobs", "COUNT", "How many mutants run at once"),
    subjects: repeated("protocol", "Simulate this subject; may be repeated (default: the three logs and views)"),
    lists: boolean("list", "Only print the mutants"),
    verifies: boolean("verify", "Simulate nothing, but check that the tests in survivors/ fail with their mutants"),
    tests: repeated("test", "Simulate nothing, but print which test at this path fails; may be repeated"),
    maxMs: count("within", "MS", "With --test: leave out tests that take more CPU time").pipe(Flag.optional),
  },
  Effect.fnUntraced(
    function* ({ lists, maxMs, onlyUnsafe, sample, subjects: given, tests, verifies, words, ...sizes }) {
      const excuses = readExcuses()
      const named = all.filter((one) => words.length === 0 || words.some((word) => keyOf(one).includes(word)))
        .filter((one) => !(onlyUnsafe && isSafe(excuses.get(keyOf(one)))))
      const mutants = sampleOf(named, Option.getOrElse(sample, () => Infinity))
      const subjects = given.length > 0 ? given : ["multi-paxos", "raft", "viewstamped", "views"]
      const isWell = yield* mutants.length === 0
        ? Effect.as(Console.error(`no mutant has any of these in its file or name: ${words.join(", ")}`), false)
        : lists
        ? Effect.as(Console.log(mutants.map(formatMutant).join("\n")), true)
        : verifies
        ? test(listedBatches(mutants))
        : tests.length > 0
        ? test([{ paths: tests, mutants, maxMs: Option.getOrUndefined(maxMs) }])
        : measure(mutants, { ...sizes, subjects })
      if (!isWell) process.exitCode = 1
    },
  ),
)

const platform = Layer.provideMerge(
  NodeChildProcessSpawner.layer,
  Layer.mergeAll(NodeFileSystem.layer, NodePath.layer, NodeStdio.layer, NodeTerminal.layer),
)

NodeRuntime.runMain(Effect.provide(Command.run(mutate, { version: "" }), platform))
