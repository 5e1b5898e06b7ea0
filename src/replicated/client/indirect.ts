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
import type { Link } from "./Route.ts"
import type { Listener, Transport } from "./Transport.ts"

/** The head start of an attempt over the next. A firewall or a hung node may leave it without an answer. */
const headStartMs = 250

/** The transport to a node, given an open link that can forward. It prefers the node's own address. */
export const indirect = (node: NodeId, by: Link, transportTo: TransportTo, after: Timers["after"]): Transport => {
  const forwarded = by.transport.forwardedTo?.(node) ?? violated(`${by.address} cannot forward`)
  return { address: forwarded.address, connect: race(lookedUp(node, by, transportTo), forwarded.connect, after) }
}

type Connect = (listener: Listener) => () => void

/** Asks for the node's own address, and connects to it. In the client's network, anybody may have that address. */
const lookedUp = (node: NodeId, by: Link, transportTo: TransportTo): Connect => (listener) => {
  const pending = new InternalRequest((id) => AskStatus({ id }), () => {})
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
  by.ask(pending, { opened: () => {}, lost: () => {}, take: (_link, _pending, response) => connect(response) })
  return () => close()
}

/** Keeps the connection that opens first, as in RFC 8305. If both fail, reports the problem of the second. */
const race = (first: Connect, second: Connect, after: Timers["after"]): Connect => (listener) => {
  const running = new Map<Connect, () => void>()
  let isSecondDue = true
  let problem: Parameters<Listener["lost"]>[0] | undefined
  const stop = (connect: Connect) => {
    const close = running.get(connect)
    running.delete(connect)
    close?.()
  }
  const keepOnly = (winner?: Connect) => {
    isSecondDue = false
    cancelHeadStart()
    for (const connect of running.keys()) if (connect !== winner) stop(connect)
  }
  const start = (connect: Connect) => {
    running.set(connect, () => {})
    const close = connect({
      ...listener,
      opened: (...welcome) => {
        if (!running.has(connect)) return
        problem = undefined
        keepOnly(connect)
        listener.opened(...welcome)
      },
      lost: (why) => {
        if (!running.has(connect)) return
        stop(connect)
        if (connect === second) problem = why
        if (isSecondDue) startSecond()
        else if (running.size === 0) listener.lost(problem ?? why)
      },
    })
    if (running.has(connect)) running.set(connect, close)
    else close()
  }
  const startSecond = () => {
    isSecondDue = false
    cancelHeadStart()
    start(second)
  }
  const cancelHeadStart = after(headStartMs, startSecond)
  start(first)
  return () => keepOnly()
}

/** The same transport, with overlapping attempts where the client has no other address to turn to. */
export const balanced = (transport: Transport, isOnly: boolean, after: Timers["after"]): Transport => {
  const { address, connect, forwardedTo } = transport
  if (forwardedTo === undefined) return transport
  return {
    address,
    connect: isOnly ? overlapping(connect, after) : connect,
    forwardedTo: (node) => {
      const { address, connect } = forwardedTo(node)
      return { address, connect: overlapping(connect, after) }
    },
  }
}

/**
 * Adds spare attempts while the first one hangs, since a balancer gives each to another node. Keeps the one that opens
 * first. It fails when the first attempt does, so spare ones never delay or replace an error.
 */
const overlapping = (connect: Connect, after: Timers["after"]): Connect => (listener) => {
  const running = new Map<number, () => void>()
  let decisive = 0
  let cancelNext = () => {}
  const keepOnly = (winner?: number) => {
    cancelNext()
    for (const [attempt, close] of running) if (attempt !== winner && running.delete(attempt)) close()
  }
  const start = (attempt: number) => {
    if (attempt < maxSpareAttempts) cancelNext = after(headStartMs, () => start(attempt + 1))
    running.set(attempt, () => {})
    const close = connect({
      ...listener,
      opened: (...welcome) => {
        if (!running.has(attempt)) return
        decisive = attempt
        keepOnly(attempt)
        listener.opened(...welcome)
      },
      lost: (problem) => {
        if (!running.delete(attempt) || attempt !== decisive) return
        keepOnly()
        listener.lost(problem)
      },
    })
    if (running.has(attempt)) running.set(attempt, close)
    else close()
  }
  start(0)
  return () => keepOnly()
}
