/** Four replicas on an ideal log that bears one liar. A test scripts what node "a", the first primary, says. */
import { Clock, Effect, Option, type Schema, type Scope } from "effect"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Feed } from "../../../src/protocols/log/client/Feed.ts"
import {
  type Dissent,
  LeaderChanged,
  ReplicatedLog,
  type ReplicatedLogService,
} from "../../../src/protocols/ReplicatedLog.ts"
import { ReplicatedClient, type ReplicatedService, type Transport } from "../../../src/replicated/mod.ts"
import * as Replica from "../../../src/replicated/replica/byzantine/ByzantineReplica.ts"
import { codec, type Proposal } from "../../../src/replicated/replica/byzantine/Proposal.ts"
import type { Request, Response } from "../../../src/replicated/wire/messages.ts"
import { type Bundle, statements } from "../../../src/replicated/wire/signed.ts"
import { Election } from "../../../src/services/election/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { LockServer } from "../../../src/services/lock/mod.ts"
import * as Keys from "../../../src/testing/cluster/keys.ts"
import { Simulation } from "../../../src/testing/simulation/mod.ts"
import { simulatedKeys } from "../../../src/testing/simulation/World.ts"
import { Counter, Misfit } from "../services.ts"

export const [a, b, c, d] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c"), NodeId.make("d")] as const
export const nodes = [a, b, c, d]

export interface Options {
  readonly services?: ReadonlyArray<ReplicatedService.Any>
  readonly own?: (node: NodeId) => Partial<Replica.Options>
}

/** A bundle as a client with this key signs it. */
export const bundleOf = (key: string, number: number, requests: ReadonlyArray<object>): Bundle => {
  const { digest, sign } = simulatedKeys(NodeId.make(key))
  const text = JSON.stringify({ key, number, requests })
  return { text, signature: sign(statements.bundle(digest(text))) }
}

export class ScriptedCluster {
  view = 0
  /** How long the log takes to decide a proposal. */
  slotMs = 1
  /** The decided commands, and the reasons for which backups have refused one, or have suspected the primary. */
  readonly decided: Array<Proposal> = []
  readonly complaints: Array<string> = []
  /** What "a" proposes in place of a proposal. If `undefined`, it proposes nothing. */
  proposes: (honest: Proposal) => unknown = (honest) => honest
  /** What a node sends a client in place of a response. */
  says: (node: NodeId, honest: Response, request: Request | undefined) => ReadonlyArray<Response> = (_, one) => [one]
  /** The nodes whose replicas get no decided slots for now, and those that get no requests from clients. */
  readonly lagging = new Set<NodeId>()
  readonly deaf = new Set<NodeId>()
  readonly dissents = new Map<NodeId, Dissent>()
  readonly feeds = new Map(nodes.map((node) => [node, new Feed<never>()]))
  readonly replicas = new Map<NodeId, Replica.ByzantineReplica>()
  private readonly suspects = new Set<NodeId>()

  private readonly after: Timers["after"]

  constructor(after: Timers["after"]) {
    this.after = after
  }

  get primary(): NodeId {
    return nodes[this.view % nodes.length]!
  }

  /** Lets the backups judge a command, and decides it if two of them agree. */
  readonly offer = Effect.fnUntraced({ self: this }, function* (given: unknown) {
    const command = JSON.parse(JSON.stringify(given))
    const { view } = this
    let votes = 0
    for (const node of nodes.filter((node) => node !== this.primary)) {
      yield* Effect.match(this.replicas.get(node)!.checkCommand(command), {
        onSuccess: () => votes++,
        onFailure: (reason) => view === this.view && this.suspect(node, reason),
      })
    }
    if (votes < 2) return yield* new LeaderChanged()
    const slot = Slot.make(this.decided.push(command) - 1)
    this.deliver()
    return { slot, index: 0 }
  })

  deliver(): void {
    for (const [node, feed] of this.feeds) {
      while (!this.lagging.has(node) && feed.decidedEnd < this.decided.length) {
        feed.decide(feed.decidedEnd, [codec.encode(this.decided[feed.decidedEnd]!)])
      }
    }
  }

