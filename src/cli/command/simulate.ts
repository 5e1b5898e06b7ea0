/**
 * `synod simulate`: tests protocols and services in simulated days with faults.
 *
 * @module
 */
import { Duration, Effect, Option } from "effect"
import { CliError, Command, Flag } from "effect/cli"
import { workerName } from "../self.ts"
import { exitWith, runCommand } from "./ending.ts"
import { boolean, count, duration, text, withOtherwise } from "./flags.ts"
import { json, withJson } from "./json.ts"
import * as Modules from "./modules.ts"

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

export const simulateCommand = Command.make(
  "simulate",
  {
    protocol: text(
      "protocol",
      "NAME",
      "Only this protocol, such as raft. With --service: also that service on it. NAME-twins runs all scenarios of Twins on a log",
    )
      .pipe(Flag.optional),
    service: text(
      "service",
      "NAME",
      "Only this service, such as key-value or KeyValue (default: every protocol and service)",
    ).pipe(
      Flag.optional,
    ),
    nodes: count("nodes", "COUNT", "How many nodes each day has (default: the seed draws 1 to 5)").pipe(Flag.optional),
    liars: Flag.Int("liars").pipe(
      Flag.withMetavar("COUNT"),
      Flag.withDescription(
        "How many nodes lie on each day, of 3 × COUNT + 1 without --nodes (default: up to as many as the protocol tolerates)",
      ),
      Flag.optional,
    ),
    seeds: count(
      "seeds",
      "COUNT",
      "How many days to simulate of each (default: 100, or no limit with --minutes)",
    )
      .pipe(Flag.optional),
    from: Flag.Int("from").pipe(
      Flag.withMetavar("SEED"),
      Flag.withDescription(withOtherwise("The first seed", 0)),
      Flag.withDefault(0),
    ),
    minutes: count("minutes", "COUNT", "Stop after this much real time").pipe(Flag.optional),
    duration: duration("duration", "How long faults strike on each day, in simulated time", "60 seconds"),
    keepsGoing: boolean("keep-going", "Continue after a failed day"),
    seed: Flag.Int("seed").pipe(
      Flag.withMetavar("SEED"),
      Flag.withDescription("Repeat only the day of this seed"),
      Flag.optional,
    ),
    schedule: text(
      "schedule",
      "JSON",
      "With --seed: use these faults instead of those that the seed draws. The day winds down after the last one",
    ).pipe(
      Flag.mapEffect(parseSchedule),
      Flag.optional,
    ),
    trace: text(
      "trace",
      "FILE",
      "Where to write the trace of the day, for synod trace. Without --seed: of a failed day (default: NAME-SEED.trace.json)",
    ).pipe(Flag.optional),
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
    const lived = Option.isSome(seed) ? day({ ...options, schedule, seed: seed.value }) : campaign({
      ...options,
      seeds,
      withinMs: Option.match(minutes, { onNone: () => Infinity, onSome: (minutes) => minutes * 60_000 }),
    })
    yield* runCommand(
      checkTogether({ schedule, seed }, ofCampaigns).pipe(
        Effect.andThen(lived),
        Effect.map((isWell) => exitWith(isWell ? 0 : 1)),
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
