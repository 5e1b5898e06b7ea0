/**
 * The process in which trials run, since a hang in native code can only be seen from outside. It writes a line of JSON to
 * standard error before and after each trial. `main.ts` starts it.
 */
import { cpSync, existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import process from "node:process"
import { Cause, Effect, Exit, Random, References } from "effect"
import { platform } from "../cli/inProcess.ts"
import { everyBitOf, harmsTo, roleOf } from "./harms.ts"
import type { Event, Plan } from "./main.ts"
import { makeSpecimens } from "./specimens.ts"
import { subjects } from "./subjects.ts"

const { draws, first, most, only, port, root, seed, share }: Plan & { root: string; first: number } = JSON.parse(
  process.argv[2] ?? "",
)

const say = (event: Event) => console.error(JSON.stringify(event))

/** A share takes one trial for each role of a file before it takes a second one. */
const trialsOf = Effect.fnUntraced(function* (name: keyof typeof subjects) {
  const subject = subjects[name]
  const [directory, older] = [`${root}/${subject.specimen}`, `${root}/older/${subject.specimen}`]
  const all = "everyBitOf" in subject
    ? everyBitOf(directory, subject.everyBitOf)
    : harmsTo(directory, older, draws, seed).filter((harm) => !("skips" in subject && subject.skips(harm)))
  const byRole = Map.groupBy(yield* Random.shuffle(all), ({ file }) => roleOf(file))
  const ranked = [...byRole.values()].flatMap((harms) => harms.map((harm, rank) => ({ harm, rank })))
  return ranked.sort((a, b) => a.rank - b.rank).slice(0, share?.[name] ?? most)
    .map(({ harm }) => ({ ...subject, name, harm }))
})

const main = Effect.gen(function* () {
  if (!existsSync(`${root}/made`)) yield* makeSpecimens({ root, port })
  writeFileSync(`${root}/made`, "")
  const names = (Object.keys(subjects) as Array<keyof typeof subjects>).filter((name) => name.includes(only))
  const trials = (yield* Random.withSeed(Effect.forEach(names, trialsOf), seed)).flat()
  for (const { harm, name, specimen, use } of trials.slice(first)) {
    // No word in a path may change what an error is taken for.
    const scratch = mkdtempSync(`${root}/corrupt; malformed quota, read-only: does not exist`)
    const damaged = `${scratch}/copy`
    cpSync(`${root}/${specimen}`, damaged, { recursive: true })
    harm.inflict(damaged)
    say({ subject: name, trial: `${harm.file}: ${harm.kind} ${harm.detail}`.trim() })
    const exit = yield* Effect.exit(use({ root, port, scratch, damaged, harm }) as Effect.Effect<string, unknown>)
    const failure = Exit.isFailure(exit) && Cause.prettyErrors(exit.cause)[0]?.message.replaceAll(scratch, "")
    say(Exit.isSuccess(exit) ? { outcome: exit.value } : { outcome: "FAULT", problem: `${failure}` })
    rmSync(scratch, { recursive: true, maxRetries: 5 })
  }
  say("done")
})

await main.pipe(Effect.provide(platform), Effect.provideService(References.MinimumLogLevel, "None"), Effect.runPromise)
// At an orderly exit, RocksDB would try to flush the databases that damage has kept from closing.
process.kill(process.pid, "SIGKILL")
