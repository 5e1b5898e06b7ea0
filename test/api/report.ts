/** The report of the public interface: how it is made, where it is kept, and what breaks it. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs"
import { gunzipSync, gzipSync } from "node:zlib"
import { Config, Record } from "effect"
import { synod } from "../../src/cli/command.ts"
import { type Setting, settings } from "../../src/serve/settings/settings.ts"
import { isSource } from "../tidiness/rule.ts"
import { readTree } from "../tidiness/tree.ts"
import { commandsOf } from "./commands.ts"
import { declarationsOf } from "./declarations.ts"
import type { Break } from "./differences.ts"
import { emit } from "./emit.ts"
import { breaksOfFacts, textOf } from "./facts.ts"
import { metricsOf } from "./metrics.ts"
import { routesOf } from "./routes.ts"
import { settingsOf } from "./settings.ts"
import { breaksOfTypes } from "./types.ts"

const namedSettings = Record.map(settings, ({ config }: Setting<unknown>, name) => ({
  config: Config.nested(config, name),
}))

const ofFacts = ["commands", "settings", "routes", "metrics"] as const

export const parts = ["exports", "declarations", ...ofFacts] as const

export type Report = Readonly<Record<(typeof parts)[number], string>>

/** The report of the program as it is now. */
export const derive = async (): Promise<Report> => {
  const source = readTree("src").filter(({ path }) => isSource(path))
  return {
    ...declarationsOf(emit(".")),
    commands: textOf(commandsOf(synod)),
    settings: textOf(settingsOf(namedSettings)),
    routes: textOf(await routesOf(source)),
    metrics: textOf(metricsOf(source)),
  }
}

const fileOf = (part: string) => `api/${part}.txt`

export const readReport = (): Report | undefined =>
  existsSync("api")
    ? Object.fromEntries(parts.map((part) => [part, readFileSync(fileOf(part), "utf8")])) as Report
    : undefined

export const writeReport = (report: Report): void => {
  mkdirSync("api", { recursive: true })
  for (const part of parts) writeFileSync(fileOf(part), report[part])
}

const releasedFile = "test/released/api.json.gz"

export const deliberateFile = "test/released/deliberate.json"

/** The report of the latest release. */
export const readReleased = (): Report => JSON.parse(gunzipSync(readFileSync(releasedFile)).toString())

/** The places at which it is broken on purpose. The file lists them under their reasons. */
export const readDeliberate = (): ReadonlyArray<string> =>
  Object.values<ReadonlyArray<string>>(JSON.parse(readFileSync(deliberateFile, "utf8"))).flat()

export const writeReleased = (report: Report): void => {
  writeFileSync(releasedFile, gzipSync(JSON.stringify(report), { level: 9 }))
  writeFileSync(deliberateFile, "{}\n")
}

/** What a program that was written for one report misses in a later one. Each place has one fault. */
export const breaksBetween = (was: Report, is: Report): ReadonlyMap<string, string> =>
  new Map<Break[0], Break[1]>([
    ...breaksOfTypes(was, is),
    ...ofFacts.flatMap((part) => [...breaksOfFacts(was[part], is[part])]),
  ])

/** The breaks that are not deliberate, in words. */
export const unexcused = (breaks: ReadonlyMap<string, string>): ReadonlyArray<string> => {
  const deliberate = readDeliberate()
  return [...breaks].filter(([place]) => !deliberate.includes(place)).map(([place, fault]) => `"${place}" ${fault}`)
}
