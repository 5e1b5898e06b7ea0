/**
 * A cluster as one client knows it. The client asks once, and every later receipt sets its idea of the cluster's time.
 *
 * @module
 */
import { Clock, Effect } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import type { Cluster, Identified, Order, Receipt } from "../../wire/transactions.ts"
import type { CallError, QueryError } from "../errors.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import * as Requests from "./requests.ts"

const known = new WeakMap<ReplicatedClientService, Party>()

/** A cluster that takes part in transactions, and the client that reaches it. */
export class Party {
  readonly client: ReplicatedClientService
  readonly cluster: Cluster
  private readonly clock: Clock.Clock
  private readonly prefix: string
  private offsetMs: number
  private ids = 0

  private constructor(client: ReplicatedClientService, { cluster, nowMs, prefix }: Identified, clock: Clock.Clock) {
    this.client = client
    this.cluster = cluster
    this.clock = clock
    this.prefix = prefix
    this.offsetMs = nowMs - monotonicMs(clock)
  }

  static of(client: ReplicatedClientService): Effect.Effect<Party, QueryError> {
    const party = known.get(client)
    return party === undefined ? Party.anew(client) : Effect.succeed(party)
  }

  /** Asks again, as after a restore. */
  static anew(client: ReplicatedClientService): Effect.Effect<Party, QueryError> {
    return Effect.zipWith(Requests.identify(client), Clock.Clock, (identified, clock) => {
      const party = new Party(client, identified, clock)
      known.set(client, party)
      return party
    })
  }

  /** An estimate of the service's time. If it is wrong, an attempt ends early, and the next one knows better. */
  get nowMs(): number {
    return Math.floor(this.offsetMs + monotonicMs(this.clock))
  }

  /** An id that no other transaction has. It does not come from `Random`, because callers may seed that alike. */
  nextId(): string {
    return `${this.prefix}_${(this.ids++).toString(36)}`
  }

  /** Clusters without an id differ if their clients do. */
  isSameAs({ client, cluster: { id } }: Party): boolean {
    return client === this.client || (id !== "" && id === this.cluster.id)
  }

  send(order: Order): Effect.Effect<Receipt, CallError> {
    return Effect.map(Requests.send(this.client, this.cluster.id, order), (receipt) => {
      this.offsetMs = receipt.nowMs - monotonicMs(this.clock)
      return receipt
    })
  }
}
