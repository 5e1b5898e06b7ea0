/**
 * What clients do while the cluster is broken, and how to check the answers that they received.
 *
 * @module
 */
import { Cause, Clock, type Duration, Effect, Exit, Fiber, Layer, Random, type Scope } from "effect"
import { findInProc } from "../../internal/proc.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { InvalidUrls } from "../../replicated/client/mod.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Waits for a condition with a time limit that does not count time in which the processor is overloaded.

/** How often to check the condition. */
const interval = "100 millis"

/** How long any task has waited for a processor since the computer started; 0 if the system does not report it. */
export const overloadedMs = (): number => Number(findInProc("pressure/cpu", /^some .*total=(\d+)/)?.[1] ?? 0) / 1000

/** How long to wait. */
interface Limits {
  /** The limit without the time in which the processor was overloaded. */
  readonly withinMs: number
  /** The limit with all time included. */
  readonly maxMs: number
  /** A clock that advances only while the processor is overloaded. */
  readonly overloadedMs: () => number
}

/** Checks again and again until nothing is lacking. Returns what is still lacking when the time is up. */
export const waitUntil = <E, R>(
  lacking: Effect.Effect<ReadonlyArray<string>, E, R>,
  { maxMs, overloadedMs, withinMs }: Limits,
): Effect.Effect<ReadonlyArray<string>, E, R> =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const [beganMs, loadedMs] = [monotonicMs(clock), overloadedMs()]
    while (true) {
      yield* Effect.sleep(interval)
      const lacks = yield* lacking
      const passedMs = monotonicMs(clock) - beganMs
      if (lacks.length === 0 || passedMs > maxMs || passedMs - (overloadedMs() - loadedMs) > withinMs) return lacks
    }
  })

// ---------------------------------------------------------------------------------------------------------------------
// Loads and their verdicts.

/** Connects a client to the nodes at these addresses. `timeout` limits each call. */
export type Connect = (
  urls: ReadonlyArray<string>,
  timeout: Duration.Input,
) => Layer.Layer<ReplicatedClient, InvalidUrls>

/** The addresses of a cluster's nodes. */
export interface Urls {
  readonly all: ReadonlyArray<string>
  /** The addresses of the nodes that do not lie. */
  readonly correct: ReadonlyArray<string>
  /** The addresses that a client may use without the others. None if it must compare their answers. */
  readonly alone: ReadonlyArray<string>
}

/** Receives the events of a run as they happen. */
export interface RunReporter {
  /** Something happened that is allowed. */
  readonly happened: (line: string) => void
  /** Something happened that must not. */
  readonly violated: (violation: string) => void
  /** A node became the leader in this ballot. */
  readonly elected: (node: NodeId, ballot: string) => void
}

/** The options of a load. */
export interface Options {
  /** The number of clients that know all nodes. */
  readonly clients: number
  readonly connect: Connect
  /** The addresses of the cluster with this name. */
  readonly urlsOf: (cluster: string) => Urls
  /** How long to wait for something that must happen once the faults have ended. */
  readonly limits: Limits
  /** Called for each violation. */
  readonly violated: (violation: string) => void
}

/** How many operations have ended, by outcome. */
export interface Counts {
  /** The service answered. */
  readonly answered: number
  /** The operation had no effect, and never will. */
  readonly refused: number
  /** The operation may have taken effect. */
  readonly unknown: number
}

export interface Load {
  readonly counts: () => Counts
  /** The number of answers received by each client that knows all nodes. */
  readonly progress: () => ReadonlyArray<number>
  /** Stops the clients. Returns once all operations that they had begun have ended. */
  readonly stop: Effect.Effect<void>
  /** Reads the current data and checks everything that the clients observed. */
  readonly judge: Effect.Effect<Verdict, InvalidUrls>
  /** Everything that was observed, as JSON. */
  readonly seen: () => unknown
}

/** The result of a check. */
export interface Verdict {
  /** The properties that hold. */
  readonly holds: ReadonlyArray<string>
  readonly violations: ReadonlyArray<string>
  /** What could not be decided, and why. */
  readonly undecided: ReadonlyArray<string>
}

/** The verdict on properties that these violations would break. */
export const holdsUnless = (violations: ReadonlyArray<string>, ...properties: ReadonlyArray<string>): Verdict => ({
  holds: violations.length === 0 ? properties : [],
  violations,
  undecided: [],
})

/** The verdict of a check that could not be finished. */
export const undecided = (why: string): Verdict => ({ holds: [], violations: [], undecided: [why] })

/** The verdict of several checks together. */
export const combineVerdicts = (all: ReadonlyArray<Verdict>): Verdict => ({
  holds: all.flatMap(({ holds }) => holds),
  violations: all.flatMap(({ violations }) => violations),
  undecided: all.flatMap(({ undecided }) => undecided),
})

