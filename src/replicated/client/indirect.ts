/**
 * Reaches a node that is at none of the client's addresses, with the help of one that is, and gets past a hung node
 * behind a balancer.
 *
 * @module
 */
import { violated } from "../../internal/invariant.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { NodeId } from "../../model/NodeId.ts"
import * as View from "../../model/View.ts"
import { AskStatus, type Response } from "../wire/messages.ts"
import type { TransportTo } from "./Discovery.ts"
import { maxSpareAttempts } from "./limits.ts"
import { InternalRequest } from "./PendingRequest.ts"
import type { Link } from "./Link.ts"
import type { Listener, Transport } from "./Transport.ts"

/** The head start of an attempt over the next. A firewall or a hung node may leave it without an answer. */
const headStartMs = 250

/** The transport to a node, given an open link that can forward. It prefers the node's own address. */
export const indirect = (node: NodeId, by: Link, transportTo: TransportTo, after: Timers["after"]): Transport => {
  const forwarded = by.transport.forwardedTo?.(node) ?? violated(`${by.address} cannot forward`)
  return { address: forwarded.address, connect: race([lookedUp(node, by, transportTo), forwarded.connect], [], after) }
}

type Connect = (listener: Listener) => () => void

/** Asks for the node's own address, and connects to it. In the client's network, anybody may have that address. */
const lookedUp = (node: NodeId, by: Link, transportTo: TransportTo): Connect => (listener) => {
  const pending = new InternalRequest((id) => AskStatus({ id }))
  let close = () => pending.end()
  const connect = (response: Response) => {
    const { cluster, view } = response._tag === "Status" ? response : {}
    const contact = view && View.find(view.members, node)
    const [transport, id] = [contact && transportTo(contact), cluster?.id]
    if (transport === undefined || typeof id !== "string") return listener.lost("its address is unknown")
    const opened: Listener["opened"] = (found, send, cluster) =>
      found === node && cluster?.id === id ? listener.opened(node, send) : listener.lost("it is another node")
    close = transport.connect({ ...listener, opened }, id)
  }
  by.ask(pending, { take: (_link, _pending, response) => connect(response) })
  return () => close()
}

/** Wraps a transport so that its attempts overlap where the client has no other address to turn to. */
export const balanced = (transport: Transport, isOnly: boolean, after: Timers["after"]): Transport => {
  const { forwardedTo } = transport
  if (forwardedTo === undefined) return transport
  const { address, connect } = isOnly ? overlapping(transport, after) : transport
  return { address, connect, forwardedTo: (node) => overlapping(forwardedTo(node), after) }
}

/** Adds spare attempts while the first one hangs, since a balancer gives each to another node. */
const overlapping = ({ address, connect }: Transport, after: Timers["after"]): Transport => ({
  address,
  connect: race([connect], Array.from({ length: maxSpareAttempts }, () => connect), after),
})

/**
 * Starts one attempt after the other, and keeps the connection that opens first, as in RFC 8305. It fails when all `ways`
 * have, with the problem of the last one. So `spares` never delay or replace an error.
 */
export const race =
  (ways: ReadonlyArray<Connect>, spares: ReadonlyArray<Connect>, after: Timers["after"]): Connect => (listener) => {
    const attempts = [...ways, ...spares]
    const running = new Map<number, () => void>()
    const problems = new Map<number, Parameters<Listener["lost"]>[0]>()
    let started = 0
    let winner: number | undefined
    let cancelNext = () => {}
    const stop = (attempt: number) => {
      const close = running.get(attempt)
      running.delete(attempt)
      close?.()
    }
    const keepOnly = (kept?: number) => {
      cancelNext()
      for (const attempt of running.keys()) if (attempt !== kept) stop(attempt)
    }
    const listenerOf = (attempt: number): Listener => ({
      ...listener,
      opened: (...welcome) => {
        if (!running.has(attempt)) return
        winner = attempt
        keepOnly(attempt)
        listener.opened(...welcome)
      },
      lost: (problem) => {
        if (!running.has(attempt)) return
        stop(attempt)
        if (attempt === winner) return listener.lost(problem)
        problems.set(attempt, problem)
        if (started < ways.length) return startNext()
        const last = problems.get(ways.length - 1)
        if (last === undefined || !ways.every((_, way) => problems.has(way))) return
        keepOnly()
        listener.lost(last)
      },
    })
    const startNext = (): void => {
      const attempt = started++
      const connect = attempts[attempt] ?? violated("a race has no further attempt")
      cancelNext()
      if (started < attempts.length) cancelNext = after(headStartMs, startNext)
      running.set(attempt, () => {})
      const close = connect(listenerOf(attempt))
      if (running.has(attempt)) running.set(attempt, close)
      else close()
    }
    startNext()
    return () => keepOnly()
  }
