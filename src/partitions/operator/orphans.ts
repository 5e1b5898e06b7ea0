/**
 * Ends the transactions whose home a restore has replaced. Nobody is left to decide them, so they would keep their locks for good.
 * Each gets the outcome that the restored home has: committed if that still has the commit, and otherwise aborted.
 *
 * @module
 */
import { Array as Arr, Effect } from "effect"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService as Client } from "../../replicated/client/ReplicatedClientService.ts"
import * as Transaction from "../../replicated/client/transactions/Transaction.ts"

const lookAt = Effect.fnUntraced(function* (client: Client) {
  const ask = Effect.provideService(ReplicatedClient, client.partitions?.home ?? client)
  const statuses = Arr.getSuccesses((yield* client.status).map(({ status }) => status))
  const ancestors = statuses.flatMap(({ cluster }) => cluster?.ancestors ?? [])
  return { ask, ancestors, listed: yield* ask(Transaction.list) }
})

/** It may have ended by itself since it was listed. */
const end = (name: string, outcome: "committed" | "aborted") =>
  Effect.catchTag(
    Transaction.end(name, outcome),
    "Rejected",
    (error) => Effect.flatMap(Transaction.list, (all) => all.some((one) => one.name === name) ? error : Effect.void),
  )

/** Takes a client of each partition, and returns the names of those transactions. Homes forget theirs last, so it is safe to repeat. */
export const endOrphans = Effect.fnUntraced(function* (clients: ReadonlyArray<Client>) {
  const all = yield* Effect.forEach(clients, lookAt)
  const replaced = new Set(all.flatMap(({ ancestors }) => ancestors))
  const listed = all.flatMap(({ ask, listed }) => listed.map((transaction) => ({ ...transaction, ask })))
  const commits = listed.filter(({ state }) => state === "committed")
  const parts = listed.filter(({ home }) => home !== null && replaced.has(home.id))
  for (const { ask, name } of parts) {
    yield* ask(end(name, commits.some((commit) => commit.name === name) ? "committed" : "aborted"))
  }
  const unheard = commits.filter(({ untold }) => untold.every(({ id }) => replaced.has(id)))
  for (const { ask, name } of unheard) yield* ask(end(name, "committed"))
  return Arr.dedupe([...parts, ...unheard].map(({ name }) => name))
})
