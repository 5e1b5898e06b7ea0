/**
 * Runs the roles of any commit protocol on a node, behind the `AtomicCommit` interface.
 *
 * @module
 */
import {
  Clock,
  Deferred,
  Duration,
  Effect,
  Equal,
  Fiber,
  FiberMap,
  FiberSet,
  Option,
  Schedule,
  Schema,
  type Scope,
} from "effect"
import { knobs } from "../../internal/knobs.ts"
import { type Forms, only } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as GroupCommit from "../../runtime/GroupCommit.ts"
import * as Node from "../../runtime/Node.ts"
import { memberForms, nodeForms } from "../../runtime/options.ts"
import { isDiskLost, Storage, type StorageError, type StorageService } from "../../storage/Storage.ts"
import {
  type AtomicCommitService,
  InDoubt,
  InvalidTransaction,
  type Outcome,
  Resource,
  type ResourceService,
  type Work,
} from "../AtomicCommit.ts"
import { maxTransactionNameLength } from "../limits.ts"
import {
  type Ended,
  endedOf,
  Finish,
  Finished,
  Forwarder,
  hasEnded,
  instanceOf,
  isNewer,
  noneEnded,
  type Numbered,
  Post,
  transactionOf,
} from "./collecting.ts"
import { participantsOf } from "./coordinating.ts"
import { type Begun, fingerprintOf, type Ledger, openLedger } from "./ledgerLayer.ts"
import { BeginCommit, Decided, type Part, Prepare, Vote } from "./messages.ts"

/** The options that all commit protocols have. Every member can begin transactions, and take part in them. */
export interface Options extends Omit<Node.Options, "roles" | "onEvent" | "retirement"> {
  /**
   * How long a node waits for an answer before it aborts or asks again. It should be well above a round trip, a sync and
   * a resource's `prepare` together. Default: 1 second.
   */
  readonly stepTimeout?: Duration.Input
  /** How long a call may take before it fails with `InDoubt`. Default: 10 times `stepTimeout`. */
  readonly timeout?: Duration.Input
  /**
   * How long, at least, this node keeps the outcome of a transaction that it began, after that has ended everywhere. A
   * later call with the same name begins a new transaction. Default: for ever, at the cost of one small cell each.
   */
  readonly keepOutcomes?: Duration.Input
}

export const commitForms: Forms<Options> = {
  ...memberForms,
  stepTimeout: "duration",
  timeout: "duration",
  keepOutcomes: "duration",
  admitsAll: "boolean",
}

/** The options of a node, checked. */
export interface Settings {
  /** The nodes that a transaction may name. */
  readonly participants: ReadonlyArray<NodeId>
  readonly stepMs: number
  readonly callMs: number
  /** How long to keep an outcome for repeated calls. Default: for ever. */
  readonly keepMs?: number
}

/** Why a node cannot take part. */
export type Refused = Node.InvalidNode | NodeIdTaken | StorageError

/** What the layer of a commit protocol needs. */
export type Needs = Network | Storage | Resource

/** The cell that says who decides the transactions on this disk. */
const protocolCell = "AtomicCommit.protocol/"

const millisOf = (duration: Duration.Input): number =>
  Option.match(Duration.fromInput(duration), { onNone: () => NaN, onSome: Duration.toMillis })

/** Checks the options of a node, and fills in the defaults. */
export const check: (
  options: Options,
  coordinators: ReadonlyArray<NodeId>,
) => Effect.Effect<Settings, Node.InvalidNode> = Effect.fnUntraced(
  function* ({ id, keepOutcomes = Infinity, members, stepTimeout = "1 second", timeout }, coordinators) {
    const refuse = (problem: string) => new Node.InvalidNode({ node: id, problem })
    const stepMs = millisOf(stepTimeout)
    const callMs = millisOf(timeout ?? 10 * stepMs)
    if (!(stepMs > 0 && stepMs < Infinity)) {
      return yield* refuse(`stepTimeout is ${stepTimeout}; set it to a finite time above 0`)
    }
    if (!(callMs > 0)) return yield* refuse(`timeout is ${timeout}; set it to a time above 0`)
    const keepMs = millisOf(keepOutcomes)
    if (!(keepMs > 0)) return yield* refuse(`keepOutcomes is ${keepOutcomes}; set it to a time above 0`)
    const stranger = [id, ...coordinators].find((node) => !members.includes(node))
    if (stranger !== undefined) {
      return yield* refuse(`"${stranger}" is not among the members [${members.join(", ")}]; add it`)
    }
    if (new Set(members).size < members.length) return yield* refuse("a member is listed twice; list each member once")
    return { participants: members, stepMs, callMs, keepMs }
  },
)

