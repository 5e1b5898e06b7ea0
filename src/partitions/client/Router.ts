/**
 * Sends each request to the partition that owns it. A client begins with its home, the cluster at its addresses, and learns
 * of others when a request is refused with a hint.
 *
 * Each partition has a session of its own. A call whose answer was lost asks its first partition again, and moves on only
 * when that one's log has refused it. So it takes effect once, even across a split.
 *
 * @module
 */
import { type Context, Effect, Exit, Scope, Semaphore, Stream } from "effect"
import { Recent } from "../../internal/Recent.ts"
import { ofText } from "../../model/hash.ts"
import { type Directory, merge, ownerOf, type Partition } from "../../model/Partition.ts"
import { isOfTransactions } from "../../replicated/wire/envelopes.ts"
import type { Procedure } from "../../replicated/client/calls.ts"
import type { CallError, WatchError } from "../../replicated/client/errors.ts"
import type {
  ClientPartitions,
  ReplicatedClientService as Client,
} from "../../replicated/client/ReplicatedClientService.ts"
import { hasOthers, reportOf } from "./report.ts"

/** Makes the client of a partition. Its members may change, so it gets a function that gives the latest entry. */
export type Connect = (partition: () => Partition) => Effect.Effect<Client, never, Scope.Scope>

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
  /** The entry by which it was last asked for. The target of a split is in no directory, and may get new addresses too. */
  readonly asked: { entry: Partition }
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
  /** The client's own context, for its background fibers. In a caller's context, that caller's transaction would wait for them. */
  private readonly context: Context.Context<never>

  constructor(home: Client, connect: Connect, scope: Scope.Scope, context: Context.Context<never>) {
    this.first = home
    this.home = local(home)
    this.connect = connect
    this.scope = scope
    this.context = context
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
    if (known?.id !== partition.id) return this.connecting.withPermit(this.replace(partition))
    known.asked.entry = partition
    return Effect.succeed(known.client)
  }

  private readonly replace = Effect.fnUntraced({ self: this }, function* (partition: Partition) {
    const { from, id } = partition
    const known = this.others.get(from)
    if (known?.id === id) return known.client
    const scope = yield* Scope.fork(this.scope)
    const asked = { entry: partition }
    const latest = () => this.directory.find((listed) => listed.id === id) ?? asked.entry
    const client = yield* Scope.provide(this.connect(latest), scope)
    this.others.set(from, { id, client, scope, asked })
    const lookOut = Effect.forkIn(Effect.interruptible(this.lookOutFor(partition, client)), scope)
    yield* Effect.setContext(lookOut, this.context)
    if (known !== undefined) yield* Scope.close(known.scope, Exit.void)
    return client
  }, Effect.uninterruptible)

  /** A partition that cannot be reached gives no hints. So the home is asked what has become of it, once a second. */
  private lookOutFor(partition: Partition, { outage }: Client): Effect.Effect<void> {
    const search = Effect.forever(Effect.delay(Effect.ignore(this.lookFor(partition)), "1 second"))
    return outage.pipe(
      Stream.map((problem) => problem !== undefined),
      Stream.changes,
      Stream.switchMap((isOut) => isOut ? Stream.fromEffect(search) : Stream.empty),
      Stream.runDrain,
    )
  }

  /** It may have new addresses, or a restored successor. After a restore to before its split, it is gone. */
  private readonly lookFor = Effect.fnUntraced({ self: this }, function* ({ from }: Partition) {
    const known = this.directory
    if (known.every((listed) => listed.from !== from)) return
    const report = yield* this.reportOn(from)
    if (report?.mode !== "serving" || this.directory !== known) return
    const isCurrent = (listed: Partition) => listed.from !== from || report.directory.some(({ id }) => id === listed.id)
    const current = known.every(isCurrent) ? known : known.filter(isCurrent)
    this.directory = hasOthers(report) ? merge(current, report.directory) : []
    for (const [start, { id, scope }] of this.others) {
      if (known.every(({ from }) => from !== start) || this.directory.some((listed) => listed.id === id)) continue
      this.others.delete(start)
      // That sends its waiting requests elsewhere, and may end this fiber.
      yield* Effect.forkIn(Scope.close(scope, Exit.void), this.scope)
    }
  })

  /** The report of the home. If that lists no partition at this bucket, it may have missed a split, so the owner is asked. */
  private readonly reportOn = Effect.fnUntraced({ self: this }, function* (bucket: number) {
    const report = yield* reportOf(this.first)
    if (!hasOthers(report)) return report
    const owner = ownerOf(report.directory, bucket)
    return owner.from === bucket ? report : yield* reportOf(yield* this.clientOf(owner))
  })
}
