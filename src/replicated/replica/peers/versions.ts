/**
 * Keeps the log readable for all nodes while they are upgraded one by one. `CommonRules` follows their versions of
 * Synod, and `CommonServices` their versions of the services.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import * as View from "../../../model/View.ts"
import * as Catalogs from "../../machine/service/catalog.ts"
import * as ClusterVersion from "../../machine/log/ClusterVersion.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import type { Catalog, ServiceVersion } from "../../wire/Status.ts"
import type { Host } from "./cluster.ts"

/** The latest rules that another replica knows. */
interface Known {
  readonly node: NodeId
  readonly rules: number
}

/**
 * The latest rules that all replicas know. A replica stops at a batch whose rules it does not know, so later rules than
 * `ClusterVersion.assumed` must be adopted: a leader names them once every member and learner has said that it knows them. From
 * then on the log remembers them, and the nodes refuse peers that do not know them.
 */
export class CommonRules {
  /** Whether the log holds commands for ever. No version without their latest rules can run such a log. */
  readonly keepsCommands: boolean
  private readonly known = new Map<NodeId, number>()
  private adopted: number | undefined
  /** The latest rules that an entry of this replica has needed. */
  private needed = ClusterVersion.first
  private readonly given: number | undefined
  private awaitsOthers: boolean
  private readonly host: Host | undefined
  private readonly machine: StateMachine

  /**
   * Without a host, nobody keeps older replicas out. So the replica adopts rules only if an entry needs them, or if its log
   * is new, or if its options name them.
   */
  constructor(
    host: Host | undefined,
    machine: StateMachine,
    { others, rules }: { readonly others?: unknown; readonly rules?: number },
    keepsCommands = false,
  ) {
    this.keepsCommands = keepsCommands
    this.given = rules
    this.awaitsOthers = others !== undefined
    this.host = host
    this.machine = machine
  }

  /** The rules for new batches. */
  get latest(): number {
    const { adoptedRules = ClusterVersion.first } = this.machine
    if (adoptedRules === ClusterVersion.latest || this.machine.isStored) return ClusterVersion.latest
    if (this.keepsCommands) return ClusterVersion.withCommands
    const alone = this.given ??
      (this.machine.batches === 0 && !this.awaitsOthers ? ClusterVersion.latest : ClusterVersion.assumed)
    const common = Math.min(
      this.given ?? ClusterVersion.latest,
      this.host?.commonRules() ?? alone,
      ...this.known.values(),
    )
    return Math.max(common, adoptedRules, this.needed)
  }

  /** Whether some node has said that it does not know these rules. */
  areUnknown(rules: number): boolean {
    return this.latest < rules && this.known.values().some((known) => known < rules)
  }

  /** Why no entry can depend on these rules yet; `undefined` if one can. */
  obstacleTo(rules: number): string | undefined {
    if (this.latest >= rules || (this.host === undefined && !this.areUnknown(rules))) return undefined
    const why = "some member runs an older version of Synod, or has never been up; start this version on every member"
    const mayBeBehind = this.machine.batches === 0 && !this.areUnknown(rules)
    return mayBeBehind ? `this node has no data yet, so try again or ask another one. If that lasts, ${why}` : why
  }

  /** Makes new batches follow these rules, unless there is an obstacle. Returns that. */
  need(rules: number): string | undefined {
    const obstacle = this.obstacleTo(rules)
    if (obstacle === undefined) this.needed = Math.max(this.needed, rules)
    return obstacle
  }

  /** Whether later rules than `ClusterVersion.assumed` can ever be adopted. */
  get canAdopt(): boolean {
    return this.host !== undefined
  }

  /** Notes which rules other replicas know. Those that do not answer keep their last ones, while they are listed. */
  hear(others: ReadonlyArray<Known>, isListed: (node: NodeId) => boolean): void {
    this.awaitsOthers = false
    for (const { node, rules } of others) this.known.set(node, rules)
    for (const node of this.known.keys()) if (!isListed(node)) this.known.delete(node)
  }