/**
 * Ties a new disk to this protocol and its coordinators, and refuses a disk that is tied to others. A new coordinator
 * would know nothing of the old one's commits, and abort them.
 */
export const claimDisk: (
  node: NodeId,
  protocol: string,
  coordinators: ReadonlyArray<NodeId>,
) => Effect.Effect<void, Node.InvalidNode | StorageError, Storage> = Effect.fnUntraced(
  function* (node, protocol, coordinators) {
    const storage = yield* Storage
    const wanted = coordinators.length === 0 ? protocol : `${protocol} coordinated by ${coordinators.join(", ")}`
    const found = (yield* storage.load).cells.get(protocolCell)
    if (found === wanted) return
    if (found !== undefined) {
      return yield* new Node.InvalidNode({
        node,
        problem: `its disk belongs to ${found}, not to ${wanted}; start it as before`,
      })
    }
    if (yield* isDiskLost) {
      const problem =
        "its disk is lost, and its votes have no other copy; put that disk back, or settle the open transactions by hand " +
        "and start all nodes on new disks"
      return yield* new Node.InvalidNode({ node, problem })
    }
    storage.write([{ _tag: "SetCell", cell: protocolCell, value: wanted }])
    yield* storage.sync
  },
)

/** The options of a protocol with several coordinators. */
export interface FaultTolerantOptions extends Options {
  /**
   * How many coordinators may be down without blocking a transaction. The first `2 * faults + 1` members are the
   * coordinators, so all nodes must list these in the same order. Default: 1.
   */
  readonly faults?: number
}

