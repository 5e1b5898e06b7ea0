/** Planted breaks of commands, settings, routes and metrics, and additions that are none. */
import { Config, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { HttpApi, HttpApiEndpoint, HttpApiGroup, OpenApi } from "effect/http-api"
import { expect, it } from "vitest"
import { commandsOf } from "./commands.ts"
import { breaksOfFacts, textOf } from "./facts.ts"
import { metricsOf } from "./metrics.ts"
import { describedBy } from "./openApi.ts"
import { settingsOf } from "./settings.ts"

const command = (parameters: Command.Command.Config, name = "get") =>
  textOf(commandsOf(Command.withSubcommands(Command.make("synod"), [Command.make(name, parameters)])))

const format = (...choices: [string, ...Array<string>]) => ({ format: Flag.optional(Flag.Literals("format", choices)) })

const settings = (configs: Record<string, Config.Config<unknown>>) =>
  textOf(settingsOf(Object.fromEntries(Object.entries(configs).map(([name, config]) => [name, { config }]))))

const log = (...choices: [string, ...Array<string>]) => ({ log: Config.option(Config.Literals(choices, "log")) })

const route = (body: Schema.Struct.Fields, answer: Schema.Struct.Fields, path: `/${string}` = "/put") => {
  const endpoint = HttpApiEndpoint.post("put", path, { payload: Schema.Struct(body), success: Schema.Struct(answer) })
  const described = OpenApi.fromApi(HttpApi.make("api").add(HttpApiGroup.make("keys").add(endpoint)))
  return textOf(describedBy(JSON.parse(JSON.stringify(described))))
}

const [key, maybeKey, size] = [{ key: Schema.String }, { key: Schema.optionalKey(Schema.String) }, { size: Schema.Int }]

const metric = (text: string) => textOf(metricsOf([{ path: "metrics.ts", text }]))

const calls = metric(`counter("synod_calls", "calls", { peer })`)

it.each([
  ["a command is renamed", command({}), command({}, "read"), "synod get"],
  ["a flag is removed", command(format("csv")), command({}), "synod get --format takes csv"],
  ["a flag loses a choice", command(format("csv", "tsv")), command(format("csv")), "synod get --format takes tsv"],
  ["a new flag is required", command({}), command({ key: Flag.String("key") }), "synod get needs --key"],
  ["a new argument is required", command({}), command({ key: Argument.String("key") }), "synod get needs <1:key>"],
  [
    "a flag takes only numbers",
    command({ n: Flag.String("n") }),
    command({ n: Flag.Int("n") }),
    "synod get --n takes any text",
  ],
  ["a setting is removed", settings(log("text")), settings({}), "log is also SYNOD_LOG"],
  ["a setting loses a choice", settings(log("text", "json")), settings(log("text")), "log takes json"],
  [
    "a setting takes fewer numbers",
    settings({ n: Config.Finite("n") }),
    settings({ n: Config.Int("n") }),
    "n takes 0.5",
  ],
  ["a new setting is required", settings({}), settings({ n: Config.Int("n") }), "a node needs n"],
  ["a route moves", route(key, key), route(key, key, "/set"), "POST /put"],
  ["a request needs more", route(maybeKey, key), route(key, key), "POST /put body needs key"],
  [
    "a request loses a field",
    route({ ...maybeKey, ...size }, key),
    route(size, key),
    "POST /put body.key takes any text",
  ],
  ["an answer may lack a field", route(key, key), route(key, maybeKey), "POST /put 200 always has key"],
  [
    "an answer may be null",
    route(key, key),
    route(key, { key: Schema.NullOr(Schema.String) }),
    "POST /put 200.key may be null",
  ],
  ["a metric is renamed", calls, metric(`counter("synod_requests", "calls", { peer })`), "synod_calls"],
  ["a metric loses a label", calls, metric(`counter("synod_calls", "calls")`), "synod_calls has the label peer"],
  ["a counter becomes a gauge", calls, metric(`gauge("synod_calls", "calls", { peer })`), "synod_calls is a counter"],
])("it is a break if %s", (_, was, is, place) => {
  expect(Array.from(breaksOfFacts(was, is), ([place]) => place)).toContain(place)
})

it.each([
  ["a flag is added", command({}), command(format("csv"))],
  ["a flag takes any text", command({ n: Flag.Int("n") }), command({ n: Flag.String("n") })],
  ["a setting gains a choice", settings(log("text")), settings(log("text", "json"))],
  ["a request needs less, and its answer has more", route(key, maybeKey), route(maybeKey, { ...key, ...size })],
  [
    "a metric gains a label",
    calls,
    metric(`Metric.counter("synod_calls", { description, attributes: { peer, why } })`),
  ],
])("it shows in the report, and is no break, if %s", (_, was, is) => {
  expect(is).not.toBe(was)
  expect([...breaksOfFacts(was, is)]).toEqual([])
})