  /** Call it after the state machine has changed. */
  observe(): void {
    const { adoptedRules } = this.machine
    if (adoptedRules === undefined || adoptedRules === this.adopted) return
    this.adopted = adoptedRules
    this.host?.adopted(adoptedRules)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The versions of the services. A migration waits until all members have it, or all but one.

interface CommonServicesDependencies {
  readonly self: NodeId
  readonly own: Catalog
  /** The digest of each peer's catalog, from the moment that it connects. A peer of an older version gives none. */
  readonly digests: ReadonlyMap<NodeId, number>
  readonly view: () => View.View | undefined
  /** See `Host`. */
  readonly migratesEarly?: boolean | undefined
  readonly nowMs: () => number
}

/** What a node has last said about its services. */
export interface Heard {
  readonly catalog: Catalog
  /** The digest with which it had connected by then. */
  readonly digest: number | undefined
  readonly comparesCallers: boolean
}

/** What a node reports. */
interface Reported {
  readonly node: NodeId
  readonly services?: Catalog | undefined
  readonly comparesCallers?: boolean | undefined
}

/** The services of the other nodes, as far as they differ from this node's. */
export class CommonServices {
  /** The digest of this node's catalog. */
  readonly digest: number
  readonly heard: Map<NodeId, Heard> = new Map()
  readonly with: CommonServicesDependencies
  /** The nodes that have answered in the latest round. */
  private reachable: ReadonlyArray<NodeId> = []

  constructor(dependencies: CommonServicesDependencies) {
    this.with = dependencies
    this.digest = Catalogs.digestOf(dependencies.own)
  }

  /** Notes the catalogs of other nodes. Those that do not answer keep their last one, while they are listed. */
  hear(
    others: ReadonlyArray<Reported>,
    isListed: (node: NodeId) => boolean,
  ): void {
    this.reachable = others.map(({ node }) => node)
    for (const { comparesCallers = false, node, services: catalog } of others) {
      if (catalog === undefined) continue
      this.heard.set(node, { catalog, digest: this.with.digests.get(node), comparesCallers })
    }
    for (const node of this.heard.keys()) if (!isListed(node)) this.heard.delete(node)
  }

  /** Whether some member may run other versions than this node. */
  get isDeploying(): boolean {
    return this.others.some((node) => this.with.digests.get(node) !== this.digest)
  }

  /** Whether it reaches a majority, and all members that it reaches run its versions. Then a client gains nothing by moving on. */
  get isAsGoodAsAny(): boolean {
    const { others } = this
    const reached = others.filter((node) => this.reachable.includes(node))
    return 2 * reached.length >= others.length && reached.every((node) => this.with.digests.get(node) === this.digest)
  }

  /** Whether this node's version of a service has a migration that older versions of Synod could not follow. */
  movesTables(service: string): boolean {
    return this.with.own.some(({ movesTables, name }) => name === service && movesTables === true)
  }

  /**
   * Whether enough members have a migration of this node's for it to begin. Those that have it must be a majority, and a member
   * whose Synod may be unable to follow it is never left out. Nor is one that another of the `waiting` services still needs: no node
   * could then serve both.
   */
  mayBegin(service: string, migration: string, waiting: ReadonlyArray<string>): boolean {
    const mayLeaveOneOut = this.with.migratesEarly === true && this.others.length > 1 &&
      !waiting.some((name) => this.movesTables(name))
    return this.lacking(service, migration).length <= (mayLeaveOneOut ? 1 : 0)
  }

  /** Whether another node has a migration that this one lacks. */
  isOutdated(service: string): boolean {
    const migrationsIn = (catalog: Catalog) => catalog.find(({ name }) => name === service)?.migrations
    const own = migrationsIn(this.with.own)
    return this.heard.values().some(({ catalog }) =>
      migrationsIn(catalog)?.some((migration) => own?.includes(migration) !== true)
    )
  }

  /** The members that are not known to have a migration of this node's, and a version of Synod that can follow it. */
  lacking(service: string, migration: string): ReadonlyArray<NodeId> {
    return this.others.filter((node) => {
      const digest = this.with.digests.get(node)
      const heard = this.heard.get(node)
      const theirs = heard?.digest === digest ? heard?.catalog.find(({ name }) => name === service) : undefined
      return digest !== this.digest &&
        (theirs?.migrations?.includes(migration) !== true || (this.movesTables(service) && theirs.movesTables !== true))
    })
  }

  /**
   * The versions of a service at the members whose Synod may know a caller only by all its fields. It is "own" for a
   * member that has the version of this node, or has not answered.
   */
  atOlderMembers(service: string): ReadonlyArray<ServiceVersion | "own"> {
    return this.others.map((node) => this.heard.get(node)).filter((heard) => heard?.comparesCallers !== true)
      .map((heard) => heard?.catalog.find(({ name, provided }) => name === service && provided !== undefined) ?? "own")
  }

  private get others(): ReadonlyArray<NodeId> {
    const view = this.with.view()
    return view === undefined ? [] : View.namesOf(view.members).filter((node) => node !== this.with.self)
  }
}