  /** The transport to a node, which may give another name. Responses come first from "a", and last from "d". */
  reach(node: NodeId, name: NodeId = node): Transport {
    return {
      address: name,
      connect: ({ opened, responded }) => {
        const replica = this.replicas.get(node)!
        const requests = new Map<number, Request>()
        const connection = replica.connect((one) => {
          const said = this.says(node, one, requests.get(one.id))
          this.after(nodes.indexOf(node), () => said.forEach(responded))
        })
        opened(name, (request) => {
          requests.set(request.id, request)
          if (request._tag !== "Submit" || !this.deaf.has(node)) connection.request(request)
        }, replica.identity?.())
        return () => connection.close()
      },
    }
  }

  /** A new client of all nodes. */
  readonly client = Effect.suspend(() => Keys.client(nodes, (node) => this.reach(node)))

  lead(): void {
    for (const feed of this.feeds.values()) feed.lead(Option.some(this.primary), `${this.view}`)
  }

  logOf(node: NodeId): ReplicatedLogService {
    const feed = this.feeds.get(node)!
    const propose = (honest: Schema.Json) => {
      if (node !== this.primary) return Effect.fail(new LeaderChanged())
      const command = node === a ? this.proposes(JSON.parse(JSON.stringify(honest))) : honest
      return command === undefined ? Effect.never : this.offer(command)
    }
    return {
      propose: (command) => Effect.andThen(Effect.sleep(this.slotMs), () => propose(command)),
      decided: (from) => feed.decided(from),
      decidedSlots: (from) => feed.decidedSlots(from),
      follow: (from, take) => feed.follow(from, take),
      readIndex: Effect.die("a read goes through the log"),
      snapshot: feed.snapshot,
      compact: (snapshot) => Effect.sync(() => feed.begin(feed.status.first, Option.some(snapshot))),
      status: Effect.sync(() => feed.status),
      leader: Effect.sync(() => feed.leader),
      leaderChanges: feed.leaderChanges,
      resign: Effect.void,
      byzantine: {
        faulty: 1,
        suspect: (reason) => Effect.sync(() => this.suspect(node, reason)),
        dissent: () => this.dissents.get(node),
        isSnapshotDue: (end) => end % 4 === 0,
      },
    }
  }

  private suspect(node: NodeId, reason: string): void {
    this.complaints.push(reason)
    if (this.suspects.add(node).size < 2) return
    this.suspects.clear()
    this.view++
    this.lead()
  }
}

const start = Effect.fnUntraced(function* ({ own, services = [] }: Options) {
  const cluster = new ScriptedCluster((yield* Timers).after)
  for (const node of nodes) {
    cluster.feeds.get(node)!.begin(Slot.make(0), Option.none())
    const replica = yield* Replica.make({
      id: node,
      cluster: "cluster",
      services: [KeyValue, LockServer, Election, Counter, Misfit, ...services],
      keys: yield* Keys.ofNode(node, nodes),
      quota: 1_000_000,
      primaryTimeoutMs: 2000,
      relay: (to, relay) => cluster.replicas.get(to)?.connect(() => {}).request({ ...relay, id: 1 }),
      ...own?.(node),
    }).pipe(Effect.provideService(ReplicatedLog, cluster.logOf(node)))
    cluster.replicas.set(node, replica)
  }
  cluster.lead()
  yield* Effect.sleep("10 seconds")
  return cluster
})

/** Runs a test in virtual time, with a client. It fails if a replica stops. */
export const inCluster = <A>(
  test: (
    cluster: ScriptedCluster,
  ) => Generator<Effect.Effect<unknown, unknown, ReplicatedClient | Scope.Scope>, A, never>,
  options: Options = {},
) =>
  Simulation.run(
    Effect.scoped(Effect.gen(function* () {
      const cluster = yield* start(options)
      const body = Effect.provideService(Effect.gen(() => test(cluster)), ReplicatedClient, yield* cluster.client)
      const failures = Array.from(cluster.replicas.values(), ({ failure }) => failure)
      return yield* Effect.raceAllFirst([Effect.timeout(body, "5 minutes"), ...failures])
    })),
    { seed: 1 },
  ).pipe(Effect.map(({ value }) => Option.getOrThrow(value)))

/** An honest tick, made now. */
export const tickOf = ({ decided }: ScriptedCluster): Effect.Effect<Proposal> =>
  Effect.map(Clock.currentTimeMillis, (nowMs) => ({ ...decided[0]!, nowMs: Math.floor(nowMs), bundles: [] }))
