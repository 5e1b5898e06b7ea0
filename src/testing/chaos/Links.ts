/**
 * The links between all live nodes, each through a proxy, and their faults.
 *
 * @module
 */
import { once } from "node:events"
import { connect, createServer, type Socket } from "node:net"
import { Effect, Random, type Scope } from "effect"
import { invariant, violated } from "../../internal/invariant.ts"
import type { NodeId } from "../../model/NodeId.ts"
import { withoutTwin } from "../../model/twin.ts"
import { ActiveSet } from "../simulation/ActiveSet.ts"
import { type Twin, Twins } from "../simulation/FaultyNetwork.ts"
import { type Addresses, hostname } from "./Addresses.ts"

// ---------------------------------------------------------------------------------------------------------------------
// A proxy for the connections that one node opens to another.

/**
 * A fault of one direction:
 *
 * - `Cut`: nothing arrives, not even the end of a stream or a new connection. If data was sent meanwhile it is lost,
 *   and the connection breaks once the cut ends.
 * - `Clog`: all data waits until the fault ends, and then arrives at once.
 * - `Delay`: each piece of data arrives later, by a random time between `minMs` and `maxMs`, in its order.
 */
export type LinkFault =
  | { readonly _tag: "Cut" }
  | { readonly _tag: "Clog" }
  | { readonly _tag: "Delay"; readonly minMs: number; readonly maxMs: number }

/** The data from one node to another, whichever of them opened the connection, and its active faults. */
export class Direction {
  private faults: ReadonlyArray<LinkFault> = []
  private readonly active = new ActiveSet<LinkFault>((faults) => {
    this.faults = faults
    for (const listener of [...this.listeners]) listener()
  })
  private readonly listeners = new Set<() => void>()
  private readonly chance: () => number

  /** `chance` returns a number from 0 (inclusive) to 1 (exclusive). */
  constructor(chance: () => number) {
    this.chance = chance
  }

  get isCut(): boolean {
    return this.faults.some(({ _tag }) => _tag === "Cut")
  }

  get isClogged(): boolean {
    return this.faults.some(({ _tag }) => _tag === "Clog")
  }

  /** How long a piece that is sent now is delayed: the sum of all active delays. */
  delayMs(): number {
    let sum = 0
    for (const fault of this.faults) {
      if (fault._tag === "Delay") sum += fault.minMs + (fault.maxMs - fault.minMs) * this.chance()
    }
    return sum
  }

  /** Begins a fault. Returns a function that ends it; calling it again does nothing. */
  begin(fault: LinkFault): () => void {
    return this.active.begin(fault)
  }

  /** Calls `listener` after each change. Returns a function that stops that. */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener)
    return () => void this.listeners.delete(listener)
  }
}

/** How many bytes may wait here before the proxy stops reading from the source. */
const maxWaiting = 256 * 1024

/** A piece of data, or the end of the stream. */
interface Piece {
  readonly bytes: Uint8Array | undefined
  readonly dueMs: number
}

/** Forwards everything from `source` to `target`, including its end, as the faults allow. Returns a function that stops that. */
const forward = (source: Socket, target: Socket, direction: Direction): () => void => {
  const waiting: Array<Piece> = []
  let waitingBytes = 0
  let timer: ReturnType<typeof setTimeout> | undefined
  let lacks = false

  const hand = ({ bytes }: Piece): void => {
    if (bytes === undefined) return void target.end()
    waitingBytes -= bytes.length
    const isTaken = target.write(bytes)
    if (isTaken && waitingBytes <= maxWaiting) source.resume()
    else source.pause()
  }

  /** Forwards the pieces that are due. */
  const flow = (): void => {
    clearTimeout(timer)
    if (direction.isCut) {
      lacks ||= waiting.length > 0
      return
    }
    // Data is missing from the stream. Break the connection at both ends, as if a firewall had forgotten it.
    if (lacks) return [source, target].forEach((socket) => socket.destroy())
    if (direction.isClogged) return
    for (let next = waiting[0]; next !== undefined; next = waiting[0]) {
      const leftMs = next.dueMs - performance.now()
      if (leftMs > 0) {
        timer = setTimeout(flow, Math.ceil(leftMs))
        return
      }
      waiting.shift()
      hand(next)
    }
  }

  const take = (bytes: Uint8Array | undefined): void => {
    waiting.push({ bytes, dueMs: Math.max(waiting.at(-1)?.dueMs ?? 0, performance.now() + direction.delayMs()) })
    waitingBytes += bytes?.length ?? 0
    if (waitingBytes > maxWaiting) source.pause()
    flow()
  }

  const unlisten = direction.onChange(flow)
  source.on("data", take)
  source.once("end", () => take(undefined))
  // A broken socket, for example of a killed process, ends the stream too. A second end does nothing.
  source.once("close", () => take(undefined))
  target.on("drain", () => source.resume())
  return () => {
    clearTimeout(timer)
    unlisten()
  }
}

