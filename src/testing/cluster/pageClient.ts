/**
 * Lets Effect programs use a page's client, so that the same tests and simulated days judge both clients. What a page cannot
 * do, such as transactions, watches and stale reads, goes to the other one.
 *
 * @module
 */
import { Cause, Effect, Exit as Ending, Predicate, Queue, type Scope, Stream } from "effect"
import { Core } from "../../client/Core.ts"
import { SynodError } from "../../client/errors.ts"
import type { Host } from "../../client/Host.ts"
import type { Errand } from "../../client/Route.ts"
import type { Invocation, Result } from "../../client/Invocation.ts"
import type { Query, Reader } from "../../client/LiveQueries.ts"
import { violated } from "../../internal/invariant.ts"
import { type Procedure, queryErrorOf } from "../../replicated/client/calls.ts"
import { type CallError, OutcomeUnknown, type QueryError, Unavailable } from "../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { actorOf } from "../../replicated/wire/actorOf.ts"
import { tagOf } from "../../replicated/wire/envelopes.ts"
import { Answered, AskStatus, type Exit, type Response } from "../../replicated/wire/messages.ts"

/** Synod's own requests have services that no program can name. */
const isForPage = (procedure: Procedure): boolean =>
  tagOf(procedure) === undefined && !procedure.service.startsWith("~") && !procedure.procedure.startsWith("~") &&
  (procedure.idempotencyKey ?? procedure.isLocal ?? procedure.guest) === undefined

const invocationOf = (asked: Procedure): Invocation => {
  const { headers, payload, procedure, service } = asked
  return { service, procedure, payload, headers, target: actorOf(asked) ?? service }
}

const isRefusal = (cause: unknown): cause is Extract<Response, { _tag: "Invalid" | "Unavailable" }> =>
  Predicate.isTagged(cause, "Invalid") || Predicate.isTagged(cause, "Unavailable")

const failureOf = ({ cause, message }: SynodError, procedure: Procedure): QueryError =>
  isRefusal(cause) ? queryErrorOf(cause, procedure) : new Unavailable({ problem: message })

const callErrorOf = (error: SynodError, asked: Procedure): CallError =>
  error.code === "OutcomeUnknown"
    ? new OutcomeUnknown({ service: asked.service, procedure: asked.procedure, problem: error.message })
    : failureOf(error, asked)

const ask = <E>(core: Core, procedure: Procedure, errorOf: (error: SynodError, procedure: Procedure) => E) =>
  Effect.callback<Exit, E>((resume) => {
    const take = (result: Result) =>
      resume(result instanceof SynodError ? Effect.fail(errorOf(result, procedure)) : Effect.succeed(result))
    return Effect.sync(core.call(invocationOf(procedure), take))
  })

/** A call waits for a late query only if that has the call's target. So this waits as a call to each target would. */
const caughtUp = ({ liveQueries }: Core): Effect.Effect<void> => {
  const shown = ({ invocation: { target }, route }: Query) =>
    Effect.callback<void>((resume) => Effect.sync(liveQueries.whenShown(route, () => resume(Effect.void), target)))
  const all = Effect.suspend(() =>
    Effect.forEach([...liveQueries.queries], shown, { concurrency: "unbounded", discard: true })
  )
  // A page's listeners have run by then, but the streams have yet to take their answers from a queue.
  return Effect.andThen(all, Effect.sleep(1))
}

/** Whether the page reaches, within a second, a node that waits for no id of its cluster. From then on, it keeps to that cluster. */
const meetsCluster = ({ router: { home } }: Core): Effect.Effect<boolean> =>
  Effect.callback<boolean>((resume) => {
    const errand: Errand = {
      kind: "read",
      request: (id) => AskStatus({ id }),
      take: (response) => resume(Effect.succeed(response._tag === "Status" && response.cluster?.id !== null)),
      fail: () => resume(Effect.succeed(false)),
    }
    home.ask(errand)
    return Effect.sync(() => home.withdraw(errand))
  }).pipe(Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.succeed(false) }))

type Follow = (procedures: ReadonlyArray<Procedure>) => void

/** The queries behind one stream. */
class Answers implements Reader {
  private queries = new Map<Procedure, Query>()
  private readonly core: Core
  private readonly queue: Queue.Enqueue<ReadonlyArray<Exit>, QueryError>

  constructor(core: Core, queue: Answers["queue"]) {
    this.core = core
    this.queue = queue
  }

  readonly follow: Follow = (procedures) => {
    const { core: { liveQueries }, queries } = this
    const replaced = [...queries].flatMap(([procedure, query]) => procedures.includes(procedure) ? [] : [query])
    this.queries = new Map(
      procedures.map((one) => [one, queries.get(one) ?? liveQueries.add(invocationOf(one), this, replaced)]),
    )
    liveQueries.together(() => replaced.forEach((query) => liveQueries.remove(query)))
  }

  update(): boolean {
    return this.queries.values().every(({ isBehind, result }) => result !== undefined && !isBehind)
  }

  notify(): void {
    const exits: Array<Exit> = []
    for (const [procedure, { result = violated("a query has no result") }] of this.queries) {
      if (result instanceof SynodError) {
        return void Queue.failCauseUnsafe(this.queue, Cause.fail(failureOf(result, procedure)))
      }
      exits.push(result)
    }
    Queue.offerUnsafe(this.queue, exits)
  }
}

const answersTo = (core: Core, begin: (follow: Follow) => void): Stream.Stream<ReadonlyArray<Exit>, QueryError> =>
  Stream.callback<ReadonlyArray<Exit>, QueryError>((queue) => {
    const answers = new Answers(core, queue)
    return Effect.acquireRelease(Effect.sync(() => begin(answers.follow)), () => Effect.sync(() => answers.follow([])))
  }, { bufferSize: 1, strategy: "sliding" })

/** A day that ends at a trap can blame a handler only once that call is in the log. The other client waits for its session to close. */
const lastCallsMs = 250

const close = (core: Core, exit: Ending.Exit<unknown, unknown>): Effect.Effect<void> =>
  Effect.andThen(Effect.sync(() => core.close()), Ending.hasInterrupts(exit) ? Effect.sleep(lastCallsMs) : Effect.void)

/** A client whose calls, reads and live queries go through a page's client on this host. */
export const asPage = (
  other: ReplicatedClientService,
  host: Host,
  timeoutMs: number,
): Effect.Effect<ReplicatedClientService, never, Scope.Scope> => {
  const open = Effect.sync(() => new Core(host, { timeoutMs }))
  return Effect.map(Effect.acquireRelease(open, close), (core) => ({
    ...other,
    // A day takes any status for proof that this client knows its cluster.
    status: Effect.flatMap(meetsCluster(core), (hasMet) => hasMet ? other.status : Effect.succeed([])),
    call: (procedure) => isForPage(procedure) ? ask(core, procedure, callErrorOf) : other.call(procedure),
    query: (procedure, consistency) =>
      isForPage(procedure) && consistency === "linearizable"
        ? Effect.map(ask(core, procedure, failureOf), (exit) => Answered({ id: 0, exit, ageMs: 0 }))
        : other.query(procedure, consistency),
    live: (procedure) =>
      isForPage(procedure)
        ? Stream.flattenIterable(answersTo(core, (follow) => follow([procedure])))
        : other.live(procedure),
    liveQueries: { all: (begin) => answersTo(core, begin), caughtUp: caughtUp(core), stall: Stream.succeed(undefined) },
  }))
}
