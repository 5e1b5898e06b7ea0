/**
 * Shows an operator the transactions of a cluster.
 *
 * @module
 */
import { OpenTransaction } from "../../machine/transactions/OpenTransaction.ts"
import type { TransactionRecords } from "../../machine/transactions/TransactionRecords.ts"
import type { Waiter } from "../../machine/transactions/Waiters.ts"
import type { Cluster, Listed } from "../../wire/transactions.ts"
import { nameOf } from "../../wire/transactions.ts"

const nameOfClaim = (claim: OpenTransaction | Waiter): string => {
  if (claim instanceof OpenTransaction) return claim.name
  const { job } = claim
  if (job._tag !== "Call") return job._tag === "Read" ? "a read" : `due work of ${job.name}`
  return job.transaction === undefined ? `a call of ${job.service}.${job.procedure}` : nameOf(job.transaction)
}

/** The most transactions ahead of it that are named for one call. */
const mostNamed = 8

/** All transactions that are open or untold, the oldest first. */
export const list = (
  transactions: TransactionRecords,
  nowMs: number,
  problemWith: (cluster: Cluster) => string | undefined,
): ReadonlyArray<Listed> => {
  const waiters = Map.groupBy(transactions.waiters.all, ({ rank }) => rank.name)
  const obstaclesOf = (waiter: Waiter) => transactions.obstaclesTo(waiter).slice(0, mostNamed).map(nameOfClaim)
  const ageOf = (sinceMs: number) => Math.max(Math.round(nowMs - sinceMs), 0)
  const open = Array.from(
    transactions.open.values(),
    ({ footprint, name, rank, sinceMs, ticket: { home } }): Listed => ({
      name,
      state: "open",
      home,
      ageMs: ageOf(sinceMs),
      services: footprint.locks.flatMap(({ _tag, service }) => _tag === "Shared" ? [service] : []),
      locks: footprint.size,
      waitsFor: [...new Set(waiters.get(rank.name)?.flatMap(obstaclesOf))],
      untold: [],
      problem: (home && problemWith(home)) ?? null,
    }),
  )
  const committed = Array.from(transactions.decisions.committed, ([name, { clusters, sinceMs }]): Listed => ({
    name,
    state: "committed",
    home: null,
    ageMs: ageOf(sinceMs),
    services: [],
    locks: 0,
    waitsFor: [],
    untold: clusters,
    problem: clusters.map(problemWith).find((problem) => problem !== undefined) ?? null,
  }))
  return [...open, ...committed].sort((a, b) => b.ageMs - a.ageMs)
}
