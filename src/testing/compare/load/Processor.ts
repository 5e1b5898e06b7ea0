/**
 * Machines on which messages take work. Each has one queue, for all that it sends and receives.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { Clock, Context, Effect } from "effect"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import { type Envelope, makeMemory, Network } from "../../../network/Network.ts"
import { makeDisk, Storage } from "../../../storage/mod.ts"
import { at } from "../at.ts"
import { type Host, membersOf } from "../cluster.ts"
import { roundTripMs, type Topology } from "../Topology.ts"
import type { Settings } from "./settings.ts"

type Costs = Pick<Settings, "batch" | "byteNanos" | "messageMicros">

/** Messages that travel as one. */
interface Frame {
  readonly envelopes: Array<Envelope>
  bytes: number
  /** Whether further messages may join. That ends when the sender begins to work on it. */
  isOpen: boolean
}

/** The work of a processor so far. */
export interface Usage {
  readonly busyMs: number
  readonly frames: number
  readonly bytes: number
}

/** Works on one frame at a time, in their order of arrival. */
export class Processor {
  private readonly queue: Array<{ readonly frame: Frame; readonly done: () => void }> = []
  private readonly costs: Costs
  private readonly timers: Timers
  private readonly clock: Clock.Clock
  private busyMs = 0
  private busyUntilMs = 0
  private frames = 0
  private bytes = 0
  private isUp = true

  constructor(costs: Costs, timers: Timers, clock: Clock.Clock) {
    this.costs = costs
    this.timers = timers
    this.clock = clock
  }

  get usage(): Usage {
    const busyMs = this.busyMs - Math.max(0, this.busyUntilMs - monotonicMs(this.clock))
    return { busyMs, frames: this.frames, bytes: this.bytes }
  }

  add(frame: Frame, done: () => void): void {
    if (this.isUp && this.queue.push({ frame, done }) === 1) this.work()
  }

  /** Loses the queue, and never sends or receives again. */
  crash(): void {
    this.isUp = false
  }

  private work(): void {
    const { done, frame } = at(this.queue, 0)
    const ms = this.costs.messageMicros / 1e3 + frame.bytes * this.costs.byteNanos / 1e6
    frame.isOpen = false
    this.frames++
    this.bytes += frame.bytes
    this.busyMs += ms
    this.busyUntilMs = monotonicMs(this.clock) + ms
    this.timers.after(ms, () => {
      if (!this.isUp) return
      this.queue.shift()
      if (this.queue.length > 0) this.work()
      done()
    })
  }
}

/** Packs the messages for one peer into frames, and passes on each new frame at once. No message waits for company. */
const framing = (batch: number, transmit: (frame: Frame) => void): (envelope: Envelope) => void => {
  let last: Frame | undefined
  return (envelope) => {
    const bytes = Buffer.byteLength(JSON.stringify(envelope.message))
    if (last?.isOpen === true && last.envelopes.length < batch) {
      last.envelopes.push(envelope)
      last.bytes += bytes
    } else {
      last = { envelopes: [envelope], bytes, isOpen: true }
      transmit(last)
    }
  }
}

/** A machine in each place. A frame passes the sender's processor, half a round trip, and the receiver's processor. */
export const machinesOf: (topology: Topology, costs: Costs) => Effect.Effect<
  { readonly hosts: ReadonlyArray<Host>; readonly processors: ReadonlyArray<Processor> }
> = Effect.fnUntraced(function* (topology, costs) {
  const [timers, clock] = [yield* Timers, yield* Clock.Clock]
  const { attach, send: deliver } = yield* makeMemory()
  const members = membersOf(topology.regions.length)
  const processors = members.map(() => new Processor(costs, timers, clock))
  const link = (from: number, to: number) =>
    framing(costs.batch, (frame) => {
      const receive = () => at(processors, to).add(frame, () => frame.envelopes.forEach(deliver))
      at(processors, from).add(frame, () => timers.after(roundTripMs(topology, from, to) / 2, receive))
    })
  const hosts = members.map((id, from): Host => {
    const links = new Map(members.map((peer, to) => [peer, link(from, to)]))
    const send = (envelope: Envelope) => links.get(envelope.to.node)?.(envelope)
    return { id, services: Context.make(Network, { attach, send }).pipe(Context.add(Storage, makeDisk().storage)) }
  })
  return { hosts, processors }
})
