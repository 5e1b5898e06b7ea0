/**
 * Puts a node of a commit protocol together: its roles, its resource, its ledger and its collector.
 *
 * @module
 */
import { Clock, Effect, Equal, FiberSet, Schema, type Scope } from "effect"
import type { NodeId } from "../../model/NodeId.ts"
import type { Network, NodeIdTaken } from "../../network/Network.ts"
import * as Node from "../../runtime/Node.ts"
import { Storage, type StorageError } from "../../storage/Storage.ts"
import {
  type AtomicCommitService,
  InDoubt,
  InvalidTransaction,
  type Outcome,
  Resource,
  type Work,
} from "../AtomicCommit.ts"
import { Courier } from "./collecting.ts"
import { collect } from "./collectorLayer.ts"
import { participantsOf } from "./coordinating.ts"
import { fingerprintOf } from "./fingerprint.ts"
import { Initiator } from "./initiatorLayer.ts"
import * as Ledger from "./ledgerLayer.ts"
import { BeginCommit, type Decided, type Part } from "./messages.ts"
import { instanceOf, transactionOf } from "./numbers.ts"
import { type Recovered, serve } from "./resourceLayer.ts"
import { sharedDisk } from "./sharedDiskLayer.ts"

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
