/**
 * Keeps a client to one cluster, whoever answers at its addresses.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import { describeReported, maySucceed } from "../../model/clusters.ts"
import * as Identity from "../../model/Identity.ts"
import { AskStatus } from "../wire/messages.ts"
import { cureOfBalancer } from "../wire/wording.ts"
import type { TokenRefused } from "./errors.ts"
import type { Transport } from "./Transport.ts"

/** A name does not tell clusters apart that share it. */
const howToChoose = (cluster: Identity.Identity, rivals: ReadonlyArray<Identity.Identity>): string => {
  if (rivals.every(({ name }) => name !== cluster.name)) return `name it (option "cluster"; synod: --cluster)`
  const flags = new Set([cluster, ...rivals].map(({ id, name }) => `--cluster ${id ?? name}`))
  return `its id, since they have the same name (option "cluster"; synod: ${[...flags].join(" or ")})`
}

/**
 * Chooses the client's cluster, and refuses the nodes of all others. Before it chooses, it looks at all addresses. It
 * moves to a cluster that was restored from the chosen one, or from an ancestor of it, only if no address answers for the
 * chosen one any more.
 */
export class ClusterGuard {
  private chosen: Identity.Identity | undefined
  private refusal: { readonly address: string; readonly problem: string } | undefined
  private readonly transports = new Map<string, Transport>()
  /** The addresses of nodes that were refused only because they do not know their cluster's id yet. */
  private readonly undecided = new Set<string>()
  /** The addresses at which the latest connection found a node that runs, but was refused by either side. */
  private readonly refused = new Set<string>()
  /** The ids of the clusters that it has moved away from. It never goes back. */
  private readonly left = new Set<Identity.Identity["id"]>()
  private readonly wanted: string | undefined
  private readonly after: Timers["after"]
  private readonly addresses: () => ReadonlyArray<string>
  private readonly onRestore: () => void

  /**
   * `wanted` is the name or the id of the cluster, if the user gave one. `addresses` are those that the client uses now.
   * `onRestore` is called when the client moves to a restored cluster.
   */
  constructor(
    wanted: string | undefined,
    after: Timers["after"],
    addresses: () => ReadonlyArray<string>,
    onRestore: () => void,
  ) {
    this.onRestore = onRestore
    this.wanted = wanted
    this.after = after
    this.addresses = addresses
  }

  /** Wraps a transport so that it connects only to nodes of the client's cluster. */
  guarded(transport: Transport): Transport {
    this.transports.set(transport.address, transport)
    const { address, connect } = vetted(transport, (cluster, verdict) =>
      this.judge(address, cluster, (problem) => {
        this.note(address, cluster, problem)
        verdict(problem)
      }))
    const { forwardedTo } = transport
    return {
      address,
      forwardedTo: forwardedTo && ((node) => this.guarded(forwardedTo(node))),
      connect: (listener) => {
        this.refused.delete(address)
        return connect({
          ...listener,
          lost: (problem) => {
            if (typeof problem !== "string") this.refused.add(address)
            listener.lost(this.explain(address, problem))
          },
        })
      },
    }
  }

  /** Whether a node runs at this address, but is of another cluster or does not take the client's token. */
  isRefused(address: string): boolean {
    return this.refused.has(address)
  }

  /** The unguarded transport to a node that may well be of the client's cluster. Use it only to show the node's status. */
  toUndecided(address: string): Transport | undefined {
    return this.undecided.has(address) ? this.transports.get(address) : undefined
  }

  private note(address: string, cluster: Identity.Identity | undefined, problem: string | undefined): void {
    this.refusal = problem === undefined ? undefined : { address, problem }
    if (problem !== undefined) this.refused.add(address)
    if (problem !== undefined && cluster?.id === null && cluster.name === this.chosen?.name) this.undecided.add(address)
    else this.undecided.delete(address)
  }

  /** A caller sees only the latest problem. A node that is down must not hide why the client has found no cluster. */
  private explain(address: string, problem: string | TokenRefused): string | TokenRefused {
    const { chosen, refusal } = this
    if (chosen !== undefined || refusal === undefined || refusal.address === address) return problem
    return typeof problem === "string" ? `${problem}; ${refusal.address}: ${refusal.problem}` : problem
  }

  private judge(address: string, ...[cluster, verdict]: Parameters<Judge>): ReturnType<Judge> {
    if (cluster === undefined || !this.isWanted(cluster) || !this.isCandidate(cluster)) {
      return verdict(this.problemWith(cluster))
    }
    const addresses = this.addresses()
    const others = [...this.transports.values()].filter((other) =>
      other.address !== address && addresses.includes(other.address)
    )
    // An id leaves no doubt.
    return survey(cluster.id === this.wanted ? [] : others, this.after, (found) => {
      const seen = new Map([[address, cluster] as const, ...found].filter(([, cluster]) => this.isWanted(cluster)))
      verdict(this.isCandidate(cluster) ? this.choose(cluster, seen, addresses.length) : this.problemWith(cluster))
    })
  }

  private isWanted({ id, name }: Identity.Identity): boolean {
    return this.wanted === undefined || this.wanted === name || this.wanted === id
  }

  /** Whether the client could choose this cluster. */
  private isCandidate(cluster: Identity.Identity): boolean {
    const { chosen } = this
    if (chosen === undefined) return true
    if (chosen.id === null) return cluster.name === chosen.name && cluster.id !== null
    return maySucceed(cluster, chosen, this.left)
  }

