/**
 * The host of a page's client in a simulated world. Its one address is a balancer in front of some nodes, and each of those
 * forwards a socket as a deployed node does.
 *
 * @module
 */
import { Clock, Context, Effect, Random } from "effect"
import { SynodError } from "../../client/errors.ts"
import type { Host, Socket, SocketListener } from "../../client/Host.ts"
import { Timers } from "../../internal/time/Timers.ts"
import type { Identity } from "../../model/Identity.ts"
import { NodeId } from "../../model/NodeId.ts"
import { type Directory, merge } from "../../model/Partition.ts"
import type * as View from "../../model/View.ts"
import { forwardingName } from "../../partitions/names.ts"
import type { TransportTo } from "../../replicated/client/Discovery.ts"
import type { Listener, Transport } from "../../replicated/client/Transport.ts"
import { AskStatus, type Request, type Response } from "../../replicated/wire/messages.ts"

/** The nodes behind an address, and the way to those that they know of. */
export interface Front {
  readonly transports: ReadonlyArray<Transport>
  readonly transportTo: TransportTo
}

/** Makes a host in front of a test cluster. Its layer provides this without saying so. */
export class PageHosts extends Context.Service<PageHosts, Effect.Effect<Host>>()("@synod/synod/testing/PageHosts") {}

/** The id of the balancer's own requests. It lies between those of a client and those of its renewals. */
const statusId = 2 ** 51

/** What a balancer and the nodes behind it know of addresses. */
class Balancer {
  private view: View.View | undefined
  private directory: Directory = []
  private readonly front: Front
  private readonly random: () => number

  constructor(front: Front, random: () => number) {
    this.front = front
    this.random = random
  }

  /** Its operator keeps it up to date with the members. */
  choose(): Transport | undefined {
    const { transports, transportTo } = this.front
    const isBehindAnother = transports.some(({ forwardedTo }) => forwardedTo !== undefined)
    const members = isBehindAnother ? [] : this.view?.members.flatMap((one) => transportTo(one) ?? []) ?? []
    return this.oneOf(members.length > 0 ? members : transports)
  }

  /** Where a node forwards a socket with this name. */
  forwardTo(via: string): Transport | undefined {
    const ofPartitions = this.directory.flatMap(({ from, members }) =>
      members.filter(({ node }) => via === forwardingName(from, node) || via === forwardingName(from, ""))
    )
    const contact = this.view?.members.find(({ node }) => node === via) ?? this.oneOf(ofPartitions)
    return contact && this.front.transportTo(contact)
  }

  learnView(view: View.View): void {
    if (view.number > (this.view?.number ?? -1)) this.view = view
  }

  learnDirectory(response: Response): void {
    if (response._tag !== "Unavailable" || response.moved === undefined) return
    this.directory = merge(this.directory, response.moved.directory)
  }

  private oneOf<A>(all: ReadonlyArray<A>): A | undefined {
    return all[Math.floor(this.random() * all.length)]
  }
}

/** A socket with one hop, or with two if it is forwarded. It breaks if either does. */
class SimulatedSocket implements Socket {
  send: (request: Request) => void = () => {}
  private readonly hops: Array<() => void> = []
  private isOver = false
  private readonly balancer: Balancer
  private readonly listener: SocketListener
  private readonly soon: Host["soon"]

  constructor(balancer: Balancer, via: string | undefined, listener: SocketListener, soon: Host["soon"]) {
    this.balancer = balancer
    this.listener = listener
    this.soon = soon
    const first = balancer.choose()
    const forwarded = via === undefined ? undefined : first?.forwardedTo?.(NodeId.make(via))
    this.enter(forwarded ?? first, forwarded === undefined ? via : undefined)
  }

  close(): void {
    this.isOver = true
    // What was sent last still leaves.
    this.soon(() => this.hops.splice(0).forEach((closeHop) => closeHop()))
  }

  /** Connects to the node behind the balancer, which knows its members by then. */
  private enter(transport: Transport | undefined, via: string | undefined): void {
    let sendHere: (request: Request) => void = () => {}
    let onKnown: (() => void) | undefined
    const responded = (response: Response) => {
      if (response.id !== statusId) return this.receive(response)
      if (response._tag === "Status" && response.view !== undefined) {
        this.balancer.learnView(response.view)
        sendHere(AskStatus({ id: statusId, afterView: response.view.number }))
      }
      onKnown?.()
      onKnown = undefined
    }
    const opened: Listener["opened"] = (node, send, cluster) => {
      sendHere = send
      send(AskStatus({ id: statusId }))
      if (via === undefined || via === node) this.open(node, send, cluster)
      else onKnown = () => this.forward(via)
    }
    this.hop(transport, { opened, responded })
  }

  private forward(via: string): void {
    this.hop(this.balancer.forwardTo(via), {
      opened: (...welcome) => this.open(...welcome),
      responded: (response) => this.receive(response),
    })
  }

  private hop(transport: Transport | undefined, { opened, responded }: Pick<Listener, "opened" | "responded">): void {
    const lost = (problem: unknown) =>
      this.later(() => {
        this.close()
        this.listener.lost(new SynodError("Unavailable", `${transport?.address}: ${problem}`))
      })
    if (transport === undefined) return lost("no node of that name is known")
    this.hops.push(transport.connect({
      opened: (...welcome) => this.later(() => opened(...welcome)),
      responded: (response) => this.later(() => responded(response)),
      lost,
      // The client must notice silence by itself.
      silent: () => {},
      outwaitsSilence: () => true,
    }))
  }

  private open(node: string, send: Socket["send"], cluster?: Identity): void {
    this.send = send
    this.listener.opened(node, cluster)
  }

  private receive(response: Response): void {
    this.balancer.learnDirectory(response)
    this.listener.received(response)
  }

  private later(run: () => void): void {
    this.soon(() => this.isOver ? undefined : run())
  }
}

/** Makes a host with the time and the chance of this world. Its device never sleeps. */
export const pageHost: (front: Front) => Effect.Effect<Host> = Effect.fnUntraced(function* (front) {
  const { after } = yield* Timers
  const clock = yield* Clock.Clock
  const dice = yield* Random.Random
  const random = () => dice.nextDoubleUnsafe()
  const balancer = new Balancer(front, random)
  // Timers of one moment may fire in any order, but messages keep theirs.
  const due: Array<() => void> = []
  const soon: Host["soon"] = (run) => {
    if (due.push(run) === 1) after(0, () => due.splice(0).forEach((one) => one()))
  }
  return {
    connect: (via, listener) => new SimulatedSocket(balancer, via, listener, soon),
    after,
    soon,
    nowMs: () => clock.currentTimeMillisUnsafe(),
    random,
    onWake: () => () => {},
    isHidden: () => false,
    closed: () => Promise.resolve(),
  }
})
