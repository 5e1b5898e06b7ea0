/**
 * Drives a split, at the leader of its source: copy, freeze, catch up, cut, sweep. Each step is a call in a log, so any
 * process may die between two of them.
 *
 * @module
 */
import { Clock, Effect, Schedule, Stream } from "effect"
import { cut } from "../../internal/cut.ts"
import { knobs } from "../../internal/knobs.ts"
import { messageOf } from "../../internal/messageOf.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { longRest, rest } from "../../internal/time/rest.ts"
import { merge, ownerOf, type Partition } from "../../model/Partition.ts"
import { OutcomeUnknown, Rejected, Unavailable } from "../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import type { Transfer } from "../machine/Transfer.ts"
import type { Split } from "../../replicated/wire/ownership.ts"
import { PartitionRefused, Partitions } from "../contract.ts"
import { ifMoved } from "../operator/survey.ts"
import { abortSlowTransactions } from "../operator/transactions.ts"
import type { Samples } from "../state.ts"
import { clientAt, type Duty } from "./duty.ts"

/** The first and the longest freeze. One that was too short ends by itself, and the next is twice as long. */
const [firstFreezeMs, maxFreezeMs] = [750, 12_000]

/** Only a long last page is worth a longer freeze than this. For the transactions of other clusters, the split waits instead of the callers. */
const maxFreezeForTransactionsMs = 3000

const heldUp = "it waits until no long transaction is open; see synod transactions"

const outrun = "rows of the moving actors change faster than they are copied; it goes on when their writes slow down"

/** A copy that never catches up may still freeze, if it can send the rest in about this time. */
const roundMs = 1500

const nextPage = (transfer: Transfer) =>
  Effect.try({ try: () => transfer.next(), catch: (error) => new PartitionRefused({ problem: messageOf(error) }) })

/** Begins a transfer, and reports its progress until the scope closes. */
const begin = Effect.fnUntraced(
  function* (
    { local, own }: Duty,
    kind: "copy" | "remove",
    { target, to }: Split,
    problem: () => string | null = () => null,
  ) {
    const transfer = yield* local.transfer(kind, { from: target.from, to })
    const note = Effect.suspend(() => own.Note({ progress: transfer.progress, problem: problem() }))
    yield* Effect.forkScoped(Effect.schedule(note, Schedule.spaced("1 second")))
    return transfer
  },
)

/** Waits until this replica has installed a step. It may have lost its leadership, and be behind. */
const installed = ({ local }: Duty, epoch: number) =>
  Stream.runHead(Stream.filter(local.changes, ({ state }) => state.epoch >= epoch))

/** Waits for the transactions that are open now, while the split stays in its phase. Returns whether they have ended. */
const awaitTransactions = Effect.fnUntraced(function* ({ local }: Duty, phase: Split["phase"]) {
  const open = local.transactions
  while (!open.isDisjointFrom(local.transactions) && local.ownership.state.split?.phase === phase) {
    yield* Effect.sleep("10 millis")
  }
  return open.isDisjointFrom(local.transactions)
})

/** Long transactions that keep overlapping would outlast every freeze. */
const keepAborting = ({ partitions }: Duty) =>
  Effect.forever(Effect.delay(Effect.provideService(abortSlowTransactions, ReplicatedClient, partitions.home), 100))

/** A copy under way. `sendPage` answers whether the target then has all that this replica has installed. */
interface Copy<E> {
  readonly transfer: Pick<Transfer, "backlog" | "resent" | "unseen">
  readonly sendPage: Effect.Effect<boolean, E>
}

