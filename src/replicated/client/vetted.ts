/**
 * A transport that opens only to the nodes of the right cluster.
 *
 * @module
 */
import type { Identity } from "../../model/Identity.ts"
import { AskStatus } from "../wire/messages.ts"
import type { Transport } from "./Transport.ts"

/**
 * Judges the cluster that a node names. It calls `verdict` once, now or later, with the reason if the node must not be
 * used. It returns a function that cancels its work.
 */
export type Judge = (
  cluster: Identity | undefined,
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
  connect: ({ lost, opened, responded, silent }) => {
    let isOver = false
    let cancel: (() => void) | void
    let disconnect: (() => void) | undefined
    const end = () => {
      isOver = true
      cancel?.()
    }
    const vet = (cluster: Identity | undefined, admit: () => void) => {
      cancel = judge(cluster, (problem) => {
        if (isOver) return
        if (problem === undefined) return admit()
        end()
        disconnect?.()
        lost(problem)
      })
    }
    const close = connect({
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
      silent,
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
