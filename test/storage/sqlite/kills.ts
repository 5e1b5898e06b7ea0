/**
 * Kills a node with `kill -9` at random moments. What it has acknowledged must be there afterwards.
 *
 * Usage: `kills.ts [KILLS] [SEED]` (`deno task soak`).
 */
import { argumentsFor } from "../../../src/internal/program.ts"
import { between, oneOf } from "../../support/chance.ts"
import { spawn } from "node:child_process"
import { text } from "node:stream/consumers"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import process from "node:process"
import { Effect, Random, Schema } from "effect"
import { fileURLToPath } from "node:url"

const Line = Schema.fromJsonString(Schema.Union([
  Schema.TaggedStruct("Recovered", { number: Schema.Int }),
  Schema.TaggedStruct("Kept", { number: Schema.Int }),
]))

/** When to kill the process: after a time, or after a count of numbers and a time. */
type Moment = { readonly afterMs: number } | { readonly afterNumbers: number; readonly andMs: number }

const moment: Effect.Effect<Moment> = Effect.gen(function* () {
  // Sometimes this is while the directory is being created, or while its data is being read.
  return yield* oneOf<Effect.Effect<Moment>>(
    Effect.map(between(50, 500), (afterMs) => ({ afterMs })),
    Effect.map(
      Effect.all([between(1, 300), between(0, 3)]),
      ([afterNumbers, andMs]) => ({ afterNumbers, andMs }),
    ),
  ).pipe(Effect.flatten)
})

/** One run of the node: how far it had come at its start, and the last number that it acknowledged. */
interface Life {
  readonly recovered: number | undefined
  readonly acknowledged: number | undefined
}

/** Runs the node on a directory and kills it. */
const live = async (directory: string, moment: Moment): Promise<Life> => {
  const program = fileURLToPath(new URL("./numbers.ts", import.meta.url))
  const child = spawn(process.execPath, [...argumentsFor(program), directory], { stdio: ["ignore", "pipe", "pipe"] })
  const ended = new Promise((resolve) => child.once("exit", (_code, signal) => resolve(signal)))
  const stderr = text(child.stderr)
  const kill = (afterMs: number) => setTimeout(() => child.kill("SIGKILL"), afterMs)
  let timer = "afterMs" in moment ? kill(moment.afterMs) : undefined
  let [recovered, acknowledged, numbers, rest]: [number | undefined, number | undefined, number, string] = [
    undefined,
    undefined,
    0,
    "",
  ]
  for await (const said of child.stdout.setEncoding("utf8")) {
    const lines = (rest + said).split("\n")
    rest = lines.pop() ?? ""
    for (const line of lines) {
      const { _tag, number } = Schema.decodeUnknownSync(Line)(line)
      if (_tag === "Recovered") recovered = number
      else acknowledged = number
      numbers++
    }
    if ("afterNumbers" in moment && numbers > moment.afterNumbers) timer ??= kill(moment.andMs)
  }
  const signal = await ended
  clearTimeout(timer)
  if (signal !== "SIGKILL") throw new Error(`the node ended before it was killed: ${await stderr}`)
  await stderr
  return { recovered, acknowledged }
}

/** The result of all kills: the last acknowledged number, and how many runs lasted long enough to acknowledge one. */
export interface Outcome {
  readonly acknowledged: number
  readonly lives: number
}

/** Kills a node on one directory again and again. Throws if an acknowledged number is lost. */
export const killAgainAndAgain = async (kills: number, seed: number, directory: string): Promise<Outcome> => {
  const moments = Effect.runSync(Random.withSeed(Effect.all(Array.from({ length: kills }, () => moment)), seed))
  let [acknowledged, lives] = [0, 0]
  // The last run only reports.
  for (const [life, when] of [...moments, { afterNumbers: 1, andMs: 0 }].entries()) {
    const said = await live(directory, when)
    if (said.recovered !== undefined && said.recovered < acknowledged) {
      const problem = `${acknowledged} was acknowledged, but ${said.recovered} is the last one on the disk`
      throw new Error(`seed ${seed}, after kill ${life}: ${problem}`)
    }
    if (said.acknowledged !== undefined) lives++
    acknowledged = Math.max(acknowledged, said.acknowledged ?? 0)
  }
  return { acknowledged, lives }
}

if (import.meta.main) {
  const [kills = 200, seed = Date.now() % 1e6] = process.argv.slice(2).map(Number)
  const directory = mkdtempSync(join(tmpdir(), "synod-"))
  console.log(`${kills} kills, seed ${seed}`)
  const { acknowledged, lives } = await killAgainAndAgain(kills, seed, directory)
  console.log(`nothing acknowledged was lost: ${acknowledged} numbers in ${lives} runs`)
  rmSync(directory, { recursive: true })
}
