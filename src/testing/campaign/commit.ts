/**
 * A commit protocol as the subject of a campaign.
 *
 * @module
 */
import { Effect, Fiber, Layer, Predicate, Random, Schedule, Schema } from "effect"
import { knobs } from "../../internal/knobs.ts"
import { checkOptions } from "../../internal/options.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { AtomicCommit, type Outcome, Resource, type Work } from "../../protocols/AtomicCommit.ts"
import type { Cluster } from "../simulation/mod.ts"
import { between, calm, oneOf, sleepAbout, together } from "./chance.ts"
import type { CommitProtocol } from "./commitProtocols.ts"
import type { Situations } from "./Situations.ts"
import { drawNodeCount } from "./sizes.ts"
import { type Minority, type Setup, type Stage, type Subject, type Tampering, tamperingForms } from "./Subject.ts"
import { names, restarts, valueIn, watchedCluster, type Watcher } from "./watchedCluster.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The resources of simulated nodes. They outlive crashes, as databases do, and check every call that they get.

/** The work of a participant says how it votes, and who else must vote yes. */
const Task = Schema.Struct({ vote: Schema.Literals(["yes", "no"]), among: Schema.Array(Schema.String) })

/** The work of a transaction in which all participants vote yes, except `refuser`. */
export const workOf = (among: ReadonlyArray<string>, refuser?: string): Work =>
  Object.fromEntries(among.map((node) => [node, { vote: node === refuser ? "no" : "yes", among }]))

interface Transaction {
  among: ReadonlyArray<string>
  readonly states: Map<string, "prepared" | Outcome>
  /** The first outcome that a resource or a client saw. */
  first?: { readonly witness: string; readonly outcome: Outcome }
}

export class Resources {
  readonly #transactions = new Map<string, Transaction>()
  readonly #violated: (violation: string) => void

  constructor(violated: (violation: string) => void) {
    this.#violated = violated
  }