const beginCopy = Effect.fnUntraced(
  function* (duty: Duty, split: Split, epoch: number, problem: () => string | null) {
    const { Receive } = yield* clientAt(duty, split.target, Partitions.client)
    const transfer = yield* begin(duty, "copy", split, problem)
    let number = 0
    const sendPage = Effect.gen(function* () {
      const [page, isDone] = yield* nextPage(transfer)
      const pieces = Array.from(cut([JSON.stringify(page)], 2 * knobs.splitPageLength))
      yield* Effect.forEach(
        pieces,
        (text, at) =>
          Receive({ epoch, number: number++, text, isLast: at === pieces.length - 1, nowMs: duty.local.nowMs }),
      )
      return isDone
    })
    return { transfer, sendPage }
  },
)

const hasNotShrunk = (before: number | undefined, after: number | undefined): boolean =>
  before !== undefined && after !== undefined && 0 < before && before <= after

/** Sends pages until a short freeze is enough for the rest. */
export const closeIn = Effect.fnUntraced(function* <E>({ sendPage, transfer }: Copy<E>, onOutrun: () => void) {
  const clock = yield* Clock.Clock
  while (true) {
    const endMs = monotonicMs(clock) + roundMs
    const { backlog, resent, unseen } = transfer
    while (monotonicMs(clock) < endMs) if (yield* sendPage) return
    if (transfer.backlog !== undefined && transfer.backlog <= transfer.resent - resent) return
    if (hasNotShrunk(backlog, transfer.backlog) || hasNotShrunk(unseen, transfer.unseen)) onOutrun()
  }
})

/** Catches up and freezes, again and again, until a freeze has lasted long enough for the cut. */
const freezeUntilCut = Effect.fnUntraced(function* (duty: Duty, split: Split, firstEpoch: number) {
  const { own } = duty
  let problem: string | null = null
  const copy = yield* beginCopy(duty, split, firstEpoch, () => problem)
  const catchUp = closeIn(copy, () => problem = outrun)
  const complain = Effect.delay(Effect.andThen(Effect.sync(() => problem = heldUp), Effect.never), "1 second")
  for (let forMs = firstFreezeMs, epoch = firstEpoch;;) {
    yield* catchUp
    // A transaction that has been open for a while is likely to outlast the freeze.
    yield* Effect.raceFirst(awaitTransactions(duty, "copying"), complain)
    yield* catchUp
    epoch = yield* own.Freeze({ epoch, forMs })
    yield* installed(duty, epoch)
    // Only these may hold locks in the frozen buckets. No others can take any.
    const haveEnded = yield* Effect.raceFirst(
      awaitTransactions(duty, "frozen"),
      forMs === firstFreezeMs ? Effect.never : keepAborting(duty),
    )
    problem = haveEnded ? null : heldUp
    yield* Effect.repeat(copy.sendPage, { until: (isDone) => isDone })
    if (yield* own.Cut({ epoch })) return
    // The calls that have waited get their turn.
    yield* Effect.sleep(forMs)
    forMs = Math.min(2 * forMs, haveEnded ? maxFreezeMs : maxFreezeForTransactionsMs)
  }
})

const unheard = ({ number }: Partition, { message }: Error) =>
  new PartitionRefused({
    problem: `it must ask partition ${number} whether the new number is free: ${message}. That partition ${ifMoved}`,
  })

/**
 * Two splits may have begun at once, with new nodes that share a number. Each asks all other partitions only after its own
 * log has the split, so at least one sees the other. The partition with the lower number waits until the other has given way.
 */
const isNumberTaken = Effect.fnUntraced(function* (duty: Duty, target: Partition) {
  // Once it has begun to copy, a split goes on while a third partition is down.
  if (duty.local.ownership.state.copiesTo === target.id) return false
  const isRival = (other?: Partition) => other?.number === target.number && other.id !== target.id
  const ask = (other: Partition) =>
    Effect.flatMap(clientAt(duty, other, Partitions.client), ({ Report }) => Report()).pipe(
      Effect.mapError((error) => unheard(other, error)),
    )
  for (;; yield* Effect.sleep("250 millis")) {
    const { directory, from } = duty.local.ownership.state
    const others = directory.filter((other) => other.from !== from)
    const reports = yield* Effect.forEach(others, ask, { concurrency: "unbounded" })
    if (reports.some(({ directory }) => directory.some(isRival))) return true
    const rivals = reports.filter(({ split }) => isRival(split?.target))
    if (rivals.some(({ number }) => number < ownerOf(directory, from).number)) return true
    const hasAskedAll = reports.every((report) => merge(directory, report.directory).length === directory.length)
    if (rivals.length === 0 && hasAskedAll) return false
  }
})

