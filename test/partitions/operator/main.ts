/** Lives more days than the gate does, or hunts the faults that Synod has had. README.md has the flags. */
import { spawnSync } from "node:child_process"
import process from "node:process"
import { parseArgs } from "node:util"
import { Effect } from "effect"
import { denoRun } from "../../slips/search.ts"
import { edited } from "../../slips/Slip.ts"
import { copyProject, root } from "../../support/copyProject.ts"
import { live } from "./day.ts"
import { slips } from "./slips.ts"

const { positionals: words, values: flags } = parseArgs({
  allowPositionals: true,
  options: {
    from: { type: "string", default: "0" },
    days: { type: "string", default: "100" },
    slips: { type: "boolean" },
  },
})

const [from, days] = [Number(flags.from), Number(flags.days)]
if (![from, days].every(Number.isInteger)) throw new Error("--from and --days take whole numbers")

/** Ends at the first day that fails. */
const liveAll = async () => {
  const counts = new Map<string, number>()
  for (let seed = from; seed < from + days; seed++) {
    const { situations, story, violation } = await Effect.runPromise(live(seed))
    for (const situation of situations) counts.set(situation, (counts.get(situation) ?? 0) + 1)
    if (violation !== undefined || days === 1) console.log(story.join("\n"))
    if (violation !== undefined) {
      process.exitCode = 1
      return console.log(`day ${seed - from + 1} has failed, with seed ${seed}: ${violation}`)
    }
    console.log(`seed ${seed} has passed`)
  }
  for (const [situation, count] of [...counts].sort()) console.log(`${String(count).padStart(5)}  ${situation}`)
  console.log(`all ${days} days have passed`)
}

const huntAll = () => {
  const chosen = Object.entries(slips).filter(([name]) => words.length === 0 || words.some((one) => name.includes(one)))
  if (chosen.length === 0) throw new Error(`no slip has ${words.join(" or ")} in its name`)
  for (const [name, edits] of chosen) {
    const cwd = copyProject(`operators of ${root}`, (file, text) => edited(file, text, edits))
    const command = [...denoRun, "test/partitions/operator/main.ts", `--from=${from}`, `--days=${days}`]
    const { stderr, stdout } = spawnSync(process.execPath, command, { cwd, encoding: "utf8" })
    const finding = /^day \d+ has failed.*/m.exec(stdout)?.[0]
    if (finding === undefined) process.exitCode = 1
    console.log(`${name}\n    ${finding ?? `MISSED ${stderr}`}`)
  }
}

await (flags.slips ? huntAll() : liveAll())