/** The name of the cluster, if a load needs only one. */
export const onlyCluster = "synod"

/** Starts the clients of a service. They end when the scope closes. */
export type Start = (options: Options) => Effect.Effect<Load, InvalidUrls, Scope.Scope>

/** A service under test: its clients, and the names of the clusters that they use. */
export interface Scenario {
  readonly name: string
  readonly start: Start
  readonly clusters: ReadonlyArray<string>
  /** The command of the correct nodes. Default: `serve`. */
  readonly command?: ReadonlyArray<string>
  /** Called for each line that one of them prints. */
  readonly line?: (line: string) => void
}

export const timeout: Duration.Input = "2 seconds"
/**
 * The timeout for clients that know a single node. It is short, so that such a client soon asks again after its node
 * has lost the leadership.
 */
const shortTimeout: Duration.Input = "500 millis"

/** The longest pause of a client between two operations. */
const maxPauseMs = 20

// ---------------------------------------------------------------------------------------------------------------------
// Clients that run one operation after another until they are stopped.

/** How an operation ended. */
type Outcome = keyof Counts

/** Running clients. */
type Workers = Pick<Load, "counts" | "progress" | "stop">

/** How long a client lives before a new one replaces it, which has to find the leader again. */
const [minLifeMs, maxLifeMs] = [500, 10_000]

/**
 * Starts `clients` clients that must make progress, and `further` ones that need not. `begin` connects a client anew,
 * and returns the operation that it repeats.
 */
export const repeatOperations: (
  clients: number,
  further: number,
  begin: (client: number) => Effect.Effect<Effect.Effect<Outcome>, never, Scope.Scope>,
) => Effect.Effect<Workers, never, Scope.Scope> = Effect.fnUntraced(
  function* (clients, further, begin) {
    const clock = yield* Clock.Clock
    const counts = { answered: 0, refused: 0, unknown: 0 }
    const progress = new Array<number>(clients).fill(0)
    let isStopped = false

    const life = Effect.fnUntraced(function* (client: number) {
      const operation = yield* begin(client)
      const endMs = monotonicMs(clock) + (yield* Random.nextBetween(minLifeMs, maxLifeMs))
      while (!isStopped && monotonicMs(clock) < endMs) {
        const outcome = yield* operation
        counts[outcome]++
        const answers = progress[client]
        if (outcome === "answered" && answers !== undefined) progress[client] = answers + 1
        yield* Effect.sleep(yield* Random.nextBetween(0, maxPauseMs))
      }
    }, Effect.scoped)
    const work = Effect.fnUntraced(function* (client: number) {
      while (!isStopped) yield* life(client)
    })
    const fibers = yield* Effect.all(
      Array.from({ length: clients + further }, (_, client) => Effect.forkScoped(work(client))),
    )
    return {
      counts: () => ({ ...counts }),
      progress: () => [...progress],
      stop: Effect.suspend(() => {
        isStopped = true
        return Effect.forEach(fibers, Fiber.join, { discard: true })
      }),
    }
  },
)

/**
 * Starts clients that know all `urls`, and one client for each address in `alone` that knows only that node. Such a
 * client stays when the others have found a new leader, so it notices stale answers. Each client repeats the operation.
 */
export const startWorkers = (
  { clients, connect }: Options,
  urls: ReadonlyArray<string>,
  alone: ReadonlyArray<string>,
  operation: (client: number) => Effect.Effect<Outcome, never, ReplicatedClient>,
): Effect.Effect<Workers, never, Scope.Scope> =>
  repeatOperations(clients, alone.length, (client) => {
    const url = alone[client - clients]
    const layer = url === undefined ? connect(urls, timeout) : connect([url], shortTimeout)
    // The cluster's own addresses are always valid.
    return Effect.map(Effect.orDie(Layer.build(layer)), (context) => Effect.provideContext(operation(client), context))
  })

/** An error with a tag. */
interface Failure {
  readonly _tag: string
  readonly message?: string
}

/**
 * The outcome of an operation. An error that the callers of these services should never get is reported to `violated`,
 * and counts as refused.
 */
export const outcomeOf = (exit: Exit.Exit<unknown, Failure>, violated: (violation: string) => void): Outcome => {
  if (Exit.isSuccess(exit)) return "answered"
  const failure = exit.cause.reasons.find(Cause.isFailReason)?.error
  switch (failure?._tag) {
    case "Unavailable":
    case "TransactionAborted":
    case "LockBusy":
      return "refused"
    case "OutcomeUnknown":
    case "SessionExpired":
    case "LeaseLost":
      return "unknown"
    case undefined:
      violated(`a client failed with a defect: ${Cause.pretty(exit.cause)}`)
      return "unknown"
    default:
      violated(`a client failed with ${failure?._tag}: ${failure?.message}`)
      return "refused"
  }
}
