/** Measures how many mutants of the logs and of views simulated days find. README.md says how. */
import { createHash } from "node:crypto"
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
import { type Copy, copyTests, makeCopy } from "./copy.ts"
import { hunt, originalsOf, Outcome } from "./hunt.ts"
import type { Mutant } from "./instrument.ts"
import { Journal } from "./Journal.ts"
import { formatMutant, formatResult, isUnexplained, report, type Result } from "./report.ts"
import { excuseOf, outdated } from "./survivors.ts"
import { firstFailure } from "./tests.ts"

const keyOf = ({ file, name }: Mutant): string => `${file} ${name}`

/** A sample that stays nearly the same when the sources change. */
const sampleOf = (mutants: ReadonlyArray<Mutant>, size: number): ReadonlyArray<Mutant> => {
  const rank = (mutant: Mutant) => createHash("sha256").update(keyOf(mutant)).digest().readUInt32BE()
  return mutants.toSorted((a, b) => rank(a) - rank(b)).slice(0, size).sort((a, b) => a.id - b.id)
}

interface Options {
  readonly days: number
  readonly jobs: number
  readonly subjects: ReadonlyArray<string>
}

/** Simulates days with each mutant. Returns whether the list explains all survivors. */
const measure = Effect.fnUntraced(function* (copy: Copy, mutants: ReadonlyArray<Mutant>, options: Options) {
  const { days, jobs, subjects } = options
  yield* Console.error(`${mutants.length} of ${copy.mutants.length} mutants; results are kept in ${copy.directory}`)
  const all = Array.from({ length: days }, (_, seed) => subjects.map((subject) => ({ subject, seed }))).flat()
  const originals = yield* originalsOf(copy, all)
  const journal = new Journal(join(copy.directory, `${[days, ...subjects].join("-")}.jsonl`), Outcome)
  const results = yield* Effect.forEach(
    mutants,
    (mutant) =>
      journal.remember(keyOf(mutant), hunt(copy, mutant, originals, days)).pipe(
        Effect.map((outcome): Result => ({ ...outcome, mutant, excuse: excuseOf(mutant) })),
        Effect.tap((result) => Console.error(formatResult(result))),
      ),
    { concurrency: jobs },
  )
  yield* Console.log(report(results))
  for (const entry of outdated(copy.mutants)) yield* Console.log(`survivors/ lists a mutant that is gone: ${entry}`)
  return !results.some(isUnexplained)
})

/** Runs the tests that `pathsOf` names with each mutant. Returns whether they fail with every one. */
const test = Effect.fnUntraced(
  function* (copy: Copy, mutants: ReadonlyArray<Mutant>, pathsOf: (mutant: Mutant) => ReadonlyArray<string>) {
    copyTests(copy)
    const tested = mutants.filter((mutant) => pathsOf(mutant).length > 0)
    for (const path of new Set(tested.flatMap(pathsOf))) {
      const broken = firstFailure(copy, [path])
      if (broken !== undefined) return yield* Effect.as(Console.error(`${broken} fails without a mutant`), false)
    }
    const failures = yield* Effect.forEach(tested, (mutant) =>
      Effect.tap(
        Effect.sync(() => firstFailure(copy, pathsOf(mutant), mutant)),
        (failure) => Console.log(`${formatMutant(mutant)}\n    ${failure ?? "NO TEST"} fails`),
      ))
    return failures.every((failure) => failure !== undefined)
  },
)

const listedTest = (mutant: Mutant): ReadonlyArray<string> => {
  const excuse = excuseOf(mutant)
  return excuse !== undefined && "test" in excuse ? [excuse.test] : []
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
    days: countOr(100, "days", "COUNT", "The most days per mutant"),
    jobs: countOr(availableParallelism(), "jobs", "COUNT", "How many mutants run at once"),
    subjects: repeated("protocol", "Simulate this subject; may be repeated (default: the three logs and views)"),
    lists: boolean("list", "Only print the mutants"),
    verifies: boolean("verify", "Simulate nothing, but check that the tests in survivors/ fail with their mutants"),
    tests: repeated("test", "Simulate nothing, but print which test at this path fails; may be repeated"),
  },
  Effect.fnUntraced(function* ({ days, jobs, lists, sample, subjects: given, tests, verifies, words }) {
    const copy = makeCopy()
    const named = copy.mutants.filter((one) => words.length === 0 || words.some((word) => keyOf(one).includes(word)))
    const mutants = sampleOf(named, Option.getOrElse(sample, () => Infinity))
    const subjects = given.length > 0 ? given : ["multi-paxos", "raft", "viewstamped", "views"]
    const isWell = yield* mutants.length === 0
      ? Effect.as(Console.error(`no mutant has any of these in its file or name: ${words.join(", ")}`), false)
      : lists
      ? Effect.as(Console.log(mutants.map(formatMutant).join("\n")), true)
      : verifies || tests.length > 0
      ? test(copy, mutants, verifies ? listedTest : () => tests)
      : measure(copy, mutants, { days, jobs, subjects })
    if (!isWell) process.exitCode = 1
  }),
)

const platform = Layer.provideMerge(
  NodeChildProcessSpawner.layer,
  Layer.mergeAll(NodeFileSystem.layer, NodePath.layer, NodeStdio.layer, NodeTerminal.layer),
)

NodeRuntime.runMain(Effect.provide(Command.run(mutate, { version: "" }), platform))
