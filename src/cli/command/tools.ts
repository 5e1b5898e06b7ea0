/**
 * `synod check`, `simulate`, `explore`, `compare`, `chaos` and `trace`: the tools that test protocols and services.
 *
 * @module
 */
import { Duration, Effect, flow, Option } from "effect"
import { Argument, CliError, Command, Flag } from "effect/cli"
import { maxChaosNodes, maxChaosSeconds, maxFirstPort } from "../limits.ts"
import { withOutput } from "../pipes.ts"
import { jobsName, workerName } from "../self.ts"
import { flagError, runCommand, usageError } from "./ending.ts"
import { exitWith } from "./exit.ts"
import {
  anyDuration,
  argument,
  boolean,
  count,
  countOr,
  duration,
  integer,
  json,
  orUndefined,
  protocol,
  text,
  textOr,
  wholeSeconds,
  withDefaultText,
  withJson,
} from "./flags.ts"
import * as Modules from "./modules.ts"

const optionalText = flow(text, Flag.optional)
const optionalCount = flow(count, Flag.optional)
const optionalInteger = flow(integer, Flag.optional)

const parseSchedule = (value: string) =>
  Effect.mapError(
    Effect.flatMap(Modules.simulate, ({ decodeSchedule }) => decodeSchedule(value)),
    ({ message }) =>
      new CliError.InvalidValue({
        option: "schedule",
        value,
        expected: `Schema validation failed: ${message}`,
        kind: "flag",
      }),
  )

const skewMs = anyDuration("skew", "How far the nodes' clocks may differ (default: the protocol's maxClockSkewMs)")
  .pipe(
    Flag.map(Duration.toMillis),
    Flag.filter((ms) => Number.isSafeInteger(ms), () => "a whole number of milliseconds, such as 200ms"),
    orUndefined,
  )

