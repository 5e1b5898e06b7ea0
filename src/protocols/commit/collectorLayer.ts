/**
 * Deletes the records of transactions that have ended at all their participants.
 *
 * @module
 */
import { Effect, FiberMap, Option, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type * as Node from "../../runtime/Node.ts"
import type { StorageError } from "../../storage/Storage.ts"
import { Finish, Finished, Post } from "./collecting.ts"
import type { Initiator } from "./initiatorLayer.ts"
import type { Ledger } from "./ledgerLayer.ts"
import { instanceOf, type Numbered } from "./numbers.ts"
import type { Served } from "./resourceLayer.ts"

/** The parts of a node that its collector works with. */
export interface Parts {
  readonly node: Node.Node
  readonly ledger: Ledger
  readonly initiator: Initiator
  readonly served: Served
}

/** Asks the members once per `stepMs`, and answers them. The returned effect fails when the disk does. */
export const collect: (
  parts: Parts,
  members: ReadonlyArray<NodeId>,
  stepMs: number,
) => Effect.Effect<Effect.Effect<never, StorageError>, Node.InvalidNode, Scope.Scope> = Effect.fnUntraced(
  function* ({ initiator, ledger, node, served }, members, stepMs) {
    const fibers = yield* FiberMap.make<NodeId | null, void, StorageError>()
    const fork = yield* FiberMap.runtime(fibers)()
    const post = (to: NodeId, message: Finish | Finished) => endpoint.send("Courier", "", Post({ to, message }))

    /** Returns whether to report the transaction. One that is still in doubt is asked for again; a retired one is not. */
    const finish = Effect.fnUntraced(function* (from: NodeId, transaction: Numbered) {
      const instance = instanceOf(from, transaction)
      if (ledger.retirement.isRetired(instance)) return false
      return Option.isSome(yield* Effect.timeoutOption(served.finish(instance), stepMs))
    })

    const answer = Effect.fnUntraced(function* (from: NodeId, { ended, transactions: asked }: Finish) {
      yield* ledger.retire(from, ended)
      const transactions = yield* Effect.filter(asked, (one) => finish(from, one), { concurrency: "unbounded" })
      // The participant's record now keeps an orphan from being prepared again.
      const orphans = transactions.map(({ name }) => `${from}/${name}`).filter((id) => ledger.orphans.all.has(id))
      yield* ledger.orphans.delete(orphans)
      post(from, Finished({ transactions, ended }))
    })

    const endpoint = yield* node.endpoint({
      name: "Collector",
      receives: [Finish, Finished],
      onMessage: (message, { node: from }) => {
        if (message._tag === "Finished") initiator.finished(from, message)
        else fork(from, answer(from, message), { onlyIfMissing: true })
      },
    })

    const ask = Effect.gen(function* () {
      yield* Effect.sleep(stepMs)
      for (const [member, request] of yield* initiator.round(members)) post(member, request)
    })
    fork(null, Effect.forever(ask))
    return Effect.andThen(FiberMap.join(fibers), Effect.never)
  },
)
