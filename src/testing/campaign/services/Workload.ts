/**
 * The clients of a service: what they do on a day, how they reach the cluster, and how to check their observations.
 *
 * @module
 */
import { Clock, Effect, Result, type Scope } from "effect"
import { make, ReplicatedClient } from "../../../connect/ReplicatedClient.ts"
import type { TransportTo } from "../../../replicated/client/Discovery.ts"
import type { Transport } from "../../../replicated/client/Transport.ts"
import type { Request } from "../../../replicated/wire/messages.ts"
import { format, History, Linearizability, type Model, Recorder } from "../../checking/mod.ts"
import { asPage } from "../../cluster/pageClient.ts"
import { pageHost } from "../../cluster/pageHost.ts"
import type { ClientOperations, Stage, Workload } from "../Subject.ts"

export type { Workload }

/**
 * Makes the workload of a day. The workload reports situations and violations to `stage` as soon as it observes them.
 */
export type MakeWorkload = (stage: Stage) => Workload

/** The budget of the search for an order: some seconds, although most searches take milliseconds. */
const budget = { maxSteps: 10_000_000 }

const nowMs = Clock.currentTimeMillis

/** The recorded operations of clients on a service. */
export class Operations<S, I, O> {
  readonly #model: Model<S, I, O>
  readonly #recorder = new Recorder<I, O>()

  constructor(model: Model<S, I, O>) {
    this.#model = model
  }

  /** Runs and records a call. A failed call had no effect, unless its error says that the outcome is unknown. */
  note<E extends { readonly _tag: string }, R>(
    process: string,
    input: I,
    call: Effect.Effect<O, E, R>,
  ): Effect.Effect<O, E, R> {
    return Effect.gen({ self: this }, function* () {
      this.#recorder.invoked(process, input, yield* nowMs)
      const result = yield* Effect.result(call)
      const atMs = yield* nowMs
      if (Result.isSuccess(result)) this.#recorder.returned(process, result.success, atMs)
      else if (mayBeDone(result.failure)) this.#recorder.unknown(process, atMs)
      else this.#recorder.failed(process, atMs)
      return yield* Effect.fromResult(result)
    })
  }

  /** Why the operations are not linearizable, or that the check could not be finished. */
  verdict(): ReadonlyArray<string> {
    const verdict = this.check()
    if (verdict._tag === "Linearizable") return []
    return [verdict._tag === "Unknown" ? `not judged, ${format(verdict)}` : format(verdict)]
  }

  /** The operations as they are drawn, and those that fit into no order. */
  told(): ClientOperations {
    const { describe } = this.#model
    const verdict = this.check()
    return {
      operations: History.operations(this.#recorder.history).map((
        { endMs, id, input, invokedMs, outcome, process },
      ) => ({
        id,
        client: process,
        label: describe(input, outcome._tag === "Returned" ? outcome.output : undefined),
        invokedAt: invokedMs,
        ...Number.isFinite(endMs) ? { endedAt: endMs } : {},
        outcome: outcomes[outcome._tag],
      })),
      wrong: verdict._tag === "NotLinearizable" ? verdict.unplaced : [],
    }
  }

  /** Searches for an order of the operations. */
  check(): Linearizability.Verdict {
    return Linearizability.check(this.#model, this.#recorder.history, budget)
  }
}

const outcomes = { Returned: "ok", Failed: "failed", Unknown: "unknown" } as const

/** Whether a call that failed with this error may have taken effect. */
export const mayBeDone = ({ _tag }: { readonly _tag: string }): boolean =>
  _tag === "OutcomeUnknown" || _tag === "SessionExpired"

export const timeoutMs = 5000

/** How a client reaches a cluster: the nodes that it is given, and those that later views name. */
export interface Route {
  readonly transports: ReadonlyArray<Transport>
  readonly transportTo: TransportTo
  /** Default: the usual client, which believes any node. */
  readonly makeClient?: typeof make
  /** Default: `timeoutMs`. */
  readonly timeoutMs?: number
}

/** The address that each call was first sent to, by session and request number. */
type Sent = Map<string, string>

/** One client in so many is that of a web page. */
const pageEvery = 3

/** Makes clients of a cluster. */
export class Clients {
  readonly #route: () => Route
  readonly #stage: Stage
  #made = 0

  constructor(route: () => Route, stage: Stage) {
    this.#route = route
    this.#stage = stage
  }

  /** Runs an effect with a new client, which is closed afterwards. */
  as<A, E>(effect: Effect.Effect<A, E, ReplicatedClient | Scope.Scope>): Effect.Effect<A, E> {
    return Effect.scoped(
      Effect.flatMap(this.#make, (client) => Effect.provideService(effect, ReplicatedClient, client)),
    )
  }

  get #make() {
    return Effect.suspend(() => {
      const { makeClient, timeoutMs: timeout = timeoutMs, ...route } = this.#route()
      const sent: Sent = new Map()
      const transports = route.transports.map((transport) => this.#watched(transport, sent))
      const transportTo: TransportTo = (contact) => {
        const transport = route.transportTo(contact)
        return transport && this.#watched(transport, sent)
      }
      const client = (makeClient ?? make)(transports, { timeout, transportTo })
      // A page believes any node, so it takes no part where nodes may lie.
      if (makeClient !== undefined || ++this.#made % pageEvery !== 0) return client
      return Effect.flatMap(
        Effect.all([client, pageHost({ transports, transportTo })]),
        ([other, host]) => asPage(other, host, timeout),
      )
    })
  }

  /** Wraps a transport to count retried calls and lost connections. */
  #watched({ address, connect, forwardedTo }: Transport, sent: Sent): Transport {
    return {
      address,
      forwardedTo: forwardedTo && ((node) => this.#watched(forwardedTo(node), sent)),
      connect: ({ lost, opened, responded, silent }) =>
        connect({
          responded,
          silent,
          opened: (name, send, ...rest) =>
            opened(name, (request) => {
              this.#note(address, request, sent)
              send(request)
            }, ...rest),
          lost: (problem) => {
            this.#stage.situations.reached("a client that lost its connection to a node")
            lost(problem)
          },
        }),
    }
  }

  #note(address: string, request: Request, sent: Sent): void {
    if (request._tag !== "Call") return
    const call = `${request.session} ${request.request}`
    const first = sent.get(call) ?? address
    sent.set(call, first)
    if (first !== address) this.#stage.situations.reached("a call retried on another node")
  }
}