  private problemWith(cluster: Identity.Identity | undefined): string | undefined {
    const { chosen, wanted } = this
    if (wanted !== undefined && (cluster === undefined || !this.isWanted(cluster))) {
      return `it belongs to ${describeReported(cluster)}, not to "${wanted}": ` +
        'correct the option "cluster" (synod: --cluster), or the address'
    }
    const problem = chosen && Identity.mismatch(chosen, cluster)
    const mayBeBalanced = this.addresses().length === 1 && cluster !== undefined && cluster.name !== chosen?.name
    return problem && mayBeBalanced ? `${problem}. ${cureOfBalancer}` : problem
  }

  /** Chooses a cluster, unless the clusters that were seen at the other addresses speak against it. */
  private choose(
    cluster: Identity.Identity,
    seen: ReadonlyMap<string, Identity.Identity>,
    addresses: number,
  ): string | undefined {
    const { chosen } = this
    const rivals = [...seen].filter(([, other]) => !Identity.mayBeSame(cluster, other))
    if (chosen !== undefined && chosen.id !== null) {
      if (rivals.some(([, { id }]) => id === chosen.id)) return Identity.mismatch(chosen, cluster)
      this.left.add(chosen.id)
      this.onRestore()
    } else if (rivals.length > 0) {
      const isRelated = rivals.some(([, other]) =>
        Identity.descendsFrom(cluster, other) || Identity.descendsFrom(other, cluster)
      )
      const count = [...seen.values()].filter(({ id }) => id !== null && id === cluster.id).length
      if (isRelated || 2 * count <= addresses) {
        const list = rivals.map(([address, other]) => `${address} to ${Identity.describe(other)}`).join(", ")
        return `it belongs to ${Identity.describe(cluster)}, but ${list}: give the addresses of one cluster, or ` +
          howToChoose(cluster, rivals.map(([, other]) => other))
      }
    }
    this.chosen = cluster
    return undefined
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// A transport that opens only to the nodes of the right cluster.

/**
 * Judges the cluster that a node names. It calls `verdict` once, now or later, with the reason if the node must not be
 * used. It returns a function that cancels its work.
 */
type Judge = (
  cluster: Identity.Identity | undefined,
  verdict: (problem: string | undefined) => void,
) => (() => void) | void

/** Links number their requests from 1. */
const ownRequest = 0

/**
 * Sends a node nothing before it is judged. A node whose cluster has no id yet is judged again when it learns the id. The
 * result names no cluster, so nobody judges it twice.
 */
export const vetted = ({ address, connect }: Transport, judge: Judge): Transport => ({
  address,
  connect: ({ lost, opened, responded, ...others }) => {
    let isOver = false
    let cancel: (() => void) | void
    let disconnect: (() => void) | undefined
    const end = () => {
      isOver = true
      cancel?.()
    }
    const vet = (cluster: Identity.Identity | undefined, admit: () => void) => {
      cancel = judge(cluster, (problem) => {
        if (isOver) return
        if (problem === undefined) return admit()
        end()
        disconnect?.()
        lost(problem)
      })
    }
    const close = connect({
      ...others,
      opened: (node, send, cluster) =>
        vet(cluster, () => {
          if (cluster?.id === null) send(AskStatus({ id: ownRequest, onceIdentified: true }))
          opened(node, send)
        }),
      responded: (response) => {
        if (isOver) return
        if (response.id !== ownRequest) responded(response)
        else if (response._tag === "Status") vet(response.cluster, () => {})
      },
      lost: (problem) => {
        if (isOver) return
        end()
        lost(problem)
      },
    })
    // A connection may be refused before `connect` has returned.
    if (isOver) close()
    else disconnect = close
    return () => {
      end()
      disconnect?.()
    }
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// Finds out which clusters answer at some addresses.

/**
 * How long to wait for nodes that neither answer nor refuse: briefly if they are fewer than those that have answered. It
 * delays a client's first call by as much.
 */
const [briefMs, longMs] = [200, 1000]

/**
 * Connects to each address once, and sends nothing. Calls `done` with the clusters by their addresses, unless the
 * returned function is called first. The caller has had an answer from one more node.
 */
const survey = (
  transports: ReadonlyArray<Transport>,
  after: Timers["after"],
  done: (found: ReadonlyMap<string, Identity.Identity>) => void,
): () => void => {
  const found = new Map<string, Identity.Identity>()
  const pending = new Set(transports)
  const ends: Array<() => void> = []
  let state: "connecting" | "waiting" | "over" = "connecting"
  const cancel = () => {
    state = "over"
    for (const end of ends.splice(0)) end()
  }
  const finish = () => {
    cancel()
    done(found)
  }
  let isBriefOver = false
  const finishIfEnough = () => {
    if (state === "waiting" && (pending.size === 0 || (isBriefOver && pending.size <= found.size))) finish()
  }
  for (const transport of transports) {
    const settle = (cluster?: Identity.Identity) => {
      if (cluster !== undefined) found.set(transport.address, cluster)
      pending.delete(transport)
      finishIfEnough()
    }
    ends.push(transport.connect({
      opened: (_node, _send, cluster) => settle(cluster),
      lost: () => settle(),
      responded: () => {},
      silent: () => {},
    }))
  }
  state = "waiting"
  if (pending.size > 0) {
    ends.push(
      after(longMs, finish),
      after(briefMs, () => {
        isBriefOver = true
        finishIfEnough()
      }),
    )
  }
  finishIfEnough()
  return cancel
}
