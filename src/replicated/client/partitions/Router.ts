/**
 * Sends each request to the partition that owns it. A client begins with its home, the cluster at its addresses, and learns
 * of others when a request is refused with a hint.
 *
 * Each partition has a session of its own. A call whose answer was lost asks its first partition again, and moves on only
 * when that one's log has refused it. So it takes effect once, even across a split.
 *
 * @module
 */
import { Effect, Exit, Scope, Semaphore, Stream } from "effect"
import { Recent } from "../../../internal/Recent.ts"
import { ofText } from "../../../model/hash.ts"
import { type Directory, merge, ownerOf, type Partition } from "../../../model/Partition.ts"
import { isOfTransactions } from "../../wire/envelopes.ts"
import type { Procedure } from "../calls.ts"
import type { CallError, WatchError } from "../errors.ts"
import type { ClientPartitions, ReplicatedClientService as Client } from "../ReplicatedClientService.ts"

/** Makes the client of a partition. Its members may change, so it gets a function that gives the latest entry. */
export type Connect = (partition: () => Partition, scope: Scope.Scope) => Effect.Effect<Client>

/** A call, a query or a watch. */
export type Routed = Procedure | Pick<Procedure, "service">

/** One hint per split that a client has missed is enough. More mean that partitions disagree. */
export const maxHints = 16

/** It remembers the hints for so many requests. */
const maxHinted = 65_536

/** Equal requests share their hint, since each attempt of a transaction makes its own. A collision only costs another hint. */
const digestOf = (request: Routed): string =>
  `${request.service} ${"payload" in request ? ofText(JSON.stringify([request.payload])) : ""}`

/** A client whose requests concern the partition that they reach. */
const local = ({ call, live, query, watch, outage, status }: Client): Client => ({
  call: (procedure) => call({ ...procedure, isLocal: true }),
  query: (procedure, consistency) => query({ ...procedure, isLocal: true }, consistency),
  live: (procedure) => live({ ...procedure, isLocal: true }),
  watch: (service, from, options) => watch(service, from, { ...options, isLocal: true }),
  status,
  outage,
})

interface Connected {
  readonly id: string
  readonly client: Client
  readonly scope: Scope.Closeable
}

/** The partitions as one client knows them. */
export class Router implements ClientPartitions {
  directory: Directory = []
  readonly home: Client
  /** The client of the home, without `isLocal`. */
  readonly first: Client
  /** The first bucket of the home. */
  private homeFrom = 0
  /** The other partitions, by their first buckets. */
  private readonly others = new Map<number, Connected>()
  /** The partitions that have just failed to answer. The home may know that they are elsewhere by now. */
  private readonly silent = new Set<number>()
  private readonly keyless = new Set<string>()
  /** The buckets that hints have named, if this program gives other ones or none. */
  private readonly hinted = new Recent<number>(maxHinted)
  private readonly connecting = Semaphore.makeUnsafe(1)
  private readonly connect: Connect
  private readonly scope: Scope.Scope

  constructor(home: Client, connect: Connect, scope: Scope.Scope) {
    this.first = home
    this.home = local(home)
    this.connect = connect
    this.scope = scope
  }

  /** The clients of all partitions that it has used. */
  get clients(): ReadonlyArray<Client> {
    return [this.first, ...this.others.values().map(({ client }) => client)]
  }

  learn(directory: Directory, homeFrom: number = this.homeFrom): void {
    this.directory = merge(this.directory, directory)
    this.homeFrom = homeFrom
  }

  at(partition: Partition): Effect.Effect<Client> {
    return Effect.map(Effect.suspend(() => this.clientOf(partition)), local)
  }

  clientFor(request: Routed): Effect.Effect<Client> {
    const owner = this.ownerOf(request)
    return owner === undefined || this.silent.delete(owner.from) ? Effect.succeed(this.first) : this.clientOf(owner)
  }

  follows(error: CallError | WatchError, request?: Routed): boolean {
    if (error._tag !== "Unavailable") return false
    const { isClosed = false, isRefused = false, moved } = error
    if (moved === undefined) {
      const owner = request && this.ownerOf(request)
      if (owner !== undefined && !isRefused && !isClosed) this.silent.add(owner.from)
      // Only a client that was replaced closes before this one.
      return isClosed && this.scope.state._tag !== "Closed"
    }
    // The first hint can only come from the home.
    this.learn(moved.directory, this.directory.length === 0 ? moved.by : undefined)
    if (moved.bucket === null) this.keyless.add(moved.service)
    else if (request !== undefined && this.bucketOf(request) !== moved.bucket) {
      this.hinted.set(digestOf(request), moved.bucket)
    }
    return true
  }

  /** Makes a request, and follows its hints. */
  send<A, E extends CallError>(
    request: Routed,
    ask: (client: Client) => Effect.Effect<A, E>,
    hints = 0,
  ): Effect.Effect<A, E> {
    // A transaction chooses its partitions itself.
    if (isOfTransactions(request)) return ask(this.first)
    return Effect.catch(
      this.directory.length === 0
        ? ask(this.first)
        : Effect.flatMap(Effect.suspend(() => this.clientFor(request)), ask),
      (error) =>
        hints < maxHints && this.follows(error, request) ? this.send(request, ask, hints + 1) : Effect.fail(error),
    )
  }

  /** Only services without keys have watches, so a watch is refused at its start or never. */
  readonly watch: Client["watch"] = (service, from, options) => {
    const begin = () =>
      Stream.unwrap(Effect.map(this.clientFor({ service }), ({ watch }) => watch(service, from, options)))
    return Stream.catchIf(Stream.suspend(begin), (error) => "moved" in error && this.follows(error), begin)
  }

  private ownerOf(request: Routed): Partition | undefined {
    if (this.directory.length === 0) return undefined
    const bucket = this.bucketOf(request)
    return bucket === undefined ? undefined : ownerOf(this.directory, bucket)
  }

  /** The bucket of a request, as far as this client knows it. */
  bucketOf(request: Routed): number | undefined {
    if (this.keyless.has(request.service)) return 0
    const hinted = this.hinted.isEmpty ? undefined : this.hinted.get(digestOf(request))
    return hinted ?? ("payload" in request ? request.bucketOf?.(request.payload) : undefined)
  }

  private clientOf(partition: Partition): Effect.Effect<Client> {
    if (partition.from === this.homeFrom) return Effect.succeed(this.first)
    const known = this.others.get(partition.from)
    return known?.id === partition.id
      ? Effect.succeed(known.client)
      : this.connecting.withPermit(this.replace(partition))
  }

  private readonly replace = Effect.fnUntraced({ self: this }, function* (partition: Partition) {
    const { from, id } = partition
    const known = this.others.get(from)
    if (known?.id === id) return known.client
    const scope = yield* Scope.fork(this.scope)
    const latest = () => this.directory.find((listed) => listed.id === id) ?? partition
    const client = yield* this.connect(latest, scope)
    this.others.set(from, { id, client, scope })
    if (known !== undefined) yield* Scope.close(known.scope, Exit.void)
    return client
  }, Effect.uninterruptible)
}