/** The coordinators that these options choose. */
export const coordinatorsOf: (options: FaultTolerantOptions) => Effect.Effect<ReadonlyArray<NodeId>, Node.InvalidNode> =
  Effect.fnUntraced(function* ({ faults = 1, id, members }) {
    const refuse = (cure: string) => new Node.InvalidNode({ node: id, problem: `faults is ${faults}; ${cure}` })
    if (!Number.isInteger(faults) || faults < 0) return yield* refuse("set it to a whole number from 0")
    const count = 2 * faults + 1
    if (members.length < count) return yield* refuse(`lower it, or list ${count} members instead of ${members.length}`)
    return members.slice(0, count)
  })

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
  readonly #ledger: Ledger
  readonly #keepMs: number
  readonly #clock: Clock.Clock
  /** By number. */
  readonly #open = new Map<number, Open>()
  /** The transactions whose outcomes will expire, by name, the oldest first. */
  readonly #expiring = new Map<string, { readonly begun: Begun; readonly atMs: number }>()
  /** What each member has retired. */
  readonly #confirmed = new Map<NodeId, Ended>()
  #isDirty = false

  constructor(ledger: Ledger, keepMs: number, clock: Clock.Clock) {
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
        .slice(0, knobs.maxListedTransactions).map(({ begun, name }): Numbered => ({ name, number: begun.number }))
      const hasNews = transactions.length > 0 || isNewer(ended, this.#confirmedBy(member))
      return hasNews ? [[member, Finish({ transactions, ended })] as const] : []
    })
    // The members delete their records on this message, so the outcomes must be on this disk first.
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
interface Participation {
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

/** The calls to a resource, which never fail. A vote that fails is a no, and an outcome is repeated until it is applied. */
const callsTo = (resource: ResourceService, id: NodeId, stepTimeoutMs: number) => {
  const prepare = (transaction: string, work: Schema.Json): Effect.Effect<Vote["vote"]> =>
    Effect.suspend(() => resource.prepare(transaction, work)).pipe(
      Effect.timeout(stepTimeoutMs),
      Effect.tapCause((cause) => Effect.logWarning(`${id} could not prepare ${transaction}, and votes no`, cause)),
      Effect.catchCause(() => Effect.succeed("no" as const)),
    )

  const apply = (transaction: string, outcome: Outcome) => {
    const action = outcome === "committed" ? "commit" : "abort"
    return Effect.suspend(() => resource[action](transaction)).pipe(
      Effect.tapCause((cause) =>
        Effect.logWarning(`${id} could not ${action} ${transaction}, and will try again`, cause)
      ),
      Effect.sandbox,
      Effect.retry(Schedule.spaced(stepTimeoutMs)),
    )
  }

  return { prepare, apply }
}

/** Serves the participant of a node, with one fiber per open transaction. */
const serveResource: (
  node: Node.Node,
  ledger: Ledger,
  recovered: Recovered,
  stepTimeoutMs: number,
) => Effect.Effect<Participation, Node.InvalidNode, Resource | Scope.Scope> = Effect.fnUntraced(
  function* (node, ledger, recovered, stepTimeoutMs) {
    const { apply, prepare } = callsTo(yield* Resource, node.id, stepTimeoutMs)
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
  readonly ledger: Ledger
  readonly initiator: Initiator
  readonly participation: Participation
}

/** Asks the members once per `stepMs`, and answers them. The returned effect fails when the disk does. */
const collect: (
  parts: CollectorParts,
  members: ReadonlyArray<NodeId>,
  stepMs: number,
) => Effect.Effect<Effect.Effect<never, StorageError>, Node.InvalidNode, Scope.Scope> = Effect.fnUntraced(
  function* ({ initiator, ledger, node, participation }, members, stepMs) {
    const fibers = yield* FiberMap.make<NodeId | null, void, StorageError>()
    const fork = yield* FiberMap.runtime(fibers)()
    const post = (to: NodeId, message: Finish | Finished) => endpoint.send(Forwarder.name, "", Post({ to, message }))

    /** Returns whether to report the transaction. One that is still in doubt is asked for again; a retired one is not. */
    const finish = Effect.fnUntraced(function* (from: NodeId, transaction: Numbered) {
      const instance = instanceOf(from, transaction)
      if (ledger.retirement.isRetired(instance)) return false
      return Option.isSome(yield* Effect.timeoutOption(participation.finish(instance), stepMs))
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
// The node: its roles, its resource, its ledger and its collector, on one disk.

/**
 * The node's disk, with one sync at a time and none after a failure: a sync that fails for one part may have lost the
 * writes of another. It names each member, because a spread would miss those of a class.
 */
export const sharedDisk: Effect.Effect<StorageService, never, Storage> = Effect.gen(function* () {
  const storage = yield* Storage
  const commit = yield* GroupCommit.make(storage)
  const { deletesCells = false, isReplaced = false, texts } = storage
  return {
    load: Effect.suspend(() => storage.load),
    write: (writes) => storage.write(writes),
    sync: commit([]),
    deletesCells,
    isReplaced,
    ...texts && { texts },
  }
})

const isJson = Schema.is(Schema.Json)
const isName = new RegExp(String.raw`^[^\p{Control}\p{Surrogate}]{1,${maxTransactionNameLength}}$`, "u")

/** Checks a transaction and returns its parts: first this node's, then the others by name. */
const partsOf = Effect.fnUntraced(function* (id: NodeId, members: ReadonlyArray<NodeId>, name: string, work: Work) {
  const refuse = (problem: string) => new InvalidTransaction({ transaction: name, problem })
  if (!isName.test(name)) return yield* refuse(`choose a name of 1 to ${maxTransactionNameLength} printable characters`)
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
  function* (id: NodeId, ledger: Ledger): Effect.fn.Return<Recovered, StorageError, Resource> {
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
interface Started {
  readonly service: AtomicCommitService
  readonly retirement: Node.Retirement
}

/** Like `start`, for a protocol that runs further roles apart from this node. */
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
  const ledger = yield* onDisk(openLedger)
  const { retirement } = ledger
  const recovered = yield* recover(id, ledger)
  const node = yield* onDisk(
    Node.make({ ...only(nodeForms, options), roles: [...options.roles, Forwarder], retirement }),
  )
  const participation = yield* serveResource(node, ledger, recovered, stepMs)

  const initiator = new Initiator(ledger, keepMs, yield* Clock.Clock)
  const fork = yield* FiberSet.makeRuntime()
  const follow = (name: string, begun: Begun, run: (instance: string) => Effect.Effect<Decided>) => {
    const report = initiator.follow(name, begun)
    fork(Effect.flatMap(run(instanceOf(id, { name, number: begun.number })), ({ outcome }) => report(outcome)))
    return begun
  }
  for (const [name, begun] of ledger.begun.all) {
    if (begun.outcome === undefined) follow(name, begun, participation.finish)
  }
  const collecting = yield* collect({ node, ledger, initiator, participation }, members, stepMs)
  const failure = Effect.raceFirst(
    node.failure,
    Effect.mapError(collecting, ({ message }) => new Node.NodeFailed({ node: id, problem: message })),
  )

  /** Begins a transaction unless its name is taken. Returns its outcome, and whether it has these parts. */
  const decide = Effect.fnUntraced(function* (name: string, parts: ReadonlyArray<Part>) {
    const begin = (instance: string) => participation.begin(instance, BeginCommit({ parts }))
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

/** Starts a node with these roles, one of which is named `Participant`. The node stops when the scope closes. */
export const start = (
  options: Node.Options,
  settings: Settings,
): Effect.Effect<AtomicCommitService, Refused, Needs | Scope.Scope> =>
  Effect.map(startNode(options, settings), ({ service }) => service)
