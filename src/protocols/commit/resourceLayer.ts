/**
 * Connects a node's participant, which is a pure role, to its resource, whose calls take time and may fail.
 *
 * @module
 */
import { Effect, Fiber, FiberMap, Option, Schedule, type Schema, type Scope } from "effect"
import type * as Node from "../../runtime/Node.ts"
import { type Outcome, Resource } from "../AtomicCommit.ts"
import type { Ledger } from "./ledgerLayer.ts"
import { type BeginCommit, Decided, Prepare, Vote } from "./messages.ts"
import { transactionOf } from "./numbers.ts"

/** A node's participant and its resource. Both calls wait until the resource has applied the outcome. */
export interface Served {
  /** Begins a transaction unless it has begun. */
  readonly begin: (instance: string, request: BeginCommit) => Effect.Effect<Decided>
  /** Aborts a transaction unless the participant has voted yes. */
  readonly finish: (instance: string) => Effect.Effect<Decided>
}

/** The work that the resource had prepared before the node started, by the names under which it holds that. */
export interface Recovered {
  /** The instances whose participant knows the outcome, or must find it out. */
  readonly instances: ReadonlyMap<string, string>
  /** The outcomes of the other transactions. */
  readonly outcomes: ReadonlyMap<string, Outcome>
}

/** Serves the participant of a node, with one fiber per open transaction. */
export const serve: (
  node: Node.Node,
  ledger: Ledger,
  recovered: Recovered,
  stepTimeoutMs: number,
) => Effect.Effect<Served, Node.InvalidNode, Resource | Scope.Scope> = Effect.fnUntraced(
  function* (node, ledger, recovered, stepTimeoutMs) {
    const resource = yield* Resource
    const open = yield* FiberMap.make<string>()
    const fork = yield* FiberMap.runtime(open)()
    const waiting = new Map<string, Set<(decided: Effect.Effect<Decided>) => void>>()

    /** Repeats a message until the participant answers with the outcome. A role that crashes loses its mailbox. */
    const ask = (instance: string, message: BeginCommit | Vote): Effect.Effect<Decided> =>
      Effect.callback<Decided>((resume) => {
        const askers = waiting.get(instance) ?? new Set()
        waiting.set(instance, askers.add(resume))
        endpoint.send("Participant", instance, message)
        return Effect.sync(() => {
          askers.delete(resume)
          if (waiting.get(instance)?.size === 0) waiting.delete(instance)
        })
      }).pipe(Effect.timeout(stepTimeoutMs), Effect.eventually)

    const prepare = (transaction: string, work: Schema.Json): Effect.Effect<Vote["vote"]> =>
      Effect.suspend(() => resource.prepare(transaction, work)).pipe(
        Effect.timeout(stepTimeoutMs),
        Effect.tapCause((cause) =>
          Effect.logWarning(`${node.id} could not prepare ${transaction}, and votes no`, cause)
        ),
        Effect.catchCause(() => Effect.succeed("no" as const)),
      )

    const apply = (transaction: string, outcome: Outcome) => {
      const action = outcome === "committed" ? "commit" : "abort"
      return Effect.suspend(() => resource[action](transaction)).pipe(
        Effect.tapCause((cause) =>
          Effect.logWarning(`${node.id} could not ${action} ${transaction}, and will try again`, cause)
        ),
        Effect.sandbox,
        Effect.retry(Schedule.spaced(stepTimeoutMs)),
      )
    }

    const takePart = Effect.fnUntraced(function* (instance: string, name: string, voting: Effect.Effect<Vote["vote"]>) {
      // The resource must not run within the participant's step.
      yield* Effect.yieldNow
      const { outcome } = yield* ask(instance, Vote({ vote: yield* voting }))
      yield* apply(name, outcome)
    })

    const endpoint = yield* node.endpoint({
      name: "Resource",
      receives: [Prepare, Decided],
      onMessage: (message, { instance }) => {
        const transaction = transactionOf(instance)
        if (message._tag === "Decided") {
          const askers = waiting.get(instance) ?? []
          waiting.delete(instance)
          for (const resume of askers) resume(Effect.succeed(message))
        } else if (ledger.orphans.all.has(transaction)) endpoint.send("Participant", instance, Vote({ vote: "no" }))
        else {
          fork(transaction, takePart(instance, transaction, prepare(transaction, message.work)), {
            onlyIfMissing: true,
          })
        }
      },
    })
    // The participant ignores this vote if its yes reached the disk before the crash.
    for (const [name, instance] of recovered.instances) {
      fork(transactionOf(name), takePart(instance, name, Effect.succeed("no")))
    }
    for (const [name, outcome] of recovered.outcomes) fork(transactionOf(name), apply(name, outcome))

    const applied = Effect.fnUntraced(function* (instance: string, message: BeginCommit | Vote) {
      const decided = yield* ask(instance, message)
      yield* Fiber.awaitAll(Option.toArray(yield* FiberMap.get(open, transactionOf(instance))))
      return decided
    })
    return { begin: applied, finish: (instance) => applied(instance, Vote({ vote: "no" })) }
  },
)
