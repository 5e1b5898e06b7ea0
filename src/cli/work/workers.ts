/**
 * `synod work`: runs the workers of a program's jobs in a process that is no node.
 *
 * @module
 */
import { Effect, Fiber, Logger, Result, Stream } from "effect"
import { sourceOf } from "../../actors/jobs/procedures.ts"
import { type Work, worksOf } from "../../actors/jobs/Work.ts"
import { workApart } from "../../actors/jobs/worker.ts"
import { loggers } from "../../internal/logging.ts"
import { containProgram } from "../../internal/strays/ownProcess.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import { singletonsOf } from "../../serve/services.ts"
import { HostCommand } from "../../services/workers.ts"
import { Extensions } from "../Extensions.ts"
import { failure } from "../failure.ts"

/** How long the process waits for its attempts to stop. After that, their leases run out by themselves. */
const stopMs = 5000

/** The program's jobs with these names, or all of them. */
const worksNamed = Effect.fnUntraced(function* (names: ReadonlyArray<string>) {
  const { services } = yield* Extensions
  const singletons = yield* Effect.try({ try: () => singletonsOf(services, undefined), catch: (error) => error })
  const all = worksOf({ singletons: { ...singletons } })
  if (all.length === 0) {
    return yield* failure("this program has no jobs: run the command with the program of your nodes")
  }
  const unknown = names.find((name) => !all.some((work) => work.name === name))
  if (unknown === undefined) return all.filter(({ name }) => names.length === 0 || names.includes(name))
  return yield* failure(`this program has no job "${unknown}": use ${all.map(({ name }) => name).join(", ")}`)
})

const hidden = "the nodes show no jobs to this client: give their token in SYNOD_TOKEN or --token"

/** A node with open actors admits a client without a token, and only hides its services. So this asks for jobs. */
const checkAccess = ({ name, users }: Work) =>
  Effect.forEach(
    users.values().take(1),
    (user) =>
      Effect.flatMap(sourceOf(user).client, ({ _demand }) => _demand({ job: name })).pipe(
        Effect.timeoutOption("1 second"),
        Effect.catchIf((error) => error._tag === "Unavailable" && error.isRefused !== true, () => Effect.void),
        Effect.catchIf((error) => error._tag === "Rejected" && error.code === "NoProcedure", () => failure(hidden)),
      ),
  )

/** Waits for a node. Fails if that refuses this client, or runs no actor that uses one of the jobs. */
const checkCluster = Effect.fnUntraced(function* (chosen: ReadonlyArray<Work>) {
  const client = yield* ReplicatedClient
  while (true) {
    const nodes = yield* client.status
    const served = nodes.flatMap(({ status }) => Result.getOrUndefined(status)?.services ?? []).map(({ name }) => name)
    const stray = chosen.find(({ users }) => !served.some((name) => users.has(name)))
    if (served.length > 0) {
      if (stray === undefined) return
      return yield* Effect.logWarning(
        `the nodes run no actor that uses the job "${stray.name}": deploy this program there`,
      )
    }
    yield* Effect.forEach(chosen.slice(0, 1), checkAccess)
    const refusing = nodes.find(({ isRefused }) => isRefused)
    if (refusing !== undefined) return yield* Effect.fromResult(refusing.status)
    yield* Effect.sleep("1 second")
  }
})

const logOutages = Effect.flatMap(ReplicatedClient, ({ outage }) =>
  Stream.runForEach(
    Stream.changes(Stream.dropWhile(outage, (problem) => problem === undefined)),
    (problem) =>
      problem === undefined
        ? Effect.logInfo("reaches the cluster")
        : Effect.logWarning(`waits for the cluster: ${problem}`),
  ))

/** Runs until it is interrupted. It then interrupts its attempts, and gives their jobs back. */
export const work = (names: ReadonlyArray<string>, log: keyof typeof loggers) =>
  Effect.gen(function* () {
    const chosen = yield* worksNamed(names)
    yield* containProgram
    yield* Effect.forkScoped(logOutages)
    yield* checkCluster(chosen)
    yield* Effect.logInfo(`works on ${chosen.map(({ name }) => name).join(", ")}`)
    const all = Effect.forEach(chosen, (one) => Effect.scoped(workApart(one)), { concurrency: "unbounded" })
    // Not a fiber of the scope, which would wait for it without a limit.
    const working = yield* Effect.acquireRelease(
      Effect.forkDetach(Effect.interruptible(all)),
      (fiber) => Effect.timeoutOption(Effect.interruptible(Fiber.interrupt(fiber)), stopMs),
    )
    yield* Fiber.join(working)
  }).pipe(
    Effect.scoped,
    Effect.provideService(HostCommand, "work"),
    Effect.provideService(Logger.LogToStderr, false),
    Effect.provide(Logger.layer([loggers[log]])),
  )
