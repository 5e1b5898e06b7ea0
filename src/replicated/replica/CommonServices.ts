/**
 * Knows which versions of the services the other nodes run. A migration waits for all of them. While the log holds commands,
 * so does a call that would stop one of them.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import type { Call } from "../machine/Batch.ts"
import * as Catalogs from "../machine/catalog.ts"
import type { Catalog } from "../wire/Catalog.ts"
import type { Unavailable } from "../wire/messages.ts"

/** Why a call must not go into the log. */
export type Refusal = Pick<Unavailable, "why" | "isFinal">

/** The parts that the check works with. */
export interface Dependencies {
  readonly self: NodeId
  readonly own: Catalog
  /** The digest of each peer's catalog, from the moment that it connects. A peer of an older version gives none. */
  readonly digests: ReadonlyMap<NodeId, number>
  readonly view: () => View.View | undefined
  readonly nowMs: () => number
}

/** Calls wait so long for the catalog of a member. If it has failed since it connected, it must not hold them up. */
const patienceMs = 5000

/** What a node has last said about its services. */
interface Heard {
  readonly catalog: Catalog
  /** The digest with which it had connected by then. */
  readonly digest: number | undefined
}

/** The services of the other nodes, as far as they differ from this node's. */
export class CommonServices {
  private readonly digest: number
  private readonly heard = new Map<NodeId, Heard>()
  private readonly awaitedSince = new Map<NodeId, number>()
  private readonly checks = new Map<string, Catalogs.PayloadCheck>()
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
    this.digest = Catalogs.digestOf(dependencies.own)
  }

  /** Notes the catalogs of other nodes. Those that do not answer keep their last one, while they are listed. */
  hear(
    others: ReadonlyArray<{ readonly node: NodeId; readonly services?: Catalog | undefined }>,
    isListed: (node: NodeId) => boolean,
  ): void {
    for (const { node, services: catalog } of others) {
      if (catalog === undefined) continue
      this.heard.set(node, { catalog, digest: this.with.digests.get(node) })
      this.awaitedSince.delete(node)
    }
    for (const node of this.heard.keys()) if (!isListed(node)) this.heard.delete(node)
  }

  /** Whether some member may run other versions than this node. */
  get isDeploying(): boolean {
    return this.others.some((node) => this.with.digests.get(node) !== this.digest)
  }

  /** The members that are not known to have a migration of this node's. */
  lacking(service: string, migration: string): ReadonlyArray<NodeId> {
    return this.others.filter((node) => {
      const [digest, heard] = [this.with.digests.get(node), this.heard.get(node)]
      const theirs = heard?.digest === digest ? heard?.catalog.find(({ name }) => name === service) : undefined
      return digest !== this.digest && theirs?.migrations?.includes(migration) !== true
    })
  }

  private get others(): ReadonlyArray<NodeId> {
    const view = this.with.view()
    return view === undefined ? [] : View.namesOf(view.members).filter((node) => node !== this.with.self)
  }

  /** Refuses a call that a member or a learner could not apply. */
  refusalOf(call: Call): Refusal | undefined {
    const { digests } = this.with
    for (const [node, digest] of digests) {
      const refusal = this.refusalAt(node, digest, call)
      if (refusal !== undefined) return refusal
    }
    for (const node of this.heard.keys()) {
      const refusal = digests.has(node) ? undefined : this.refusalAt(node, undefined, call)
      if (refusal !== undefined) return refusal
    }
    return undefined
  }

  private refusalAt(node: NodeId, digest: number | undefined, call: Call): Refusal | undefined {
    const view = digest === this.digest ? undefined : this.with.view()
    if (view === undefined || !View.lists(view, node)) return undefined
    const heard = this.heard.get(node)
    // The node may have restarted with other services since it was heard.
    const isUnheard = heard === undefined || (heard.digest !== undefined && heard.digest !== digest)
    if (isUnheard && View.find(view.members, node) !== undefined && this.awaits(node)) {
      return { why: `node "${node}" runs other versions of the services, and has not yet said which` }
    }
    const lack = heard && this.lackOf(heard.catalog, call)
    if (lack === undefined) return undefined
    const cure = "Finish the deploy, so that all nodes run the same version (see synod status)"
    return { why: `node "${node}" could not apply this call: ${lack}. ${cure}`, isFinal: true }
  }

  private awaits(node: NodeId): boolean {
    const nowMs = this.with.nowMs()
    const since = this.awaitedSince.get(node) ?? nowMs
    this.awaitedSince.set(node, since)
    return nowMs - since < patienceMs
  }

  private lackOf(catalog: Catalog, { payload, procedure, service }: Call): string | undefined {
    const [theirs, own] = [catalog, this.with.own].map((services) => services.find(({ name }) => name === service))
    if (theirs === undefined) return `it has no service "${service}"`
    const kind = own?.reads !== undefined && Object.hasOwn(own.reads, procedure) ? "reads" : "payloads"
    const { [kind]: payloads, provided, version } = theirs
    if (payloads === undefined) return undefined
    const what = `its "${service}" (version ${version})`
    const text = Object.hasOwn(payloads, procedure) ? payloads[procedure] : undefined
    if (text === undefined) {
      return `${what} has no procedure "${procedure}" that ${kind === "reads" ? "only reads" : "writes"}`
    }
    // Its handler may need a value that this node's middleware does not provide, or read it in another way.
    if (provided !== undefined && JSON.stringify(provided) !== JSON.stringify(own?.provided)) {
      return `the middleware of ${what} provides other values`
    }
    if (JSON.stringify(theirs.unique) !== JSON.stringify(own?.unique)) {
      return `${what} has other unique indexes`
    }
    if (text === null || text === own?.[kind]?.[procedure]) return undefined
    const check = this.checks.get(text) ?? Catalogs.checkOf(text)
    this.checks.set(text, check)
    const problem = check(payload)
    return problem && `${what} refuses the payload of "${procedure}" (${problem.replace(/\s+/g, " ")})`
  }
}