  /** The resource of a node. Each call takes `delayMs`, so that a crash can fall between the resource and the node's disk. */
  layer(node: string, delayMs = 0): Layer.Layer<Resource> {
    const end = (outcome: Outcome) => (id: string) =>
      Effect.delay(Effect.sync(() => this.#end(node, id, outcome)), delayMs)
    return Resource.layer(Task, {
      prepare: (id, task) => Effect.tap(Effect.sync(() => this.#prepare(node, id, task)), Effect.sleep(delayMs)),
      commit: end("committed"),
      abort: end("aborted"),
      prepared: Effect.sync(() => this.preparedAt(node)),
    })
  }

  /** The transactions that hold a node's resource. */
  preparedAt(node: string): ReadonlyArray<string> {
    return [...this.#transactions].filter(([, { states }]) => states.get(node) === "prepared").map(([id]) => id)
  }

  /** The state of a transaction at each resource that has prepared or ended it. */
  statesOf(id: string): { readonly [node: string]: "prepared" | Outcome } {
    return Object.fromEntries(this.#get(id).states)
  }

  /** Checks an outcome against the votes, and against what others have seen. */
  saw(witness: string, id: string, outcome: Outcome): void {
    const transaction = this.#get(id)
    const first = transaction.first ??= { witness, outcome }
    if (first.outcome !== outcome) {
      this.#violated(`${id} is ${first.outcome} for ${first.witness}, but ${outcome} for ${witness}`)
    }
    const silent = transaction.among.find((node) => !transaction.states.has(node))
    if (outcome === "committed" && silent !== undefined) {
      this.#violated(`${id} is committed without a yes from ${silent}`)
    }
  }

  #prepare(node: string, id: string, { among, vote }: typeof Task.Type): "yes" | "no" {
    const transaction = this.#get(id)
    const state = transaction.states.get(node)
    if (state !== undefined) this.#violated(`${node} is asked to prepare ${id}, which it has ${state} already`)
    else if (vote === "yes") transaction.states.set(node, "prepared")
    transaction.among = among
    return vote
  }

  #end(node: string, id: string, outcome: Outcome): void {
    this.saw(node, id, outcome)
    this.#get(id).states.set(node, outcome)
  }

  #get(id: string): Transaction {
    return valueIn(this.#transactions, id, () => ({ among: [], states: new Map() }))
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The clients.

/** The situations that the clients of any commit protocol should reach. */
const situations = [
  "a transaction that a participant refused",
  "a transaction that a fault aborted",
  "a transaction that committed when its client asked again",
] as const

type Reached = Situations<typeof situations[number]>["reached"]

interface Call {
  readonly node: NodeId
  readonly name: string
  readonly work: Work
}

const soon = Schedule.spaced(20)

/** Clients that begin transactions, and report each outcome to the resources for checking. */
class Clients {
  readonly #calls: Array<Call> = []
  /** The nodes that must make progress after the last fault. */
  readonly #healed = new Set<NodeId>()
  readonly #cluster: Cluster.Cluster<AtomicCommit, unknown>
  readonly #resources: Resources
  readonly #reached: Reached

  constructor(cluster: Cluster.Cluster<AtomicCommit, unknown>, resources: Resources, reached: Reached) {
    this.#cluster = cluster
    this.#resources = resources
    this.#reached = reached
  }

  /** The names of all transactions so far. */
  get names(): ReadonlySet<string> {
    return new Set(this.#calls.map(({ name }) => name))
  }

  /** Begins a transaction among random nodes from time to time. */
  load(thinkMs: number): Effect.Effect<never> {
    const transaction = Effect.gen({ self: this }, function* () {
      const { nodes } = this.#cluster
      const among = (yield* Random.shuffle(nodes)).slice(0, yield* between(1, nodes.length))
      const refuser = yield* oneOf(among[0], undefined, undefined, undefined, undefined)
      const outcome = yield* this.#begin(yield* Random.choice(among), workOf(among, refuser))
      if (outcome === "committed") return
      this.#reached(
        refuser === undefined ? "a transaction that a fault aborted" : "a transaction that a participant refused",
      )
    })
    return Effect.forever(Effect.andThen(sleepAbout(thinkMs), Effect.forkChild(Effect.ignore(transaction))))
  }

  /** Waits until a node is in doubt about no earlier transaction, and then commits one with the other healed nodes. */
  insist(node: NodeId): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      this.#healed.add(node)
      yield* this.#released(node)
      yield* Effect.suspend(() => this.#begin(node, workOf([...this.#healed]))).pipe(
        Effect.filterOrFail((outcome) => outcome === "committed"),
        Effect.retry(soon),
        Effect.orDie,
      )
    })
  }

  /** Repeats every call of the day until it has an outcome, and waits until all resources are free. */
  get settle(): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      yield* Effect.forEach(this.#calls, (call) => Effect.orDie(Effect.retry(this.#call(call), soon)), together)
      for (const node of this.#cluster.nodes) yield* this.#released(node)
    })
  }

  #released(node: NodeId): Effect.Effect<void> {
    return Effect.gen({ self: this }, function* () {
      for (const id of this.#resources.preparedAt(node)) {
        while (this.#resources.statesOf(id)[node] === "prepared") yield* Effect.sleep(20)
      }
    })
  }

  /** A client that gets no outcome asks once more, a second later. */
  #begin(node: NodeId, work: Work): Effect.Effect<Outcome, unknown> {
    const call = { node, name: `t${this.#calls.length}`, work }
    this.#calls.push(call)
    return Effect.catch(this.#call(call), () =>
      Effect.map(Effect.delay(this.#call(call), 1000), (outcome) => {
        if (outcome === "committed") this.#reached("a transaction that committed when its client asked again")
        return outcome
      }))
  }

  #call({ name, node, work }: Call): Effect.Effect<Outcome, unknown> {
    return this.#cluster.on(node)(Effect.flatMap(AtomicCommit, ({ commit }) => commit(name, work))).pipe(
      Effect.tap((outcome) => Effect.sync(() => this.#resources.saw("its client", `${node}/${name}`, outcome))),
    )
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The day.

/** The cells on all disks that belong to one of these transactions, except the outcomes that initiators keep for callers. */
export const leftovers = (
  { hardware, nodes }: Pick<Cluster.Cluster<unknown, unknown>, "hardware" | "nodes">,
  names: ReadonlySet<string>,
): ReadonlyArray<string> =>
  nodes.flatMap((node) =>
    [...hardware(node).disk.copy().cells]
      .filter(([cell, value]) =>
        names.has(cell.slice(cell.lastIndexOf("/") + 1)) && !Predicate.hasProperty(value, "outcome")
      )
      .map(([cell]) => `${cell} at ${node}`)
  )

const stepTimeout = 200

/** Enough for two of a leader's longest waits in Paxos Commit, and for a few attempts at a new transaction. */
const boundMs = 80 * stepTimeout

const timedOut = "a participant that timed out in doubt"
const restarted = "a node that restarted with prepared work"

const watcherOf = ({ situations: { reached } }: Stage, resources: Resources): Watcher => ({
  observe: (event) => {
    if (event._tag === "TimerFired" && event.timer === "InDoubt") reached(timedOut)
  },
  loaded: (node, _, isFirst) => {
    if (isFirst && resources.preparedAt(node).length > 0) reached(restarted)
  },
})

const drawConfig = Effect.fnUntraced(function* ({ isFaultTolerant }: CommitProtocol) {
  const nodes = yield* drawNodeCount([3, 5])
  const most = isFaultTolerant ? Math.floor((nodes - 1) / 2) : 0
  const minority = isFaultTolerant ? yield* oneOf<Minority>("recovers too", "is down", "is cut off") : "recovers too"
  return {
    nodes,
    minority,
    faults: minority === "recovers too" ? yield* between(0, most) : most,
    syncMs: yield* oneOf(0, 1, 10),
    resourceMs: yield* oneOf(0, 1, 20),
    defects: yield* oneOf(0, 0, 0.001),
    thinkMs: yield* oneOf(100, 300, 1000),
    maxDown: yield* oneOf(1, 2, nodes),
    maxDrift: yield* oneOf(0, 0.5),
  }
})

type CommitConfig = Effect.Success<ReturnType<typeof drawConfig>>

/** The day with these settings. `tampering` can plant a bug. */
export const setupOf = (protocol: CommitProtocol, config: CommitConfig, tampering?: Tampering): Setup => {
  const { defects, faults, maxDown, maxDrift, minority } = config
  const members = names(config.nodes)
  return {
    mix: config,
    nodes: members,
    // A participant's vote is on its own disk only.
    limits: { canLose: faults, canLoseDisks: false, maxDown, maxDrift },
    minority,
    boundMs,
    restoreMs: boundMs,
    start: Effect.fnUntraced(function* (stage) {
      const resources = new Resources(stage.violated)
      const layer = (id: NodeId) =>
        Layer.provide(
          protocol.layer({ id, members, faults, stepTimeout, restarts }),
          resources.layer(id, config.resourceMs),
        )
      const options = { nodes: members, layer, links: calm, syncTime: config.syncMs, defects }
      const cluster = yield* watchedCluster(options, watcherOf(stage, resources), tampering)
      const clients = new Clients(cluster, resources, stage.situations.reached)
      const load = yield* Effect.forkScoped(clients.load(config.thinkMs))
      const collected = Effect.gen(function* () {
        const left = () => leftovers(cluster, clients.names)
        // A collector ends one list of transactions per step, and a day may draw very short lists.
        const limitMs = boundMs + stepTimeout * Math.floor(clients.names.size / knobs.maxListedTransactions)
        for (let ms = 0; ms < limitMs && left().length > 0; ms += stepTimeout) yield* Effect.sleep(stepTimeout)
        const [first, ...others] = left()
        if (first === undefined) return
        stage.violated(`records of ended transactions remain: ${first}, and ${others.length} more`, "liveness")
      })
      return {
        cluster,
        insist: (node) => clients.insist(node),
        rest: Fiber.interrupt(load),
        settle: clients.settle,
        // The resources report each violation when it happens.
        verdict: Effect.as(protocol.deletesRecords === true ? collected : Effect.void, []),
      }
    }),
  }
}

/** A commit protocol as a subject. `tampering` can plant a bug. */
export const ofCommit = (protocol: CommitProtocol, tampering?: Tampering): Subject => {
  checkOptions("ofCommit", tampering, tamperingForms, "misspellings")
  return {
    name: protocol.name,
    kind: "protocol",
    bears: protocol.bears,
    situations: [...situations, timedOut, restarted],
    draw: Effect.map(drawConfig(protocol), (config) => setupOf(protocol, config, tampering)),
  }
}
