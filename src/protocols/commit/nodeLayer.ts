/**
 * Puts a node of a commit protocol together: its roles, its resource, its ledger and its collector.
 *
 * @module
 */
import { Clock, Deferred, Effect, Equal, Fiber, FiberMap, FiberSet, Option, Schedule, Schema, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as GroupCommit from "../../runtime/GroupCommit.ts"
import * as Node from "../../runtime/Node.ts"
import { Storage, type StorageError, type StorageService } from "../../storage/Storage.ts"
import {
  type AtomicCommitService,
  InDoubt,
  InvalidTransaction,
  type Outcome,
  Resource,
  type Work,
} from "../AtomicCommit.ts"
import {
  Courier,
  type Ended,
  endedOf,
  fingerprintOf,
  Finish,
  Finished,
  hasEnded,
  instanceOf,
  isNewer,
  maxListed,
  noneEnded,
  type Numbered,
  Post,
  transactionOf,
} from "./collecting.ts"
import { participantsOf } from "./coordinating.ts"
import * as Ledger from "./ledgerLayer.ts"
import type { Begun } from "./ledgerLayer.ts"
import { BeginCommit, Decided, type Part, Prepare, Vote } from "./messages.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Follows the transactions that a node has begun: until they have an outcome, until all participants have finished
// them, and until their outcomes expire.

interface Open {
  readonly name: string
  readonly begun: Begun
  readonly decided: Deferred.Deferred<Outcome>
  outcome?: Outcome
  /** The participants that have not finished it. */
  readonly missing: Set<NodeId>
}

/** The initiator's side of the collection of records. */
class Initiator {
  readonly #ledger: Ledger.Ledger
  readonly #keepMs: number
  readonly #clock: Clock.Clock
  /** By number. */
  readonly #open = new Map<number, Open>()
  /** The transactions whose outcomes will expire, by name, the oldest first. */
  readonly #expiring = new Map<string, { readonly begun: Begun; readonly atMs: number }>()
  /** What each member has retired. */
  readonly #confirmed = new Map<NodeId, Ended>()
  #isDirty = false

  constructor(ledger: Ledger.Ledger, keepMs: number, clock: Clock.Clock) {
    this.#ledger = ledger
    this.#keepMs = keepMs
    this.#clock = clock
    for (const [name, begun] of ledger.begun.all) if (begun.outcome !== undefined) this.#expireLater(name, begun)
  }

  /** Opens a transaction. The returned function reports its outcome, once this node's resource has applied it. */
  follow(name: string, begun: Begun): (outcome: Outcome) => Effect.Effect<unknown> {
    const open: Open = { name, begun, decided: Deferred.makeUnsafe(), missing: new Set(begun.participants) }
    this.#open.set(begun.number, open)
    return (outcome) => Deferred.succeed(open.decided, open.outcome = outcome)
  }

  /** Waits for the outcome of a transaction that the ledger holds at this moment. */
  outcomeOf({ number, outcome }: Begun): Effect.Effect<Outcome> {
    if (outcome !== undefined) return Effect.succeed(outcome)
    const open = this.#open.get(number)
    return open === undefined
      ? Effect.die(new Error(`nobody follows transaction ${number}`))
      : Deferred.await(open.decided)
  }

  /** Takes a member's answer. */
  finished(member: NodeId, { ended, transactions }: Finished): void {
    if (isNewer(ended, this.#confirmedBy(member))) this.#confirmed.set(member, ended)
    for (const { number } of transactions) {
      const open = this.#open.get(number)
      open?.missing.delete(member)
      if (open?.outcome === undefined || open.missing.size > 0) continue
      this.#open.delete(number)
      this.#ledger.begun.set(open.name, { ...open.begun, outcome: open.outcome })
      this.#expireLater(open.name, open.begun)
      this.#isDirty = true
    }
  }

  /** Drops the outcomes that have expired, and returns the request for each member that needs one. */
  round(members: ReadonlyArray<NodeId>): Effect.Effect<ReadonlyArray<readonly [NodeId, Finish]>, StorageError> {
    const open = [...this.#open.values()]
    const ended = endedOf(this.#ledger.next(), [...this.#open.keys()].sort((a, b) => a - b))
    const requests = members.flatMap((member) => {
      const transactions = open.filter(({ missing, outcome }) => outcome !== undefined && missing.has(member))
        .slice(0, maxListed).map(({ begun, name }): Numbered => ({ name, number: begun.number }))
      const hasNews = transactions.length > 0 || isNewer(ended, this.#confirmedBy(member))
      return hasNews ? [[member, Finish({ transactions, ended })] as const] : []
    })
    // The members delete their records on this word, so the outcomes must be on this disk first.
    const sync = this.#isDirty ? this.#ledger.sync : Effect.void
    this.#isDirty = false
    return sync.pipe(Effect.andThen(this.#ledger.begun.delete(this.#takeExpired())), Effect.as(requests))
  }

  /** A name is free again only when no participant has a record under it, which it could take for the next one's. */
  #takeExpired(): ReadonlyArray<string> {
    const names: Array<string> = []
    for (const [name, { atMs, begun: { number, participants } }] of this.#expiring) {
      if (atMs > this.#nowMs) break
      if (!participants.every((member) => hasEnded(this.#confirmedBy(member), number))) continue
      this.#expiring.delete(name)
      names.push(name)
    }
    return names
  }

  #expireLater(name: string, begun: Begun): void {
    if (this.#keepMs < Infinity) this.#expiring.set(name, { begun, atMs: this.#nowMs + this.#keepMs })
  }

  #confirmedBy(member: NodeId): Ended {
    return this.#confirmed.get(member) ?? noneEnded
  }

  /** A wall clock could jump, and end a promise early. */
  get #nowMs(): number {
    return Number(this.#clock.monotonicTimeNanosUnsafe()) / 1e6
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Connects a node's participant, which is a pure role, to its resource, whose calls take time and may fail.

/** A node's participant and its resource. Both calls wait until the resource has applied the outcome. */
interface Served {
  /** Begins a transaction unless it has begun. */
  readonly begin: (instance: string, request: BeginCommit) => Effect.Effect<Decided>
  /** Aborts a transaction unless the participant has voted yes. */
  readonly finish: (instance: string) => Effect.Effect<Decided>
}

/** The work that the resource had prepared before the node started, by the names under which it holds that. */
interface Recovered {
  /** The instances whose participant knows the outcome, or must find it out. */
  readonly instances: ReadonlyMap<string, string>
  /** The outcomes of the other transactions. */
  readonly outcomes: ReadonlyMap<string, Outcome>
}

/** Serves the participant of a node, with one fiber per open transaction. */
const serve: (
  node: Node.Node,
  ledger: Ledger.Ledger,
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

// ---------------------------------------------------------------------------------------------------------------------
// Deletes the records of transactions that have ended at all their participants.

/** The parts of a node that its collector works with. */
interface CollectorParts {
  readonly node: Node.Node
  readonly ledger: Ledger.Ledger
  readonly initiator: Initiator
  readonly served: Served
}

/** Asks the members once per `stepMs`, and answers them. The returned effect fails when the disk does. */
const collect: (
  parts: CollectorParts,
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

// ---------------------------------------------------------------------------------------------------------------------
// One disk for several parts of a node.

/**
 * The node's disk, with one sync at a time and none after a failure: a sync that fails for one part may have lost the
 * writes of another. It names each member, because a spread would miss those of a class.
 */
export const sharedDisk: Effect.Effect<StorageService, never, Storage> = Effect.gen(function* () {
  const storage = yield* Storage
  const commit = yield* GroupCommit.make(storage)
  const { deletesCells = false, texts } = storage
  return {
    load: Effect.suspend(() => storage.load),
    write: (writes) => storage.write(writes),
    sync: commit([]),
    deletesCells,
    ...texts && { texts },
  }
})

// ---------------------------------------------------------------------------------------------------------------------
// Puts a node of a commit protocol together: its roles, its resource, its ledger and its collector.

/** The options of a node, checked. */
export interface Settings {
  /** The nodes that a transaction may name. */
  readonly participants: ReadonlyArray<NodeId>
  readonly stepMs: number
  readonly callMs: number
  /** How long to keep an outcome for repeated calls. Default: for ever. */
  readonly keepMs?: number
}

const isJson = Schema.is(Schema.Json)
const isName = /^[^\p{Control}\p{Surrogate}]{1,256}$/u

/** Checks a transaction and returns its parts: first this node's, then the others by name. */
const partsOf = Effect.fnUntraced(function* (id: NodeId, members: ReadonlyArray<NodeId>, name: string, work: Work) {
  const refuse = (problem: string) => new InvalidTransaction({ transaction: name, problem })
  if (!isName.test(name)) return yield* refuse("choose a name of 1 to 256 printable characters")
  if (!Object.hasOwn(work, id)) {
    return yield* refuse(`"${id}" has no work in it; give it some, or begin on a participant`)
  }
  const parts: Array<Part> = []
  for (const key of new Set([id, ...Object.keys(work).toSorted()])) {
    const node = members.find((member) => member === key)
    if (node === undefined) return yield* refuse(`"${key}" is not a member; choose from ${members.join(", ")}`)
    if (!isJson(work[key])) return yield* refuse(`the work of "${key}" is not JSON; encode it first`)
    // A copy as the disk will return it, which the caller cannot change.
    parts.push({ node, work: JSON.parse(JSON.stringify(work[key])) })
  }
  return parts
})

/** Finds out how to end each transaction that the resource has prepared. */
const recover = Effect.fnUntraced(
  function* (id: NodeId, ledger: Ledger.Ledger): Effect.fn.Return<Recovered, StorageError, Resource> {
    const instances = new Map<string, string>()
    const outcomes = new Map<string, Outcome>()
    for (const prepared of new Set(yield* (yield* Resource).prepared)) {
      // Before its upgrade, this node passed the number of a newer node's transaction on to the resource.
      const transaction = transactionOf(prepared)
      const found = ledger.found.get(transaction)
      if (found !== undefined) instances.set(prepared, found)
      else if (transaction.startsWith(`${id}/`)) {
        // A repeated call must learn the outcome, even if the crash came before the first sync.
        const name = transaction.slice(id.length + 1)
        const { number, outcome } = ledger.begun.all.get(name) ?? ledger.begin(name, { participants: [id], work: null })
        if (outcome === undefined) instances.set(prepared, instanceOf(id, { name, number }))
        else outcomes.set(prepared, outcome)
      } else {
        // Its yes never left.
        ledger.orphans.set(transaction, true)
        outcomes.set(prepared, "aborted")
      }
    }
    if (outcomes.size > 0) yield* ledger.sync
    return { instances, outcomes }
  },
)

/** A running node, and which instances it has retired. */
export interface Started {
  readonly service: AtomicCommitService
  readonly retirement: Node.Retirement
}

/** Starts a node with these roles, one of which is named `Participant`. The node stops when the scope closes. */
export const startNode: (options: Node.Options, settings: Settings) => Effect.Effect<
  Started,
  Node.InvalidNode | NodeIdTaken | StorageError,
  Network | Storage | Resource | Scope.Scope
> = Effect.fnUntraced(function* (options, { callMs, keepMs = Infinity, participants: members, stepMs }) {
  const { id } = options
  const disk = yield* sharedDisk
  if (keepMs < Infinity && disk.deletesCells !== true) {
    const problem = "keepOutcomes needs a Storage that deletes cells; leave it out, or give yours `deletesCells`"
    return yield* new Node.InvalidNode({ node: id, problem })
  }
  const onDisk = Effect.provideService(Storage, disk)
  const ledger = yield* onDisk(Ledger.open)
  const { retirement } = ledger
  const recovered = yield* recover(id, ledger)
  const node = yield* onDisk(Node.make({ ...options, roles: [...options.roles, Courier], retirement }))
  const served = yield* serve(node, ledger, recovered, stepMs)

  const initiator = new Initiator(ledger, keepMs, yield* Clock.Clock)
  const fork = yield* FiberSet.makeRuntime()
  const follow = (name: string, begun: Ledger.Begun, run: (instance: string) => Effect.Effect<Decided>) => {
    const report = initiator.follow(name, begun)
    fork(Effect.flatMap(run(instanceOf(id, { name, number: begun.number })), ({ outcome }) => report(outcome)))
    return begun
  }
  for (const [name, begun] of ledger.begun.all) if (begun.outcome === undefined) follow(name, begun, served.finish)
  const collecting = yield* collect({ node, ledger, initiator, served }, members, stepMs)
  const failure = Effect.raceFirst(
    node.failure,
    Effect.mapError(collecting, ({ message }) => new Node.NodeFailed({ node: id, problem: message })),
  )

  /** Begins a transaction unless its name is taken. Returns its outcome, and whether it has these parts. */
  const decide = Effect.fnUntraced(function* (name: string, parts: ReadonlyArray<Part>) {
    const begin = (instance: string) => served.begin(instance, BeginCommit({ parts }))
    const transaction = `${id}/${name}`
    if (ledger.found.get(transaction) === transaction) {
      // An older version began it, without a number. It has no parts on record if a crash aborted it early.
      const old = yield* begin(transaction)
      return { outcome: old.outcome, isSame: old.parts.length === 0 || Equal.equals(old.parts, parts) }
    }
    const work = fingerprintOf(parts)
    const begun = ledger.begun.all.get(name) ??
      follow(name, ledger.begin(name, { participants: participantsOf(parts), work }), begin)
    return { outcome: yield* initiator.outcomeOf(begun), isSame: begun.work === null || begun.work === work }
  })

  const commit = Effect.fnUntraced(function* (transaction: string, work: Work) {
    const { isSame, outcome } = yield* decide(transaction, yield* partsOf(id, members, transaction, work)).pipe(
      Effect.timeoutOrElse({ duration: callMs, orElse: () => Effect.fail(new InDoubt({ transaction })) }),
      Effect.raceFirst(failure),
    )
    if (isSame) return outcome
    return yield* new InvalidTransaction({ transaction, problem: "the name was used for other work; choose a new one" })
  })
  return { service: { commit, failure }, retirement }
})
