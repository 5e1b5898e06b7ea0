/**
 * The leader's part in two-phase commit. It tells other clusters of commits, and asks the homes of open transactions to
 * abort those that are wounded, or what has become of those that linger. Every order is safe to repeat, so a new leader
 * just starts over.
 *
 * @module
 */
import { Effect } from "effect"
import { knobs } from "../../../internal/knobs.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import { maxAbortedTransactions, onGrid } from "../../machine/limits.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { Room } from "../../machine/transactions/Room.ts"
import { type OpenTransaction, ownersOf } from "../../machine/transactions/OpenTransaction.ts"
import type { TransactionRecords } from "../../machine/transactions/TransactionRecords.ts"
import { maxDeadlineMs } from "../../wire/limits.ts"
import { type Cluster, nameOf, type Order, type Receipt, type Ticket } from "../../wire/transactions.ts"
import type { ServiceClock } from "../clocks.ts"

/** Why a cluster cannot be reached. */
export interface Unreachable {
  readonly problem: string
  /** Whether only the operator can cure it. */
  readonly isFinal: boolean
}

/**
 * The clusters that a node's settings name, and its own.
 *
 * @internal
 */
export interface Clusters {
  /** Whether `check` has succeeded for this cluster. */
  readonly knows: (cluster: Cluster) => boolean
  /** Finds out whether the settings lead to this cluster. */
  readonly check: (cluster: Cluster) => Effect.Effect<void, Unreachable>
  /** Sends an order, and waits for its entry. `null` is the node's own cluster. After a failure it may still take effect. */
  readonly send: (to: Cluster | null, order: Order) => Effect.Effect<Receipt, Unreachable>
}

interface Dependencies {
  readonly machine: Pick<StateMachine, "transactions">
  readonly clusters: Clusters
  readonly clock: Pick<ServiceClock, "nowMs">
  readonly after: Timers["after"]
  readonly fork: (effect: Effect.Effect<void>) => void
}

/** How often the leader asks about lingering transactions, and deletes the records of commits that others have finished. */
const roundMs = 250

/** Another cluster with which this one shares transactions. At most one order per task is under way. */
interface RemoteCluster {
  readonly cluster: Cluster
  /** The commits that it has confirmed, until this cluster's log has noted that. */
  readonly told: Set<string>
  readonly busy: Set<Task>
  problem: string | undefined
}

type Task = "tell" | "ask" | "forget"

/** Works while its replica leads. */
export class CommitCoordinator {
  private isLeading = false
  private cancelRound: (() => void) | undefined
  /** The transactions with another home that were open in the last round. */
  private seen: ReadonlySet<OpenTransaction> = new Set()
  private readonly remotes = new Map<string, RemoteCluster>()
  /** The aborts that homes remember at this node's request. A home gives it at most twice this room, for all its clients. */
  private readonly aborts = new Room(maxAbortedTransactions / 4)
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  lead(isLeading: boolean): void {
    this.isLeading = isLeading
    this.cancelRound?.()
    this.cancelRound = undefined
    this.advanced()
  }

  /** Why the latest order to a cluster has failed, if it has. */
  problemWith({ id }: Cluster): string | undefined {
    return this.remotes.get(id)?.problem
  }

  /** Whether an attempt may call. A new one with another home needs room for its abort there. */
  admits(ticket: Ticket, session: string): boolean {
    const name = nameOf(ticket)
    return ticket.home === null || this.transactions.open.has(name) || this.aborts.admits(ownersOf(name, session))
  }

  /** Call it after the state machine has changed. */
  advanced(): void {
    const { decisions: { committed }, open, wounded } = this.transactions
    if (!this.isLeading || (open.size === 0 && committed.size === 0)) return
    this.tell()
    this.ask(wounded)
    this.cancelRound ??= this.with.after(roundMs, () => this.round())
  }

  private get transactions(): TransactionRecords {
    return this.with.machine.transactions
  }

  private round(): void {
    this.cancelRound = undefined
    const foreign = new Set(this.transactions.open.values().filter(({ isAtHome }) => !isAtHome))
    this.ask(foreign.values().filter((open) => open.isWounded || this.seen.has(open)))
    this.seen = foreign
    for (const remote of this.remotes.values()) this.forget(remote)
    this.advanced()
  }