/** Where a proxy listens and leads, and the faults of its two directions. */
export interface ProxyOptions {
  /** The proxy's own port. 0 takes any free one. */
  readonly port: number
  /** The port to which it connects now; `undefined` if it leads nowhere. */
  readonly target: () => number | undefined
  /** The direction from the node that connects. */
  readonly there: Direction
  /** The direction of the answers. */
  readonly back: Direction
}

export interface Proxy {
  readonly port: number
  /** Breaks all connections if the target has changed. */
  readonly follow: () => void
}

/** Connects to the node, and forwards data in both directions until a connection ends. */
const join = (caller: Socket, port: number, { back, there }: ProxyOptions, open: Set<Socket>): void => {
  const callee = connect({ host: hostname, port, allowHalfOpen: true })
  open.add(callee)
  const stops = [forward(caller, callee, there), forward(callee, caller, back)]
  callee.setNoDelay(true)
  // An error needs no handling here, because "close" follows.
  callee.on("error", () => {})
  const closed = (socket: Socket) => {
    open.delete(socket)
    if (!open.has(caller) && !open.has(callee)) stops.forEach((stop) => stop())
  }
  for (const socket of [caller, callee]) socket.once("close", () => closed(socket))
}

/**
 * Holds a connection whose first packets do not arrive, so it is open only at the caller's end. When the cut ends, it
 * is closed, and the caller has to open another one.
 */
const hold = (caller: Socket, { back, there }: ProxyOptions): void => {
  const look = () => {
    if (!there.isCut && !back.isCut) caller.destroy()
  }
  const unlisten = [there.onChange(look), back.onChange(look)]
  caller.once("close", () => unlisten.forEach((stop) => stop()))
}

/** Starts a proxy that listens until the scope closes. */
export const listen: (options: ProxyOptions) => Effect.Effect<Proxy, never, Scope.Scope> = Effect.fnUntraced(
  function* (options) {
    const open = new Set<Socket>()
    const breakAll = () => open.forEach((socket) => socket.destroy())
    let target = options.target()
    const server = createServer({ allowHalfOpen: true, noDelay: true }, (caller) => {
      open.add(caller)
      caller.on("error", () => {})
      caller.once("close", () => open.delete(caller))
      if (options.there.isCut || options.back.isCut) hold(caller, options)
      else if (target === undefined) caller.destroy()
      else join(caller, target, options, open)
    })
    const close = Effect.sync(() => {
      server.close()
      breakAll()
    })
    yield* Effect.acquireRelease(
      Effect.promise(() => once(server.listen(options.port, hostname), "listening")),
      () => close,
    )
    const address = server.address()
    invariant(address !== null && typeof address !== "string", "a proxy has no port")
    const follow = () => {
      if (options.target() !== target) breakAll()
      target = options.target()
    }
    return { port: address.port, follow }
  },
)

// ---------------------------------------------------------------------------------------------------------------------
// All links.

/** A link from one node to another. */
export type Link = readonly [from: NodeId, to: NodeId]

/** The links between nodes, each through a proxy. A twin shares the links of its node, and their faults. */
export interface Links {
  /** Every link. */
  readonly all: ReadonlyArray<Link>
  /** Begins a fault on these links, whichever node opened the connections. Returns a function that ends it. */
  readonly hinder: (links: ReadonlyArray<Link>, fault: LinkFault) => () => void
  /** Connects the peers that see a twin to it, and no longer to its node. Returns a function that ends that. */
  readonly divert: (fault: Twin) => () => void
}

/** Starts the proxies. They stop when the scope closes. */
export const make: (addresses: Addresses) => Effect.Effect<Links, never, Scope.Scope> = Effect.fnUntraced(
  function* (addresses) {
    const random = yield* Random.Random
    const { nodes, routes } = addresses
    const all = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to): Link => [from, to]))
    const directions = new Map(
      all.map(([from, to]) => [`${from} ${to}`, new Direction(() => random.nextDoubleUnsafe())]),
    )
    const direction = (from: NodeId, to: NodeId): Direction =>
      directions.get(`${withoutTwin(from)} ${withoutTwin(to)}`) ?? violated(`there is no link from ${from} to ${to}`)
    const twins = new Twins()
    const proxies = yield* Effect.forEach(routes, (route) => {
      const { from, side, to } = route
      return listen({
        port: addresses.ofProxy(route),
        target: () => twins.receivers(from, to).map((copy) => addresses.of(copy, side))[0],
        there: direction(from, to),
        back: direction(to, from),
      })
    })
    const diversions = new ActiveSet<Twin>((active) => {
      twins.set(active)
      for (const proxy of proxies) proxy.follow()
    })
    return {
      all,
      hinder: (hindered, fault) => {
        const ends = hindered.map(([from, to]) => direction(from, to).begin(fault))
        return () => {
          for (const end of ends) end()
        }
      },
      divert: (fault) => diversions.begin(fault),
    }
  },
)