export const simulateCommand = Command.make(
  "simulate",
  {
    protocol: optionalText(
      "protocol",
      "NAME",
      "Only this protocol, such as raft. With --service: also that service on it. NAME-twins runs all scenarios of Twins on a log",
    ),
    service: optionalText(
      "service",
      "NAME",
      "Only this service, such as key-value or KeyValue (default: every protocol and service)",
    ),
    nodes: optionalCount("nodes", "COUNT", "How many nodes each day has (default: the seed draws 1 to 5)"),
    liars: optionalInteger(
      "liars",
      "COUNT",
      "How many nodes lie on each day, of 3 × COUNT + 1 without --nodes (default: up to as many as the protocol tolerates)",
    ),
    skewMs,
    seeds: optionalCount(
      "seeds",
      "COUNT",
      "How many days to simulate of each (default: 100, or no limit with --minutes)",
    ),
    from: integer("from", "SEED", withDefaultText("The first seed", 0)).pipe(Flag.withDefault(0)),
    minutes: optionalCount(
      "minutes",
      "COUNT",
      "Search for this much real time. Without --seeds, it adds small days, and goes where new states turn up",
    ),
    duration: duration("duration", "How long faults strike on each day, in simulated time", "60 seconds"),
    keepsGoing: boolean("keep-going", "Continue after a failed day"),
    seed: optionalInteger("seed", "SEED", "Repeat only the day of this seed"),
    small: boolean("small", "With --seed: its small day, which has a few seconds of many conflicts"),
    schedule: text(
      "schedule",
      "JSON",
      "With --seed: use these faults instead of those that the seed draws. The day winds down after the last one",
    ).pipe(
      Flag.mapEffect(parseSchedule),
      Flag.optional,
    ),
    trace: optionalText(
      "trace",
      "FILE",
      "Where to write the trace of the day, for synod trace. Without --seed: of a failed day (default: NAME-SEED.trace.json)",
    ),
    json,
  },
  Effect.fnUntraced(function* ({ duration, json: _, minutes, protocol, schedule, seed, seeds, service, ...rest }) {
    const { campaign, checkTogether, day } = yield* runCommand(Modules.simulate)
    const ofCampaigns = {
      "--seeds": Option.isSome(seeds),
      "--from": rest.from !== 0,
      "--minutes": Option.isSome(minutes),
      "--keep-going": rest.keepsGoing,
    }
    const options = { ...rest, protocol, service, durationMs: Duration.toMillis(duration) }
    const simulated = Option.isSome(seed) ? day({ ...options, schedule, seed: seed.value }) : campaign({
      ...options,
      seeds,
      withinMs: Option.match(minutes, { onNone: () => Infinity, onSome: (minutes) => minutes * 60_000 }),
    })
    yield* runCommand(
      checkTogether({ schedule, seed, small: rest.small }, ofCampaigns).pipe(
        Effect.andThen(withOutput(rest.trace, simulated)),
        Effect.map((hasPassed) => exitWith(hasPassed ? 0 : 1)),
      ),
    )
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Tests protocols and services in simulated days with faults, each drawn from a seed, on all cores",
  ),
)

export const workerCommand = Command.make(
  workerName,
  {},
  () => runCommand(Effect.flatMap(Modules.simulate, ({ worker }) => worker)),
).pipe(Command.unlisted)

const exitCodes = { holds: 0, passed: 0, violated: 1, "not exhausted": 2, "too small": 2, unfinished: 2 } as const

export const checkCommand = Command.make(
  "check",
  {
    protocol: optionalText("protocol", "NAME", "The protocol, such as raft. With --service: also that service on it"),
    service: optionalText("service", "NAME", "The service or actor (default: all that this program passes to main)"),
    withinMs: textOr("2", "minutes", "MINUTES", "Search for this much real time, such as 0.5 or 10").pipe(
      Flag.filter((given) => /^\d*\.?\d+$/.test(given) && Number(given) > 0, () => "a number above 0, such as 0.5"),
      Flag.map((given) => Number(given) * 60_000),
    ),
    only: Flag.Literals("only", ["actors", "exhaustive", "conformance", "guided", "days"])
      .pipe(Flag.withMetavar("SEARCH"), Flag.withDescription("Run only this search"), orUndefined),
    nodes: optionalCount("nodes", "COUNT", "How many nodes worlds and days have (default: as in explore and simulate)"),
    from: integer("from", "SEED", withDefaultText("The first seed", 0)).pipe(Flag.withDefault(0)),
    showsStates: boolean("states", "Print the whole states and settings of a finding"),
    trace: optionalText("trace", "FILE", "Where to write the trace of a finding (default: here, named after it)"),
    json,
  },
  Effect.fnUntraced(function* ({ json: _, ...options }) {
    const { check } = yield* runCommand(Modules.check)
    exitWith(exitCodes[yield* runCommand(withOutput(options.trace, check(options)))])
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Runs every search that applies to a protocol or a service, on all cores. Exits with 1 on a violation, and with 2 if it is not finished",
  ),
)

export const jobsCommand = Command.make(
  jobsName,
  {},
  () => runCommand(Effect.flatMap(Modules.check, ({ worker }) => worker)),
).pipe(Command.unlisted)

export const exploreCommand = Command.make(
  "explore",
  {
    protocol: text("protocol", "NAME", "The protocol, such as raft (default: those that this program passes to main)")
      .pipe(orUndefined),
    world: text("world", "NAME", "Only this world, such as progress (default: all of them)").pipe(orUndefined),
    nodes: count(
      "nodes",
      "COUNT",
      "How many nodes there are (default: 3, or the nearest size that the protocol allows)",
    ).pipe(orUndefined),
    commands: count("commands", "COUNT", "How many commands, values or writes compete (default: 2)").pipe(orUndefined),
    crashes: integer("crashes", "COUNT", "How often a node may crash and restart (default: 1)").pipe(orUndefined),
    skewMs,
    search: Flag.Literals("search", ["exhaustive", "guided"]).pipe(
      Flag.withMetavar("KIND"),
      Flag.withDescription(
        "A guided search finds deep bugs in endless worlds, and proves nothing (default: exhaustive)",
      ),
      Flag.withDefault("exhaustive"),
    ),
    seed: integer("seed", "SEED", withDefaultText("With --search guided: the seed of its runs", 0)).pipe(orUndefined),
    maxStates: count(
      "max-states",
      "COUNT",
      "Give up a world after this many states (default: 5000000, or 200000 if guided)",
    ).pipe(orUndefined),
    trace: optionalText("trace", "FILE", "Where to write the steps to a violation, for synod trace"),
    serve: boolean("serve", "Serve a page on which you choose each step, instead of checking every behaviour"),
    port: optionalInteger("port", "PORT", "With --serve: the port on 127.0.0.1, or 0 for any free one (default: 7300)"),
    // Without it, `effect/cli` would suggest --serve.
    service: Flag.String("service").pipe(Flag.withHidden, Flag.optional),
    json,
  },
  Effect.fnUntraced(function* ({ json: _, port, serve, service, trace, ...options }) {
    if (Option.isSome(service)) {
      return yield* flagError("explore checks protocols. To test a service, use synod check --service NAME")
    }
    if (!serve && Option.isSome(port)) return yield* usageError("synod explore", "--port needs --serve")
    if (serve && Option.isSome(trace)) {
      return yield* usageError("synod explore", "--serve writes no trace. Leave out --trace, and share the page's link")
    }
    if (options.search !== "guided" && options.seed !== undefined) {
      return yield* usageError("synod explore", "--seed needs --search guided")
    }
    if (options.search === "guided" && serve) {
      return yield* usageError("synod explore", "--serve lets you choose each step. Leave out --search guided")
    }
    const Explore = yield* runCommand(Modules.explore)
    if (serve) return yield* runCommand(Explore.serve(options, port))
    exitWith(exitCodes[yield* runCommand(withOutput(trace, Explore.explore(options, trace)))])
  }),
).pipe(
  withJson,
  Command.withDescription(
    "Checks every behaviour of a protocol in small worlds. Exits with 1 on a violation, and with 2 if a world is not proven",
  ),
)

/** The comparison checks the range of such a figure, and fills in its default. */
const figure = (name: string, metavar: string, what: string, otherwise: number): Flag.Flag<number | undefined> =>
  Flag.filterMap(
    text(name, metavar, withDefaultText(`Under load: ${what}`, otherwise)),
    (given) => /^-?\d*\.?\d+$/.test(given) ? Option.some(Number(given)) : Option.none(),
    () => `a number without a unit, such as ${otherwise}`,
  ).pipe(orUndefined)

const load = {
  rates: text(
    "rates",
    "RATES",
    "Under load: commands per second of all regions together, such as 100,400 (default: up to saturation)",
  ).pipe(
    Flag.filter(
      (given) => given.split(",").every((rate) => /^ *[1-9]\d* *$/.test(rate)),
      () => "whole numbers from 1 with commas between them, such as 100,400,1600",
    ),
    Flag.atLeast(0),
    Flag.map((lists) => lists.length === 0 ? undefined : lists.flatMap((list) => list.split(",").map(Number))),
  ),
  conflictPercent: figure("conflict-percent", "PERCENT", "the share of commands that write one shared key", 2),
  messageMicros: figure("message-micros", "MICROS", "a node's time to send or receive a message", 500),
  byteNanos: figure("byte-nanos", "NANOS", "what each byte adds to that time", 100),
  commandBytes: figure("command-bytes", "BYTES", "the size of a command", 16),
  batch: figure("batch", "COUNT", "how many waiting messages for one peer may travel as one", 1),
  duration: anyDuration(
    "duration",
    "Under load: the virtual time to measure each rate (default: 8 round trips, and 500 commands)",
  ).pipe(orUndefined),
  crash: text("crash", "REGION", "Under load: the node that crashes (default: the leader's)").pipe(orUndefined),
  seed: figure("seed", "SEED", "decides when commands arrive, and which conflict", 1),
}

export const compareCommand = Command.make(
  "compare",
  {
    protocols: text(
      "protocol",
      "NAME",
      "A protocol to show beside Paxos and Multi-Paxos. Repeat it for more (default: the program's own, or else all)",
    ).pipe(Flag.atLeast(0)),
    regions: text(
      "regions",
      "FILE",
      "A table or list of round trips in ms: CSV, Markdown, .dat, or a directory of pings (default: three and five regions of the world)",
    ).pipe(orUndefined),
    pick: text("pick", "REGIONS", "The regions of that table to use, with commas between them (default: all)").pipe(
      Flag.atLeast(0),
    ),
    leader: text(
      "leader",
      "REGION",
      "Where the leader is (default: the first region, and for conflicts the best one)",
    ).pipe(orUndefined),
    nodes: count(
      "nodes",
      "COUNT",
      "How many nodes count round trips and run live (default: 3), or run under load (default: one per region)",
    ).pipe(orUndefined),
    isUnderLoad: boolean(
      "load",
      "Simulate load and a crash in place of single commits, beside Multi-Paxos only. Each flag for load implies it",
    ),
    load,
    quick: boolean("quick", "Take fewer samples. The figures are noisier"),
    isSimulated: boolean("simulated", "Run no live nodes. The figures are then the same on every machine"),
    output: text("output", "DIRECTORY", withDefaultText("Where to write compare.html and compare.json", "here"))
      .pipe(Flag.withAlias("o"), Flag.withDefault(".")),
    json,
  },
  ({ json: _, ...options }) =>
    runCommand(Effect.flatMap(Modules.compare, ({ compare }) => compare(options))).pipe(
      Effect.map((hasPassed) => exitWith(hasPassed ? 0 : 1)),
    ),
).pipe(
  withJson,
  Command.withDescription(
    "Compares protocols: round trips, messages and syncs per commit, latency by region, by conflicts and under load",
  ),
)

export const chaosCommand = Command.make(
  "chaos",
  {
    options: {
      seconds: countOr(60, "seconds", "SECONDS", "How long faults strike", maxChaosSeconds),
      partitions: countOr(1, "partitions", "COUNT", "Split into this many clusters meanwhile", maxChaosNodes),
      nodes: count(
        "nodes",
        "COUNT",
        withDefaultText("How many nodes a cluster has", "3, or the fewest that work"),
        maxChaosNodes,
      ).pipe(orUndefined),
      seed: integer("seed", "SEED", "Draw the same faults again. Their effects still depend on timing").pipe(
        orUndefined,
      ),
      service: textOr(
        "key-value",
        "service",
        "NAME",
        "Which service the clients use: your own, key-value, lock-server, bank or deploys",
      ),
      protocol,
      liars: integer("liars", "COUNT", withDefaultText("How many nodes lie", "as many as the protocol tolerates")).pipe(
        Flag.filter((value) => value >= 0, () => "a whole number, 0 or more"),
        orUndefined,
      ),
      port: count(
        "port",
        "PORT",
        withDefaultText("The first port for nodes and proxies", "any free ones"),
        maxFirstPort,
      ).pipe(orUndefined),
      viewService: text(
        "view-service",
        "ADDRESSES",
        "Where a view service for primary-backup runs. No fault strikes it",
      ).pipe(orUndefined),
      changeEvery: wholeSeconds(
        "change-every",
        "Also change the protocol this often, or with five nodes the members",
      ).pipe(orUndefined),
      keepData: text(
        "keep-data",
        "PATH",
        "Keep disks, logs and histories in this directory, even if the run passes",
      ).pipe(orUndefined),
    },
    json,
  },
  ({ options }) => runCommand(Effect.flatMap(Modules.chaos, ({ chaos }) => chaos(options))),
).pipe(
  withJson,
  Command.withDescription(
    "Breaks a cluster of processes on this computer while clients use it, and checks what they observe",
  ),
)

/** A node with a service under test. Only `chaos` starts it. */
export const checkingCommand = Command.make(
  "chaos-service",
  { name: Argument.String("name") },
  ({ name }) => runCommand(Effect.flatMap(Modules.chaosService, ({ serveChecking }) => serveChecking(name))),
).pipe(Command.unlisted)

/** A node that lies. Only `chaos` starts it. */
export const liarCommand = Command.make(
  "chaos-liar",
  { orders: Argument.File("orders", { mustExist: true }) },
  ({ orders }) => runCommand(Effect.flatMap(Modules.chaosLiar, ({ liar }) => liar(orders))),
).pipe(Command.unlisted)

export const traceCommand = Command.make(
  "trace",
  {
    files: argument("file", "A trace, or the files of several nodes from their --trace-directory").pipe(
      Argument.variadic({ min: 1 }),
    ),
    output: text(
      "output",
      "FILE",
      "Where to write it (default: beside the first file, ending in .html; for a pipe, standard output)",
    ).pipe(Flag.withAlias("o"), orUndefined),
    shiviz: boolean("shiviz", "Write a log for ShiViz instead of a page. It is printed, unless --output is given"),
  },
  (options) => runCommand(Effect.flatMap(Modules.trace, ({ trace }) => trace(options))),
).pipe(
  Command.withDescription(
    "Draws a trace as a web page with a space-time diagram. The page needs no other files",
  ),
)