  private tell(): void {
    const news = new Map<RemoteCluster, Array<string>>()
    for (const [name, { clusters }] of this.transactions.decisions.committed) {
      for (const cluster of clusters) {
        const remote = this.remoteOf(cluster)
        if (!remote.busy.has("tell") && !remote.told.has(name)) addTo(news, remote, name)
      }
    }
    for (const [remote, committed] of news) {
      const order = this.with.clusters.send(remote.cluster, { _tag: "Finish", committed, aborted: [] })
      this.run(remote, "tell", Effect.map(order, () => committed.forEach((name) => remote.told.add(name))))
    }
  }

  private forget(remote: RemoteCluster): void {
    if (remote.told.size === 0 || remote.busy.has("forget")) return
    const names = [...remote.told]
    const order = this.with.clusters.send(null, { _tag: "Forget", cluster: remote.cluster.id, names })
    this.run(remote, "forget", Effect.map(order, () => names.forEach((name) => remote.told.delete(name))))
  }

  private ask(about: Iterable<OpenTransaction>): void {
    const questions = new Map<RemoteCluster, Array<OpenTransaction>>()
    for (const open of about) {
      const remote = open.ticket.home && this.remoteOf(open.ticket.home)
      if (remote !== null && !remote.busy.has("ask")) addTo(questions, remote, open)
    }
    for (const [remote, asked] of questions) this.run(remote, "ask", this.resolve(remote.cluster, asked))
  }

  /**
   * Asks the home of these transactions, and finishes those that have ended. It tells the home to abort those whose
   * timeout has passed here. A home that no call has reached knows only their deadline, which may be far ahead.
   */
  private resolve(home: Cluster, asked: ReadonlyArray<OpenTransaction>): Effect.Effect<void, Unreachable> {
    const { send } = this.with.clusters
    const { nowMs } = this.with.clock
    const attempts = asked.map(({ isWounded, sinceMs, ticket }) => ({
      attempt: ticket,
      aborts: isWounded || nowMs >= sinceMs + ticket.timeoutMs,
    }))
    return Effect.flatMap(send(home, { _tag: "Ask", attempts }), ({ found, nowMs: homeMs }) => {
      const fates = found.map((fate, at) => fate === "open" && attempts[at]?.aborts === true ? "aborted" : fate)
      for (const open of asked.filter((_, at) => fates[at] !== found[at])) this.countAbort(open, homeMs)
      const namesOf = (fate: string) => asked.filter((_, at) => fates[at] === fate).map(({ name }) => name)
      const committed = namesOf("committed")
      const aborted = namesOf("aborted")
      if (committed.length + aborted.length === 0) return Effect.void
      return Effect.asVoid(send(null, { _tag: "Finish", committed, aborted }))
    })
  }

  /** Counts an abort for its client, for as long as its home remembers it. */
  private countAbort({ owners, ticket }: OpenTransaction, homeMs: number): void {
    if (owners.length === 0) return
    this.aborts.take(owners, 1)
    this.with.after(Math.min(onGrid(ticket.deadlineMs) - homeMs, maxDeadlineMs), () => this.aborts.take(owners, -1))
  }

  /** Runs a task in the background. After a failure it stays busy for a round, so the next try waits. */
  private run(remote: RemoteCluster, task: Task, work: Effect.Effect<unknown, Unreachable>): void {
    remote.busy.add(task)
    this.with.fork(Effect.gen({ self: this }, function* () {
      const problem = yield* Effect.match(work, { onSuccess: () => undefined, onFailure: ({ problem }) => problem })
      if (task !== "forget") yield* this.note(remote, problem)
      if (problem !== undefined) yield* Effect.sleep(roundMs)
      remote.busy.delete(task)
      this.advanced()
    }))
  }

  private note(remote: RemoteCluster, problem: string | undefined): Effect.Effect<void> {
    const isNew = remote.problem === undefined && problem !== undefined
    remote.problem = problem
    return isNew
      ? Effect.logWarning(`transactions with cluster "${remote.cluster.name}" keep their locks for now: ${problem}`)
      : Effect.void
  }

  private remoteOf(cluster: Cluster): RemoteCluster {
    const known = this.remotes.get(cluster.id)
    if (known !== undefined) return known
    const remote: RemoteCluster = { cluster, told: new Set(), busy: new Set(), problem: undefined }
    this.remotes.set(cluster.id, remote)
    return remote
  }
}

const addTo = <A>(lists: Map<RemoteCluster, Array<A>>, remote: RemoteCluster, item: A): void => {
  const list = lists.get(remote)
  if (list === undefined) lists.set(remote, [item])
  else if (list.length < knobs.attemptsPerOrder) list.push(item)
}
