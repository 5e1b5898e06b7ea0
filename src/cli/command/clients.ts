/**
 * `synod lock`, `status` and `bench`: clients of the cluster.
 *
 * @module
 */
import { Duration, Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { exceeding, timeToLive } from "../../services/LimitExceeded.ts"
import { asClient, client, clientToken } from "./asClient.ts"
import { exitWith } from "./ending.ts"
import { boolean, countOr, duration } from "./flags.ts"
import { withJson } from "./json.ts"
import * as Modules from "./modules.ts"

const leases = `${timeToLive.least} millis to ${Duration.toDays(timeToLive.most)} days`

export const lockCommand = Command.make(
  "lock",
  {
    ...client,
    lease: duration("lease", `How long the lock is kept for a holder that has fallen silent: ${leases}`, "10 seconds")
      .pipe(
        Flag.filter((lease) => exceeding(timeToLive, Duration.toMillis(lease)) === undefined, () => leases),
      ),
    name: Argument.String("name").pipe(Argument.withDescription("The name of the lock")),
    passesToken: boolean(
      "pass-token",
      "Give the command the nodes' token, as SYNOD_TOKEN, so that it can use the cluster. It never gets the operator's",
    ),
    command: Argument.String("command").pipe(
      Argument.withDescription("The command and its arguments, after --"),
      Argument.variadic({ min: 1 }),
    ),
  },
  ({ command, lease, name, passesToken, ...at }) =>
    asClient(
      at,
      Effect.gen(function* () {
        const { lock } = yield* Modules.lock
        const token = passesToken ? yield* clientToken(at) : Option.none()
        exitWith(yield* lock({ name, lease, command, token }))
      }),
    ),
).pipe(
  withJson,
  Command.withShortDescription("Runs a command while holding a lock"),
  Command.withDescription(
    [
      "Runs a command while holding a lock, and returns its exit code.",
      "The command finds the lock's fencing token in SYNOD_FENCING_TOKEN. It does not get the secrets SYNOD_TOKEN, " +
      "SYNOD_OPERATOR_TOKEN, SYNOD_CLUSTER_TOKENS and SYNOD_SECRET. If it uses the cluster itself, pass it the token with " +
      "--pass-token.",
      "When the command ends, when the lock is lost, and when synod lock is stopped or killed, everything in the command's " +
      "process group is ended: by SIGTERM, and one second later by SIGKILL.",
      "Some processes cannot be ended: one that has left the group (a daemon, a job of an interactive shell), and one of another " +
      "user or on another machine. If the guard of synod lock, a process of its own, is killed at the same time, nothing is " +
      "ended. So pass the fencing token to whatever the lock protects, and let it refuse a token lower than the highest it has seen.",
    ].join("\n\n  "),
  ),
  Command.withExamples([{
    command: "synod lock backup -- ./backup.sh --full",
    description: "Back up, but never two at a time",
  }]),
)

export const statusCommand = Command.make(
  "status",
  client,
  (at) => asClient(at, Effect.flatMap(Modules.status, ({ status }) => Effect.map(status, exitWith))),
).pipe(
  withJson,
  Command.withDescription(
    "Shows the status of every node: its leader, its log and its version. Exits with 1 if no node answers, and with 2 if replicas differ",
  ),
)

export const benchCommand = Command.make(
  "bench",
  {
    ...client,
    load: {
      clients: countOr(64, "clients", "COUNT", "How many callers, each with one put at a time"),
      seconds: countOr(10, "seconds", "SECONDS", "How long to measure"),
      valueBytes: countOr(256, "value-bytes", "BYTES", "The length of each value"),
    },
  },
  ({ load, ...at }) => asClient(at, Effect.flatMap(Modules.measure, ({ measure }) => measure(load))),
).pipe(
  withJson,
  Command.withDescription(
    "Measures how fast the cluster writes values, under the prefix bench/, and deletes them again",
  ),
)
