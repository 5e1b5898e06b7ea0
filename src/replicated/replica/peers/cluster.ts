/**
 * What a replica knows of its cluster: the leader, the view, and the id that the log gives it. Clients can wait for
 * news of each.
 *
 * @module
 */
import { Effect, Option, type Scope, Stream } from "effect"
import type { Identity, Lineage } from "../../../model/Identity.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { missingMajority } from "../../../model/Reconfiguration.ts"
import * as View from "../../../model/View.ts"
import { Views, type ViewsService } from "../../../protocols/Views.ts"
import type { Founding, Restoration } from "../../machine/Batch.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import type { OfMembers } from "../../wire/control.ts"
import { badRequest } from "../../wire/codes.ts"
import * as Members from "../../wire/members.ts"
import * as messages from "../../wire/messages.ts"
import { indexesPerMs } from "../limits.ts"
import type { Subscribers } from "../reads/Reads.ts"
import { Waiters } from "../Waiters.ts"

/** The leader, as far as this replica knows, and the clients that wait for another one. */
export class Leaders {
  leader: NodeId | null = null
  readonly waiters: Waiters = new Waiters()

  /** Notes the leader; `null` if none is known. */
  changed(leader: NodeId | null): void {
    this.leader = leader
    this.waiters.check()
  }
}

const withoutViews = "the members of this cluster are fixed: run its log with views"

const keepsMembers = ({ protocol }: View.View): string =>
  `a cluster of ${protocol} keeps its members and its protocol. synod status lists the nodes; for a change, move the ` +
  "data to a new cluster (docs/many-leaders.md)"

/** The view of this node, and the clients that wait for a later one. */
export class ViewRequests {
  /** `undefined` if neither the log nor the host has one. */
  view: View.View | undefined
  /** Why this node serves no clients; `undefined` while it is a member. */
  absence: string | undefined
  readonly waiters: Waiters = new Waiters()
  private readonly self: NodeId
  private readonly views: ViewsService | undefined

  constructor(self: NodeId, views: ViewsService | undefined) {
    this.self = self
    this.views = views
  }

  /** Notes the view that the node has entered. */
  enter(view: View.View): void {
    this.view = view
    this.absence = View.find(view.members, this.self) === undefined ? "it is not a member of the cluster" : undefined
    this.waiters.check()
  }

  answer(id: number, request: OfMembers): Effect.Effect<messages.Response> {
    const { views } = this
    const answered = (exit: messages.Exit) => messages.Answered({ id, exit, ageMs: 0 })
    if (views === undefined) {
      const problem = this.view === undefined ? withoutViews : keepsMembers(this.view)
      return Effect.succeed(badRequest(id, problem))
    }
    if (request._tag === "ListMembers") {
      return Effect.map(views.roster, (roster) => {
        // A client that gets `Unavailable` asks the next node.
        const why = request.needsMajority ? missingMajority(roster) : undefined
        if (why !== undefined) return messages.Unavailable({ id, why })
        return answered({ _tag: "Success", value: Members.roster.encode(roster) })
      })
    }
    return Effect.match(views.advance(request.change), {
      onSuccess: (progress) => answered({ _tag: "Success", value: Members.progress.encode(progress) }),
      onFailure: (error) =>
        error._tag === "ChangeRefused"
          ? answered({ _tag: "Failure", error: Members.refusal.encode(error) })
          : messages.Unavailable({ id, why: "a change needs a quorum of the members, and this node finds none" }),
    })
  }
}

/** Follows the views of the log, if it has any. A node that is no longer a member sends its subscribers elsewhere. */
export const followViews: (
  self: NodeId,
  ...all: ReadonlyArray<Subscribers>
) => Effect.Effect<ViewRequests, never, Scope.Scope> = Effect.fnUntraced(function* (self, ...all) {
  const views = Option.getOrUndefined(yield* Effect.serviceOption(Views))
  const viewRequests = new ViewRequests(self, views)
  if (views === undefined) return viewRequests
  viewRequests.enter(yield* views.current)
  yield* Effect.forkScoped(Stream.runForEach(views.changes, (view) =>
    Effect.sync(() => {
      viewRequests.enter(view)
      const { absence } = viewRequests
      if (absence !== undefined) all.forEach((some) => some.dismiss(absence))
    })))
  return viewRequests
})

/**
 * The node that runs a replica, and keeps the record of its cluster.
 *
 * @internal
 */
export interface Host {
  readonly identity: () => Identity
  /** The members, if the log has no views. */
  readonly onlyView?: View.View
  /** The checksum of the backup from which the cluster was restored; `null` if it was not. */
  readonly source: () => Founding["source"]
  /** The id to propose if the log has none; `undefined` until all members can keep one. */
  readonly proposedId: () => string | undefined
  /** Takes the id that the log has decided on. From then on, `identity` has one. */
  readonly identified: (lineage: Lineage) => void
  /** The latest rules that all members and learners have said they know; at least `ClusterVersion.assumed`. */
  readonly commonRules: () => number
  /** Takes rules that the log has adopted. From then on, the node refuses peers that do not know them. */
  readonly adopted: (rules: number) => void
  /** The digest of each peer's catalog, as it said when it last connected. */
  readonly catalogs: ReadonlyMap<NodeId, number>
  /** The quota that the node sets when it leads. */
  readonly quota: number
  /** Whether a migration of rows may begin while one member lacks it. */
  readonly migratesEarly?: boolean
  /** Whether the node has begun to stop. */
  readonly isStopping?: () => boolean
  /** How far the node's disk has come. */
  readonly disk: () => messages.Status["disk"]
  /** Keeps the node from ever serving on its disk again. */
  readonly retire: (problem: string) => Effect.Effect<void>
}

/** Passes the id between the log and the node, and tells the clients that wait for it. */
export class Identification {
  private readonly waiters = new Waiters()
  private readonly host: Host | undefined
  private readonly machine: StateMachine

  constructor(host: Host | undefined, machine: StateMachine) {
    this.host = host
    this.machine = machine
  }

  /** What a new batch should propose; `undefined` if the log has this cluster's id, or cannot get one yet. */
  get founding(): Founding | undefined {
    const { host, machine } = this
    if (host === undefined || machine.logDigest?.source === host.source()) return undefined
    const id = host.proposedId()
    return id === undefined ? undefined : { id, source: host.source() }
  }

  /**
   * What a new batch must say in a restored cluster that has no id of its own yet. Nothing in a backup tells how far its
   * cluster went on, or whether it has been restored before. So the index comes from the date.
   */
  restorationAt(dateMs: number): Restoration | undefined {
    const { host, machine: { logDigest, records } } = this
    const source = host?.source() ?? null
    if (source === null || source === logDigest?.source) return undefined
    const highest = Math.max(0, ...records.values().map(({ history }) => history.next))
    return { source, index: Math.max(dateMs * indexesPerMs, highest + 1) }
  }

  /** Call it after the state machine has changed. The log of a restored cluster begins with the id of another one. */
  observe(): void {
    const { host, machine: { logDigest } } = this
    if (host === undefined || logDigest === undefined || logDigest.source !== host.source()) return
    if (host.identity().id === null) host.identified({ id: logDigest.id, ancestors: logDigest.ancestors })
    this.waiters.check()
  }

  /** Wakes a client as soon as the node knows the id. Returns a function that ends the wait. */
  await(wake: () => void): () => void {
    return this.waiters.when(() => this.host?.identity().id !== null, wake)
  }
}
