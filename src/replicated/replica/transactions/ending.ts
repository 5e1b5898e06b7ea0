/**
 * Ends a transaction for an operator. The operator's outcome counts only if the other cluster does not answer.
 *
 * @module
 */
import { Effect, Result } from "effect"
import type { TransactionRecords } from "../../machine/transactions/TransactionRecords.ts"
import type { Attempt, Cluster, End, Order, Receipt } from "../../wire/transactions.ts"
import type { Clusters, Unreachable } from "./Clusters.ts"

/** How long another cluster has to answer. Twice that fits into a client's default timeout. */
const answerTimeout = "4 seconds"

const finish = ({ name, outcome }: End): Order => ({
  _tag: "Finish",
  committed: outcome === "committed" ? [name] : [],
  aborted: outcome === "aborted" ? [name] : [],
})

/** The answer of another cluster; `undefined` if it gives none. */
const answerOf = (clusters: Clusters, to: Cluster, order: Order): Effect.Effect<Receipt | undefined> =>
  Effect.map(Effect.result(Effect.timeout(clusters.send(to, order), answerTimeout)), Result.getOrUndefined)

const endOpen = Effect.fnUntraced(function* (clusters: Clusters, attempt: Attempt, home: Cluster | null, end: End) {
  const ask: Order = { _tag: "Ask", attempts: [{ attempt, aborts: end.outcome === "aborted" }] }
  const receipt = home === null ? yield* clusters.send(null, ask) : yield* answerOf(clusters, home, ask)
  const found = receipt?.found[0]
  const fate = found === undefined || (found === "open" && end.outcome === "aborted") ? end.outcome : found
  if (fate === "open") return "its home answers, and only its client can commit it there; abort it, or wait"
  if (home !== null) yield* clusters.send(null, finish({ ...end, outcome: fate }))
  return fate === end.outcome ? undefined : `its home has ${fate} it, and so has this cluster now`
})

const endCommitted = Effect.fnUntraced(function* (clusters: Clusters, untold: ReadonlyArray<Cluster>, end: End) {
  if (end.outcome === "aborted") return "it is committed, and cannot be aborted any more"
  yield* Effect.forEach(untold, (cluster) =>
    Effect.andThen(
      answerOf(clusters, cluster, finish(end)),
      clusters.send(null, { _tag: "Forget", cluster: cluster.id, names: [end.name] }),
    ), { concurrency: "unbounded" })
  return undefined
})

/** Returns the reason if the transaction has not ended as the operator asked. */
export const end = (
  { decisions, open }: TransactionRecords,
  clusters: Clusters,
  wish: End,
): Effect.Effect<string | undefined, Unreachable> => {
  const ticket = open.get(wish.name)?.ticket
  if (ticket !== undefined) return endOpen(clusters, ticket, ticket.home, wish)
  const untold = decisions.committed.get(wish.name)
  if (untold !== undefined) return endCommitted(clusters, untold.clusters, wish)
  return Effect.succeed("this cluster has no such transaction; synod transactions lists those that it has")
}
