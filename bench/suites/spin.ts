/**
 * Synod's explorer and the model checker SPIN, on the same world.
 *
 * @module
 */
import { Duration, Effect } from "effect"
import { output, ProcessFailed } from "../../src/internal/Process.ts"
import type { SuiteReport } from "../../src/testing/compare/report/Report.ts"
import { Effort } from "../harness/Effort.ts"
import { platform } from "../harness/platform.ts"
import { progress } from "../harness/Progress.ts"
import type { Suite } from "../harness/Suite.ts"
import { temporaryDirectory } from "../harness/temporaryDirectory.ts"
import { versionOf } from "../harness/versionOf.ts"

const states = 331_501

/** A way to check the world: a shell command that builds a checker, and one that runs it. */
interface Checker {
  readonly name: string
  readonly build: string
  readonly run: string
}

const pan = (name: string, file: string, flags: string): Checker => ({
  name,
  build: `spin -a "$SOURCES/paxos.pml" && gcc -O3 -DSAFETY -DNOREDUCE ${flags} -o ${file} pan.c`,
  run: `./${file} -m100000 -w20`,
})

const checkers: ReadonlyArray<Checker> = [
  { name: "Synod", build: "true", run: 'cd "$SOURCES" && "$DENO" run exploreMain.ts' },
  pan("SPIN, depth first", "depth", ""),
  pan("SPIN, breadth first", "breadth", "-DBFS"),
]

/** Runs a shell command in a directory, since SPIN writes its files where it runs. */
const shell = Effect.fnUntraced(function* (directory: string, line: string) {
  const env = { SOURCES: `${Deno.cwd()}/bench/spin`, DENO: Deno.execPath() }
  const [time, text] = yield* Effect.timed(
    output({ command: "sh", args: ["-c", `cd "$0" && ${line}`, directory], env }),
  )
  return { text, seconds: Duration.toSeconds(time) }
})

const check = Effect.fnUntraced(function* (directory: string, checker: Checker) {
  const { seconds, text } = yield* shell(directory, checker.run)
  if (!text.includes("errors: 0") || !text.includes(`${states} states, stored`)) {
    return yield* new ProcessFailed({
      command: checker.run,
      problem: `expected ${states} states and no error:\n${text}`,
    })
  }
  return { checker, seconds, perSecond: states / Number(/elapsed time (\S+)/.exec(text)?.[1]) }
})

const median = (all: ReadonlyArray<number>): number => all.toSorted((a, b) => a - b)[all.length >> 1] ?? 0

const measure = Effect.gen(function* () {
  const directory = yield* temporaryDirectory
  if (yield* Effect.isFailure(shell(directory, "spin -V && gcc --version"))) {
    return { sections: [], notes: ["Skipped: SPIN or gcc is not installed. Run `apt-get install spin gcc`."] }
  }
  const version = yield* versionOf("spin", "-V")
  const rounds = (yield* Effort) === "quick" ? 1 : 9
  yield* progress("compiling SPIN's checkers")
  const builds = yield* Effect.forEach(checkers, ({ build }) => shell(directory, build))
  yield* progress("exploring")
  const runs = yield* Effect.replicateEffect(Effect.forEach(checkers, (checker) => check(directory, checker)), rounds)
  return {
    sections: [{
      title: "Paxos with two proposers and three acceptors",
      measured:
        `Real time: medians of ${rounds} rounds, in which the checkers take turns, each in a new process. The ` +
        "search is timed by the checker itself. From source to verdict adds the start of the process, " +
        `and for SPIN ${version} one compilation.`,
      table: {
        columns: [
          { title: "checker" },
          { title: "states", digits: 0 },
          { title: "search", unit: "states/s", digits: 0 },
          { title: "source to verdict", unit: "s", digits: 2 },
        ],
        rows: checkers.map((checker, i) => {
          const own = runs.flat().filter((run) => run.checker === checker)
          const seconds = (builds[i]?.seconds ?? 0) + median(own.map(({ seconds }) => seconds))
          return [checker.name, states, median(own.map(({ perSecond }) => perSecond)), seconds]
        }),
      },
      notes: [
        "Each checker searches in one thread. Synod searches breadth first, and its time includes running the handlers and " +
        "warming up.",
      ],
    }],
  } satisfies SuiteReport
})

/** Explores the same states with both. */
export const spin: Suite = {
  name: "spin",
  title: "The explorer and SPIN",
  description: "The same states in the explorer and in SPIN. Needs SPIN and gcc",
  run: measure.pipe(Effect.scoped, Effect.provide(platform)),
}