const taken = ({ number }: Partition): string =>
  `another split has taken the number ${number}: start the new nodes with another in --partition`

/** The first split notes the key of every type. After that, a new type needs the other partitions to agree. */
const samplesToRenew = ({ local }: Duty): Samples => {
  const { own, state: { samples } } = local.ownership
  return local.sample().filter(({ service }) => own === undefined || samples.some((one) => one.service === service))
}

/** What an operator reads when a step has failed. A split knows only the addresses with which it began. */
export const problemOf = ({ phase, target }: Split, error: Error): string => {
  if (error instanceof Rejected && error.procedure === "Receive") {
    return `the new nodes refuse the copy: ${error.problem}`
  }
  if (!(error instanceof OutcomeUnknown || error instanceof Unavailable)) return error.message
  return phase === "sweeping"
    ? `${error.message}. Partition ${target.number} ${ifMoved}`
    : `${error.message}. If some nodes have new addresses, give the split up with --undo, and begin it again`
}

/** Copies the moving buckets, and cuts. It undoes the split if the target refuses to take part. */
export const copyAndCut = Effect.fnUntraced(function* (duty: Duty, split: Split) {
  const [{ local, own }, { target }] = [duty, split]
  const problem = local.whyIndivisible ?? ((yield* isNumberTaken(duty, target)) ? taken(target) : undefined)
  if (problem !== undefined) return yield* own.Undo({ target: target.id, problem })
  if (!local.fitsProgram) {
    return yield* new PartitionRefused({ problem: "the leader's version has another partitionKey" })
  }
  // Nothing can have replaced the only partition, so its calls need not wait for a check at the cut.
  if (local.ownership.own === undefined) local.admit()
  const epoch = yield* own.Copy({ target: target.id, samples: samplesToRenew(duty) })
  yield* installed(duty, epoch)
  const { directory, from, samples } = local.ownership.state
  const retired = samples.map(({ service }) => service).filter((service) => !local.runs(service))
  const { Join } = yield* clientAt(duty, target, Partitions.client)
  yield* Effect.tapErrorTag(
    Join({ source: ownerOf(directory, from), credentials: duty.credentials, target, epoch, samples, retired }),
    ["PartitionRefused", "Rejected"],
    ({ problem }) => own.Undo({ target: target.id, problem }),
  )
  yield* freezeUntilCut(duty, split, epoch)
}, Effect.scoped)

/** Removes the rows that have moved, once their new owner serves. */
export const sweep = Effect.fnUntraced(function* (duty: Duty, split: Split) {
  const { local: { ownership: { state: { directory, epoch, split: current } } }, own } = duty
  if (current?.target.from !== split.target.from) return
  const { Learn } = yield* clientAt(duty, ownerOf(directory, split.target.from), Partitions.client)
  yield* Learn({ directory })
  yield* Effect.logInfo(`partition ${split.target.number} has taken over the buckets from ${split.target.from} on`)
  const transfer = yield* begin(duty, "remove", split)
  while (true) {
    const [page, isDone] = yield* nextPage(transfer)
    if (isDone && page.changes.length === 0) return yield* own.Finish({ epoch })
    if (page.changes.length > 0) yield* own.Sweep({ epoch, text: JSON.stringify(page) })
    // A single node decides without a look at its sockets.
    yield* page.changes.length > 0 ? longRest : rest
  }
}, Effect.scoped)
