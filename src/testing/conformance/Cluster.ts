/**
 * The nodes of one test, and the faults that it can cause on any transport.
 *
 * @module
 */
import assert from "node:assert/strict"
import { Effect, Exit, Option, Random, Schedule, Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { Network, type NetworkService } from "../../network/Network.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { makeDisk, Storage } from "../../storage/mod.ts"
import type { Member, Subject } from "./Subject.ts"

const settings = {
  pace: { heartbeat: 20, electionTimeout: [100, 200], maxTransfer: 4, maxParts: 2, keep: 0 },
  timeout: 300,
} as const satisfies Partial<Member>

/** Fails the test if an effect takes so long that no busy machine explains it. */
export const awaiting = <A, E>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.timeoutOrElse(effect, {
    duration: "1 minute",
    orElse: () => Effect.sync(() => assert.fail(`waited a minute for ${what}`)),
  })

/** Repeats an effect until it succeeds. */
export const retrying = <A, E>(what: string, effect: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  awaiting(what, Effect.retry(effect, Schedule.spaced(5)))

/** A member that can crash and start again. */
export interface Node {
  readonly id: NodeId
  /** The log since the latest start. */
  readonly log: ReplicatedLogService
  /** Stops the node. Its disk loses everything that was not synced. */
  readonly crash: Effect.Effect<void>
  readonly start: Effect.Effect<void, unknown>
  /** Gives a crashed node an empty disk. */
  readonly loseDisk: Effect.Effect<void>
}

/** The faults of the network. A test changes them at any time. */
export interface Faults {
  /** The node that neither sends nor receives. */
  isolated: Node | null
  /** Whether a tenth of the messages is lost, and another tenth arrives twice. */
  isUnreliable: boolean
}

/** Running nodes that have agreed on a leader. */
export interface Cluster {
  readonly nodes: ReadonlyArray<Node>
  /** The first leader. In real time another may take over at any moment, so no test relies on it for its verdict. */
  readonly leader: Node
  readonly followers: readonly [Node, Node, ...ReadonlyArray<Node>]
  readonly faults: Faults
}

const withFaults = Effect.fnUntraced(function* (faults: Faults): Effect.fn.Return<NetworkService, never, Network> {
  const { attach, send } = yield* Network
  const random = yield* Random.Random
  return {
    attach,
    send: (envelope) => {
      const { from, to } = envelope
      if (from.node === to.node) return send(envelope)
      if (faults.isolated?.id === from.node || faults.isolated?.id === to.node) return
      if (!faults.isUnreliable) return send(envelope)
      const drawn = random.nextDoubleUnsafe()
      if (drawn >= 0.1) send(envelope)
      if (drawn >= 0.9) send(envelope)
    },
  }
})

const startNode = Effect.fnUntraced(function* (
  { make }: Subject,
  member: Omit<Member, "rejoin">,
  network: NetworkService,
): Effect.fn.Return<Node, unknown, Scope.Scope> {
  const parent = yield* Effect.scope
  let disk = makeDisk()
  let rejoin = false
  const boot = Effect.gen(function* () {
    const scope = yield* Scope.fork(parent)
    const log = yield* make({ ...member, rejoin }).pipe(
      Effect.provideService(Storage, disk.storage),
      Effect.provideService(Network, network),
      Scope.provide(scope),
    )
    return { log, scope }
  })
  let running = yield* boot
  return {
    id: member.id,
    get log() {
      return running.log
    },
    crash: Effect.suspend(() => Effect.andThen(Scope.close(running.scope, Exit.void), disk.crash)),
    start: Effect.map(boot, (booted) => void (running = booted)),
    loseDisk: Effect.sync(() => {
      disk = makeDisk()
      rejoin = true
    }),
  }
})

/** Waits until these nodes agree that one of them leads, and returns that one. */
export const leaderOf = (nodes: ReadonlyArray<Node>): Effect.Effect<Node, unknown> =>
  retrying(
    `${nodes.map(({ id }) => id).join(", ")} to agree that one of them leads`,
    Effect.flatMap(
      Effect.forEach(nodes, ({ log }) => log.leader),
      (leaders) => Effect.fromNullishOr(nodes.find(({ id }) => leaders.every(Option.contains(id)))),
    ),
  )

/** Starts the nodes `a`, `b`, `c` and so on, and waits for a leader. */
export const start = Effect.fnUntraced(
  function* (subject: Subject, size: number): Effect.fn.Return<Cluster, unknown, Network | Scope.Scope> {
    const faults: Faults = { isolated: null, isUnreliable: false }
    const network = yield* withFaults(faults)
    yield* Effect.provideService(subject.setUp ?? Effect.void, Network, network)
    const members = Array.from({ length: size }, (_, index) => NodeId.make((10 + index).toString(36)))
    const nodes = yield* Effect.forEach(members, (id) => startNode(subject, { ...settings, id, members }, network))
    const leader = yield* leaderOf(nodes)
    const [first, second, ...rest] = nodes.filter((node) => node !== leader)
    assert.ok(first !== undefined && second !== undefined)
    return { nodes, leader, followers: [first, second, ...rest], faults }
  },
)
