/**
 * `synod workflows` and `synod queues` see and mend the work of an application, and `synod work` runs its jobs.
 *
 * @module
 */
import { Config, Effect, Option, Record } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { hasCode, Rejected } from "../../replicated/client/errors.ts"
import * as Jobs from "../../services/stores/queue/operators.ts"
import { toMs } from "../../services/stores/rows.ts"
import * as Executions from "../../services/stores/workflow/operators.ts"
import type { Kind, Store, StoreCall } from "../work/Store.ts"
import { asClient, atPartition, type Client, client, type PartitionClient, partitionClient } from "./asClient.ts"
import { usageError } from "./ending.ts"
import { anyDuration, argument, boolean, countOr, text, withJson } from "./flags.ts"
import * as Modules from "./modules.ts"

/** Runs a command as a client. A node that lacks the service or the procedure is of an older version. */
const ask = (at: Client | PartitionClient, command: StoreCall<void>) => {
  const explained = Effect.mapError(
    command,
    (error) =>
      error instanceof Rejected && hasCode(error, "NoService", "NoProcedure")
        ? new Error("a node is too old for this command: upgrade every node first (see synod status)")
        : error,
  )
  return "partition" in at ? atPartition(at, explained) : asClient(at, explained)
}

const isAgreed = boolean("yes", "Delete it. Without this flag, the command only says what it would delete")

/** The parts that both commands have. */
const partsOf = <State extends string>(kind: Kind<State>, load: Effect.Effect<{ readonly store: Store<State> }>) => {
  const { endings, group, piece, underWay } = kind
  // Each partition queues the jobs of its own actors. Workflows are all in the first.
  const flags: typeof client = group === "queue" ? partitionClient : client
  const run = (at: Client, use: (store: Store<State>, work: Effect.Success<typeof Modules.work>) => StoreCall<void>) =>
    ask(at, Effect.flatMap(Effect.zip(load, Modules.work), ([{ store }, work]) => use(store, work)))
  const states = [...underWay, ...endings]
  const name = Flag.optional(text(group, "NAME", `Only the ${piece}s of this ${group}`))
  const state = Flag.Literals("state", states).pipe(
    Flag.withMetavar("STATE"),
    Flag.withDescription(`Only the ${piece}s in this state`),
  )
  const one = {
    ...flags,
    name: argument(group, `The name of the ${group}`),
    id: argument("id", `The id of the ${piece}, as list shows it`),
  }

  const list = Command.make(
    "list",
    {
      ...flags,
      name,
      state: Flag.optional(state),
      limit: countOr(100, "limit", "COUNT", "How many to print, at most"),
    },
    ({ limit, name, state, ...at }) => {
      const filter = { ...Record.getSomes({ name }), ...Record.getSomes({ state }) }
      return run(at, (store, work) => work.printList(kind, store, filter, limit))
    },
  ).pipe(withJson, Command.withDescription(`Lists ${piece}s. Within a ${group} and a state, the oldest come first`))

  const purge = Command.make(
    "purge",
    {
      ...flags,
      name,
      state,
      olderThan: Flag.optional(anyDuration("older-than", `Only the ${piece}s of at least this age, such as "7 days"`)),
      takesUnfinished: boolean("unfinished", `Allow a state in which ${piece}s have not ended. Their work is lost`),
      isAgreed,
    },
    Effect.fnUntraced(function* ({ isAgreed, name, olderThan, state, takesUnfinished, ...at }) {
      if (!endings.includes(state) && !takesUnfinished) {
        const problem =
          `These ${piece}s have not ended, because they are ${state}. Add --unfinished to delete them anyway`
        return yield* usageError(`synod ${group}s purge`, problem)
      }
      const olderThanMs = Option.map(olderThan, toMs)
      const filter = { state, ...Record.getSomes({ name }), ...Record.getSomes({ olderThanMs }) }
      yield* run(at, (store, work) => work.purgeAll(kind, store, filter, isAgreed))
    }),
  ).pipe(withJson, Command.withDescription(`Deletes the ${piece}s in a state, for good`))

  /** A command for one piece of work. */
  const forOne = (verb: "show" | "retry" | "cancel", description: string) =>
    Command.make(verb, one, ({ id, name, ...at }) => run(at, (store) => store[verb](name, id, false))).pipe(
      withJson,
      Command.withDescription(description),
    )

  const overview = Command.make(`${group}s`, flags, (at) => run(at, (store, work) => work.printOverview(kind, store)))
    .pipe(
      withJson,
      Command.withDescription(`Counts the ${piece}s of each ${group} by state, or shows and mends them`),
    )
  return { overview, list, purge, forOne, one, run }
}

const workflows = partsOf<Executions.Status>(
  { group: "workflow", piece: "execution", ...Executions },
  Modules.workflows,
)

const cancelExecution = Command.make(
  "cancel",
  { ...workflows.one, isForced: boolean("force", "End it at once, without a runner and without its compensations") },
  ({ id, isForced, name, ...at }) => workflows.run(at, ({ cancel }) => cancel(name, id, isForced)),
).pipe(withJson, Command.withDescription("Interrupts an execution. A runner runs its compensations"))

const unstarted = "the deferreds that were completed for executions which have not started"

const purgeUnstarted = Command.make(
  "purge-unstarted",
  { ...client, isAgreed },
  ({ isAgreed, ...at }) =>
    ask(
      at,
      isAgreed
        ? Effect.flatMap(Modules.workflows, ({ purgeUnstarted }) => purgeUnstarted)
        : Effect.fail(new Error(`nothing was deleted: add --yes to delete ${unstarted}`)),
    ),
).pipe(withJson, Command.withDescription(`Deletes ${unstarted}`))

export const workflowsCommand = workflows.overview.pipe(Command.withSubcommands([
  workflows.list,
  workflows.forOne("show", "Prints an execution with its payload, its last error and its steps"),
  workflows.forOne("retry", "Lets an execution go on from its steps. A failed or cancelled one starts over"),
  cancelExecution,
  workflows.purge,
  purgeUnstarted,
]))

const queues = partsOf<Jobs.JobState>({ group: "queue", piece: "job", ...Jobs }, Modules.queues)

export const queuesCommand = queues.overview.pipe(Command.withSubcommands([
  queues.list,
  queues.forOne("show", "Prints a job with its value and its last error"),
  queues.forOne("retry", "Makes a delayed or failed job ready now. A failed one gets all its attempts again"),
  queues.forOne("cancel", "Makes a job fail. Its worker is interrupted only if it is the job of an actor"),
  queues.purge,
]))

export const workCommand = Command.make(
  "work",
  {
    access: client.access,
    log: Flag.Literals("log", ["text", "json"]).pipe(
      Flag.withMetavar("FORMAT"),
      Flag.withDescription("The format of log lines: text or json [env: SYNOD_LOG] (default: text)"),
      Flag.withFallbackConfig(Config.withDefault(Config.Literals(["text", "json"], "SYNOD_LOG"), "text")),
    ),
    jobs: argument("job", "The names of the jobs to run (default: all)").pipe(Argument.variadic()),
  },
  ({ access, jobs, log }) =>
    asClient({ access, operatorToken: Option.none() }, Effect.flatMap(Modules.workers, ({ work }) => work(jobs, log))),
).pipe(Command.withDescription("Runs the jobs of this program's actors in this process, for all partitions"))
