/**
 * Keeps a client away from nodes that do not have its keys. If more of them say so than may lie, the client's keys are
 * wrong, and its requests fail at once.
 *
 * @module
 */
import { Effect, Result } from "effect"
import * as Identity from "../../../model/Identity.ts"
import { NodeId } from "../../../model/NodeId.ts"
import { Invalid } from "../../wire/messages.ts"
import type { ReplicatedClientService } from "../ReplicatedClientService.ts"
import type { Listener, Transport } from "../Transport.ts"
import { vetted } from "../vetted.ts"
import type { Dependencies } from "./Dependencies.ts"

const cure = `give the client that cluster's keys.json, unchanged (option "keys"; synod: SYNOD_KEYS or --keys)`

/** The problem with one such node. */
export const otherKeys = `it has other keys than this client: check the address and the node's "publicKeys", or ${cure}`

const wrongKeys = `this client's keys are not those of the cluster at its addresses: check the addresses, or ${cure}`

/** Why a client must not use a node of this cluster; `undefined` if it may. */
export const problemWith = (
  { signatories, wanted }: Dependencies,
  cluster: Identity.Identity | undefined,
): string | undefined => {
  if (cluster?.id !== signatories.id) return otherKeys
  return wanted === undefined || wanted === cluster.id || wanted === cluster.name
    ? undefined
    : `it belongs to ${Identity.describe(cluster)}, not to "${wanted}": correct the option "cluster" (synod: --cluster)`
}

/** After this time, the client asks the nodes again. */
const refusalMs = 1000

/** Opens a connection that refuses every request because of the keys. Returns a function that closes it. */
export const refuse = ({ lost, opened, responded }: Listener, { after }: Dependencies): () => void => {
  const cancel = after(refusalMs, () => lost(wrongKeys))
  opened(NodeId.make("nobody"), ({ _tag, id }) => {
    if (_tag !== "AwaitLeader" && _tag !== "Unwatch") responded(Invalid({ id, problem: wrongKeys }))
  })
  return cancel
}

/** Guards the transports of a client that asks one node at a time. */
export class Guard {
  /** Why the latest node at each address must not be used. */
  private readonly problems = new Map<string, string | undefined>()
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  guarded(transport: Transport): Transport {
    const { address, connect } = vetted(transport, (cluster, verdict) => {
      this.problems.set(address, problemWith(this.with, cluster))
      verdict(this.problems.get(address))
    })
    return {
      address,
      connect: (listener) => {
        let endRefusal = () => {}
        this.problems.delete(address)
        const close = connect({
          ...listener,
          lost: (problem) => {
            if (problem === otherKeys && this.areKeysWrong) endRefusal = refuse(listener, this.with)
            else listener.lost(problem)
          },
        })
        return () => {
          close()
          endRefusal()
        }
      },
    }
  }

  /** Marks the nodes that run, but must not be used. */
  marked(status: ReplicatedClientService["status"]): ReplicatedClientService["status"] {
    return Effect.map(
      status,
      (nodes) =>
        nodes.map((node) =>
          Result.isFailure(node.status) && this.problems.get(node.address) !== undefined
            ? { ...node, isRefused: true }
            : node
        ),
    )
  }

  private get areKeysWrong(): boolean {
    return [...this.problems.values()].filter((problem) => problem === otherKeys).length > this.with.signatories.faulty
  }
}
