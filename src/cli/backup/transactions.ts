/**
 * Finds the transactions that were under way at the moment of a backup. Other clusters may have gone on with them, so a restore
 * cuts them in two. It runs no code of any service.
 *
 * @module
 */
import { getHeapStatistics } from "node:v8"
import { Exit, Iterable, Result } from "effect"
import { counted } from "../../internal/counted.ts"
import { messageOf } from "../../internal/messageOf.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import type { Entry } from "../../replicated/machine/Batch.ts"
import * as Chain from "../../replicated/machine/log/Chain.ts"
import { toBatch } from "../../replicated/machine/commands/packing.ts"
import * as Image from "../../replicated/machine/snapshot/Image.ts"
import type { TransactionsImage, TransactionWrite } from "../../replicated/machine/transactions/TransactionRecords.ts"
import { listedNameOf } from "../../replicated/replica/transactions/TransactionRequests.ts"
import * as Wire from "../../replicated/wire/transactions.ts"

/** A transaction that a restore cuts. The fields are those of `synod transactions`. */
export type Cut = Pick<Wire.Listed, "name" | "state" | "home" | "untold">

/** The open transactions, and the commits that other clusters have yet to finish. */
class UnderWay {
  private readonly open: Map<string, Wire.Ticket>
  private readonly untold: Map<string, ReadonlyArray<Wire.Cluster>>

  constructor(image: TransactionsImage | undefined) {
    this.open = new Map(image?.open.map(({ ticket }) => [Wire.nameOf(ticket), ticket]))
    this.untold = new Map(image?.decisions.committed.map(([name, { clusters }]) => [name, clusters]))
  }

  /** By this time of the service, a home has aborted the transactions whose deadline is over. */
  at(nowMs: number): ReadonlyArray<Cut> {
    const open = [...this.open].filter(([, { deadlineMs, home }]) => home !== null || deadlineMs > nowMs)
    return [
      ...open.map(([name, { home }]): Cut => ({ name, state: "open", home, untold: [] })),
      ...Array.from(this.untold, ([name, untold]): Cut => ({ name, state: "committed", home: null, untold })),
    ].map((cut) => ({ ...cut, name: listedNameOf(cut.name) }))
  }

  write(write: TransactionWrite): void {
    if (write._tag === "Joined") this.open.set(Wire.nameOf(write.ticket), write.ticket)
    if (write._tag === "Ended") this.open.delete(write.name)
    if (write._tag === "Committed") this.setUntold(Wire.nameOf(write.attempt), write.others)
    if (write._tag !== "Told") return
    const untold = this.untold.get(write.name)
    if (untold !== undefined) this.setUntold(write.name, untold.filter(({ id }) => id !== write.cluster))
  }

  private setUntold(name: string, clusters: ReadonlyArray<Wire.Cluster>): void {
    if (clusters.length === 0) this.untold.delete(name)
    else this.untold.set(name, clusters)
  }
}

/** What a logged call asks for. Only its handlers could tell whether it was refused, so this may name too many. */
const writesOf = (entry: Entry): ReadonlyArray<TransactionWrite> => {
  if (entry._tag !== "Call") return []
  if (entry.transaction !== undefined) return [{ _tag: "Joined", ticket: entry.transaction }]
  const decoded = entry.service === Wire.service ? Wire.order().decode(entry.payload) : undefined
  if (decoded === undefined || Exit.isFailure(decoded)) return []
  const order = decoded.value
  const ended = (name: string): TransactionWrite => ({ _tag: "Ended", name })
  switch (order._tag) {
    case "Commit":
      return [{ ...order, _tag: "Committed" }, ended(Wire.nameOf(order.attempt))]
    case "Ask":
      return order.attempts.filter(({ aborts }) => aborts).map(({ attempt }) => ended(Wire.nameOf(attempt)))
    case "Finish":
      return [...order.committed, ...order.aborted].map(ended)
    case "Forget":
      return order.names.map((name) => ({ _tag: "Told", name, cluster: order.cluster }))
  }
}

/** An image takes up to this many bytes of the heap per character. */
const bytesPerCharacter = 8

const find = ({ slots, snapshot: { end, parts } }: Decided): ReadonlyArray<Cut> => {
  const length = Image.lengthIn(parts[0])
  if (length !== undefined && length * bytesPerCharacter > getHeapStatistics().heap_size_limit) {
    throw new Error("its snapshot needs more memory (--max-old-space-size)")
  }
  const image = end === 0 ? undefined : Image.decode(parts)
  const underWay = new UnderWay(image?.transactions)
  // After calls, it is not known which batch the first write set must follow.
  let [chain, nowMs] = [image === undefined ? Chain.empty : image.stored?.chain, image?.nowMs ?? 0]
  for (const command of Iterable.flatten(slots)) {
    const part = Chain.toPart(command)
    if (part === undefined) {
      const batch = toBatch(command)
      if (Exit.isFailure(batch) || (chain !== undefined && chain !== Chain.empty)) continue
      for (const write of batch.value.entries.flatMap(writesOf)) underWay.write(write)
      ;[chain, nowMs] = [undefined, batch.value.nowMs]
      continue
    }
    const link = Chain.link(chain ?? { last: part.after }, part)
    chain = link.chain
    if (link._tag !== "Complete") continue
    const { head, transactions } = Chain.toWriteSet(part, link.text)
    for (const write of transactions) underWay.write(write)
    nowMs = head.nowMs
  }
  return underWay.at(nowMs)
}

/** The transactions that were under way, or why this program cannot tell. */
export const cutIn = (decided: Decided): Result.Result<ReadonlyArray<Cut>, string> =>
  Result.try({ try: () => find(decided), catch: messageOf })

const fateOf = ({ home, name, state, untold }: Cut): string =>
  state === "committed"
    ? `committed here. If it is still open at ${untold.map(({ name }) => `cluster ${name}`).join(" or ")}, ` +
      `run there: synod transactions end ${name} committed`
    : home === null
    ? "aborted here, at its home. If it committed later, other clusters keep their part"
    : `open here. Its home, cluster ${home.name}, may have committed it, and then this part may be lost`

/** What a restore says about them. */
export const linesOf = (cut: ReturnType<typeof cutIn>): ReadonlyArray<string> => {
  if (Result.isFailure(cut)) return [`  it may cut transactions, which cannot be listed: ${cut.failure}`]
  return cut.success.length === 0 ? [] : [
    `  it cuts ${counted(cut.success.length, "transaction")}, so compare the data with that of the other clusters ` +
    "(docs/transactions.md#restoring-one-cluster):",
    ...cut.success.map((one) => `    ${one.name}: ${fateOf(one)}`),
  ]
}
