/**
 * While the log holds commands, every node must be able to run each call. So during a deploy, the leader refuses those that
 * another node could not apply.
 *
 * @module
 */
import type { NodeId } from "../../../model/NodeId.ts"
import * as View from "../../../model/View.ts"
import type { Call } from "../../machine/Batch.ts"
import * as Catalogs from "../../machine/service/catalog.ts"
import type { Catalog } from "../../wire/Status.ts"
import type { Refusal } from "../Engine.ts"
import type { CommonServices, Heard } from "../peers/versions.ts"

/** Why another node could not apply a call. */
type Lack = string | { readonly code: "NoProcedure"; readonly text: string }

/** Calls wait so long for the catalog of a member. If it has failed since it connected, it must not hold them up. */
const catalogTimeoutMs = 5000

/** Compares calls with the catalogs of the other nodes. */
export class CommonCalls {
  /** Since when calls have waited for a node's catalog, and what the node had said by then. */
  private readonly awaited = new Map<NodeId, { readonly sinceMs: number; readonly heard: Heard | undefined }>()
  private readonly checks = new Map<string, Catalogs.PayloadCheck>()
  private readonly services: CommonServices

  constructor(services: CommonServices) {
    this.services = services
  }

  /** Refuses a call that a member or a learner could not apply. */
  refusalOf(call: Call): Refusal | undefined {
    const { digests } = this.services.with
    for (const [node, digest] of digests) {
      const refusal = this.refusalAt(node, digest, call)
      if (refusal !== undefined) return refusal
    }
    for (const node of this.services.heard.keys()) {
      const refusal = digests.has(node) ? undefined : this.refusalAt(node, undefined, call)
      if (refusal !== undefined) return refusal
    }
    return undefined
  }

  private refusalAt(node: NodeId, digest: number | undefined, call: Call): Refusal | undefined {
    const view = digest === this.services.digest ? undefined : this.services.with.view()
    if (view === undefined || !View.lists(view, node)) return undefined
    const heard = this.services.heard.get(node)
    // The node may have restarted with other services since it was heard.
    const isUnheard = heard === undefined || (heard.digest !== undefined && heard.digest !== digest)
    if (isUnheard && View.find(view.members, node) !== undefined && this.awaits(node, heard)) {
      return { why: `node "${node}" runs other versions of the services, and has not yet said which` }
    }
    const lack = heard && this.lackOf(heard.catalog, call)
    if (lack === undefined) return undefined
    const cure = "Finish the deploy, so that all nodes run the same version (see synod status)"
    const { code, text } = typeof lack === "string" ? { code: "Refused", text: lack } : lack
    return { why: `node "${node}" could not apply this call: ${text}. ${cure}`, isFinal: true, code }
  }

  private awaits(node: NodeId, heard: Heard | undefined): boolean {
    const [nowMs, last] = [this.services.with.nowMs(), this.awaited.get(node)]
    const sinceMs = last !== undefined && last.heard === heard ? last.sinceMs : nowMs
    this.awaited.set(node, { sinceMs, heard })
    return nowMs - sinceMs < catalogTimeoutMs
  }

  private lackOf(catalog: Catalog, { payload, procedure, service }: Call): Lack | undefined {
    const [theirs, own] = [catalog, this.services.with.own].map((services) =>
      services.find(({ name }) => name === service)
    )
    if (theirs === undefined) return `it has no service "${service}"`
    const kind = own?.reads !== undefined && Object.hasOwn(own.reads, procedure) ? "reads" : "payloads"
    const { [kind]: payloads, provided, version } = theirs
    if (payloads === undefined) return undefined
    const what = `its "${service}" (version ${version})`
    const text = Object.hasOwn(payloads, procedure) ? payloads[procedure] : undefined
    if (text === undefined) {
      const does = kind === "reads" ? "only reads" : "writes"
      return { code: "NoProcedure", text: `${what} has no procedure "${procedure}" that ${does}` }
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
