/** A node reads its usual command line by itself. The plain twin is `effect/cli`, which reads all others. */
import { expect, it } from "@effect/vitest"
import { Effect, Random, Record, References } from "effect"
import { Command } from "effect/cli"
import { joinValues } from "../../src/cli/command/flags.ts"
import { serveCommand } from "../../src/cli/command/nodes.ts"
import * as ServeLine from "../../src/cli/command/ServeLine.ts"
import { flagOf } from "../../src/serve/settings/load.ts"
import { settings } from "../../src/serve/settings/settings.ts"
import { platform } from "./inProcess.ts"

const readByEffect = Effect.fnUntraced(function* (args: ReadonlyArray<string>) {
  let line: unknown
  const serve = Command.withHandler(serveCommand, ({ file, given }) =>
    References.MinimumLogLevel.useSync((level) => {
      line = { flags: Record.getSomes(given), file, logLevel: level === "None" ? undefined : level }
    }))
  yield* Command.runWith(Command.withSubcommands(Command.make("synod"), [serve]), { version: "1" })(joinValues(args))
  return line
}, Effect.provideService(References.MinimumLogLevel, "None"))

const flags = [...Object.keys(settings).map((name) => `--${flagOf(name)}`), "--config", "--log-level"]
const values = [
  "a",
  "a=b",
  "=",
  " ",
  "a\nb",
  "true",
  "serve",
  "warn",
  "error",
  "Error",
  "",
  "-",
  "-1",
  "--",
  "--node=a",
]
const oddWords = ["--help", "-h", "--version", "--wizard", "--log-level", "--config", "--nod", "--", "word"]

const drawnWords = Effect.gen(function* () {
  const flag = yield* Random.choice((yield* Random.next) < 0.2 ? oddWords : flags)
  const value = yield* Random.choice(values)
  return yield* Random.choice([[flag, value], [flag, value], [`${flag}=${value}`], [`${flag}=${value}`], [flag]])
})

it.effect("each drawn line that a node reads by itself means the same to effect/cli", () =>
  Effect.gen(function* () {
    let read = 0
    for (let round = 0; round < 1500; round++) {
      const args = ["serve", ...(yield* Effect.replicateEffect(drawnWords, round % 4)).flat()]
      const line = ServeLine.read(args)
      if (line === undefined || (args.length === 1 && round > 0)) continue
      expect(line, args.join(" ")).toEqual(yield* readByEffect(args))
      read++
    }
    expect(read).toBeGreaterThan(200)
  }).pipe(Random.withSeed(1), Effect.provide(platform)))

it.effect.each(["debug", "info", "warn", "error"])(
  "a node reads the log level %s as effect/cli does",
  (level) =>
    Effect.gen(function* () {
      const args = ["serve", "--log-level", level, "--config=node.toml"]
      expect(ServeLine.read(args)).toEqual(yield* readByEffect(args))
    }).pipe(Effect.provide(platform)),
)

it.for([
  "status",
  "serve --help",
  "serve --node",
  "serve --node a --node b",
  "serve --node a b",
  "serve --nod a",
  "serve --log-level loud",
])("the line %s is left to effect/cli", (line) => {
  expect(ServeLine.read(line.split(" "))).toBeUndefined()
})
