/**
 * Measures one cell of the suite `transactions`, and profiles it if asked:
 * `deno run -A bench/transactions/cellMain.ts synod --clients 64 --conflicts 0 --profile bench/results/profiles`.
 *
 * @module
 */
import * as NodeRuntime from "@effect/platform-node-shared/NodeRuntime"
import { Console, Effect, Option, Schema, Struct } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { WebSocketClient } from "../../src/mod.ts"
import { leaveAsyncContext } from "../../src/runtime/AsyncContext.ts"
import { release } from "../../src/serve/version.ts"
import { tableText } from "../../src/testing/compare/report/terminal.ts"
import { platform } from "../harness/platform.ts"
import { leader } from "../live/standing.ts"
import { usages } from "../live/Usage.ts"
import { type Running, systems } from "./systems.ts"

const figure = (name: string, otherwise: number, range: { minimum: number; maximum: number }, description: string) =>
  Flag.Int(name).pipe(
    Flag.withSchema(Schema.Int.check(Schema.isBetween(range))),
    Flag.withDescription(`${description}. Default: ${otherwise}`),
    Flag.withDefault(otherwise),
  )

const options = {
  system: Argument.Literals("system", Struct.keys(systems)),
  clients: figure("clients", 64, { minimum: 1, maximum: 1024 }, "How many transfers are under way"),
  conflicts: figure("conflicts", 0, { minimum: 0, maximum: 100 }, "The percentage of transfers on the shared accounts"),
  warmUp: figure("warm-up", 10, { minimum: 0, maximum: 600 }, "The seconds of the same load before the measurement"),
  seconds: figure("seconds", 10, { minimum: 1, maximum: 600 }, "How long to measure"),
  profile: Flag.String("profile").pipe(
    Flag.withMetavar("DIRECTORY"),
    Flag.withDescription("Write a CPU profile of the client and of each node there. It covers the warm-up too"),
    Flag.optional,
  ),
}

/** The names of the processes that lead. */
const leadersOf = ({ processes, urls }: Running) =>
  Effect.forEach(processes.size === 1 ? [] : Struct.keys(urls), (cluster) =>
    leader.pipe(
      Effect.map((member) => `${cluster} ${member}`),
      Effect.provide(WebSocketClient.layer({ urls: urls[cluster].split(",") })),
    ))

const measure = Effect.fnUntraced(function* (given: Command.Command.Config.Infer<typeof options>) {
  const { clients, conflicts: conflictPercent, profile, seconds, system, warmUp } = given
  const flags = Option.toArray(profile).flatMap((path) => ["--cpu-prof", "--cpu-prof-md", `--cpu-prof-dir=${path}`])
  const running = yield* systems[system].start(flags)
  const processes = [...running.processes]
  const look = usages(processes.map(([, { pid }]) => pid))
  yield* running.follow({ clients, conflictPercent, durationMs: warmUp * 1000 })
  const before = yield* look
  const { attempts, count, p50Ms, p99Ms, perSecond } = yield* running.follow({
    clients,
    conflictPercent,
    durationMs: seconds * 1000,
  })
  const [after, leaders] = [yield* look, yield* leadersOf(running)]
  yield* Console.log(
    `${perSecond.toFixed(0)} transfers per second, p50 ${p50Ms.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms, ` +
      `${attempts.toFixed(2)} attempts per transfer\n`,
  )
  yield* Console.log(tableText({
    columns: [{ title: "process" }, { title: "id" }, { title: "processor time per transfer", unit: "µs", digits: 0 }],
    rows: processes.map(([name, { pid }], at) => [
      leaders.includes(name) ? `${name}, leader` : name,
      `${pid}`,
      ((after[at]?.cpuSeconds ?? NaN) - (before[at]?.cpuSeconds ?? NaN)) * 1e6 / count,
    ]),
  }))
  if (Option.isNone(profile)) return
  // A process writes its profile when it ends. The scope would not wait that long.
  yield* Effect.forEach(processes, ([, { stop }]) => stop)
  yield* Console.log(`\nThe profiles are in ${profile.value}. Each has the id of its process in its name.`)
}, Effect.scoped)

leaveAsyncContext()
Command.runWith(Command.make("cellMain.ts", options, measure), { version: release })(Deno.args).pipe(
  Effect.provide(platform),
  NodeRuntime.runMain,
)
