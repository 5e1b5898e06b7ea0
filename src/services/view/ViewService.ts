/**
 * The views of any number of primary/backup groups: the replicated service, and how the servers of a group use it.
 *
 * @module
 */
import CRC32 from "crc-32"
import { Effect, Layer, Option, Schema } from "effect"
import * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Table from "../../model/Table.ts"
import { maxMissedPings } from "../../protocols/limits.ts"
import { Ping } from "../../protocols/primary-backup/messages.ts"
import * as Roster from "../../protocols/primary-backup/Roster.ts"
import { nextView } from "../../protocols/primary-backup/succession.ts"
import { none, View } from "../../protocols/primary-backup/View.ts"
import { ViewSource } from "../../protocols/primary-backup/viewSourceLayer.ts"
import type { ReplicatedClient } from "../../replicated/client/ReplicatedClient.ts"
import * as ReplicatedService from "../../replicated/ReplicatedService.ts"
import { check, LimitExceeded, noRoom } from "../LimitExceeded.ts"
import { type Limit, nameLength } from "../limits.ts"
import type { PayloadSchema } from "../Procedure.ts"

/** A server is in a view that this service has not decided, or its group is from before a restore. The ping was not counted. */
export class UnknownView extends Schema.TaggedError<UnknownView>()("UnknownView", {
  group: Schema.String,
  view: Schema.Int,
  isRestored: Schema.optionalKey(Schema.Boolean),
}) {
  override get message(): string {
    if (this.isRestored === true) {
      return `this view service was restored from a backup, and may have forgotten views of the group "${this.group}": ` +
        "move the data to a new group while this one still serves"
    }
    return `this view service has not decided view ${this.view} of the group "${this.group}": ` +
      "give the server the group name and the view service that it had before, and keep the list of partitionOf as it was"
  }
}

// A message is plain data, so it is written as it is read.
const PingPayload = Ping.schema as PayloadSchema<Ping>

/** Counts a ping, moves to the next view if one is due, and returns the view. The first ping creates the group. */
const PingGroup = Rpc.make("Ping", {
  payload: { group: Schema.String, ping: PingPayload, backups: Schema.Natural, missedPings: Schema.Int },
  success: View,
  error: Schema.Union([UnknownView, LimitExceeded]),
})

/** Returns the view of a group. It has the number 0 if no server has pinged yet. */
const Get = Rpc.make("Get", {
  payload: { group: Schema.String },
  success: View,
}).annotate(ReplicatedService.ReadOnly, true)

const Procedures = RpcGroup.make(PingGroup, Get)
/** The procedures of the view service. */
export type Procedures = RpcGroup.Rpcs<typeof Procedures>

const missed: Limit = { what: "missedPings", least: 1, most: maxMissedPings, cure: "change the ping interval instead" }

const Change = Schema.Struct({ group: Schema.String, view: View })
/** A group has a new view. */
export type Change = typeof Change.Type

const Group = Schema.Struct({
  group: Schema.String,
  view: View,
  roster: Roster.Roster,
  /** The restore index of the call that created the group. After a further restore, the service could decide a view a second time. */
  restoreIndex: Schema.optionalKey(Schema.Natural),
})
/** What the service knows about a group. */
export type Group = typeof Group.Type
const Groups = Table.schema(Group, { key: ({ group }) => group, protected: true })

/** The replicated service behind `ViewService`. */
const service: ReplicatedService.ReplicatedService<Procedures, Table.Table<Group, string>, Change> = ReplicatedService
  .make("ViewService", {
    rpcs: Procedures,
    state: Groups,
    initial: Table.empty(Groups),
    changes: Change,
    topics: ({ group }) => [group],
    // Servers that are in a view must be able to fail over.
    whenFull: { Ping: ({ ping }, full) => ping.view > 0 ? undefined : noRoom(full) },
    handlers: {
      *Ping(groups, { backups, group, missedPings, ping }, { restoreIndex }) {
        yield* check(nameLength, group.length)
        yield* check(missed, missedPings)
        const known = Option.getOrElse(
          Table.get(groups, group),
          (): Group => ({ group, view: none, roster: [], ...restoreIndex !== undefined && { restoreIndex } }),
        )
        if (known.restoreIndex !== restoreIndex) {
          return yield* new UnknownView({ group, view: ping.view, isRestored: true })
        }
        if (ping.view > known.view.number) return yield* new UnknownView({ group, view: ping.view })
        const roster = Roster.count(known.roster, ping, missedPings)
        const view = nextView(known.view, ping, roster, backups) ?? known.view
        return [Table.set(groups, { ...known, view, roster }), view, view === known.view ? [] : [{ group, view }]]
      },
      *Get(groups, { group }) {
        return [groups, Option.getOrUndefined(Table.get(groups, group))?.view ?? none]
      },
    },
  })

/** The views of groups by name. The topic of a change is the name of its group. */
export interface ViewService
  extends ReplicatedService.ReplicatedService<Procedures, Table.Table<Group, string>, Change> {
  /** The views of one group, for `PrimaryBackup.layer`. The client must lead to the nodes of the view service. */
  readonly layer: (group: string) => Layer.Layer<ViewSource, never, ReplicatedClient>
  /**
   * Chooses among several view services by the name of a group. A group cannot move to another service, so keep the
   * length and the order of the list. Another service refuses the group's servers with `UnknownView`.
   */
  readonly partitionOf: <A>(group: string, partitions: readonly [A, ...ReadonlyArray<A>]) => A
}

/**
 * Decides who is primary and who is backup. Run it on a consensus log.
 *
 * @example
 * ```ts
 * import { ViewService, WebSocketClient } from "@synod/synod"
 * import { Layer } from "effect"
 *
 * const urls = ViewService.partitionOf("orders", [["ws://localhost:7201"], ["ws://localhost:7301"]])
 * const views = ViewService.layer("orders").pipe(Layer.provide(WebSocketClient.layer({ urls })))
 * ```
 */
export const ViewService: ViewService = {
  ...service,
  layer: (group) =>
    Layer.effect(
      ViewSource,
      Effect.map(service.client, ({ Ping }) => ({ ping: (ping, policy) => Ping({ group, ping, ...policy }) })),
    ),
  partitionOf: (group, partitions) => partitions[(CRC32.str(group) >>> 0) % partitions.length] ?? partitions[0],
}
