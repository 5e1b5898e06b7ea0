/**
 * Sends messages to one peer.
 *
 * @module
 */
import { type Context, Effect } from "effect"
import { Buffer } from "node:buffer"
import { bindMetric } from "../../internal/bindMetric.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Recorder } from "../../model/Trace.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Envelope } from "../contract.ts"
import { CoalescingDelay } from "./CoalescingDelay.ts"
import type { Connection } from "./Connection.ts"
import { haveSameRoute, IdleSend } from "./IdleSend.ts"
import * as metrics from "./metrics.ts"
import { Queue, type Waiting } from "./Queue.ts"
import type { Settings } from "./settings.ts"
import type { Warn } from "./throttledWarnings.ts"
import { type Encoder, overhead } from "./Wire.ts"

/** What all peers of a node share. */
export interface Shared {
  readonly settings: Settings
  readonly context: Context.Context<never>
  readonly recorder: Recorder
  readonly warn: Warn
  readonly encoder: Encoder
  readonly timers: Timers
}

/** The part of a connection that a peer needs. */
type Sender = Pick<Connection, "send">

/** A frame takes no more datagrams beyond this size, because its receiver does nothing else while it reads one. */
const fullFrameBytes = 2 ** 20

/**
 * Sends datagrams to a peer, and drops those that do not fit.
 *
 * All datagrams of one turn of the event loop leave in one frame, together with low-priority ones that were waiting.
 * The next frame leaves once the last one is written, with all that was queued meanwhile. So a slow peer fills its own
 * bounded queue, and delays no other. Without a connection, every datagram is dropped at once: it would be out of date
 * when the peer is back.
 */
export class Peer {
  readonly node: NodeId
  private readonly shared: Shared
  private readonly queue: Queue
  private connection: Sender | undefined
  private onSeen: (() => void) | undefined
  private isWriting = false
  private isScheduled = false
  private readonly idleSend: IdleSend
  private readonly coalescing: CoalescingDelay
  private readonly notConnected
  private readonly overflowed
  private readonly tooLarge
  private readonly countFrames
  private readonly countBytes
  private readonly connected

  constructor(node: NodeId, shared: Shared) {
    this.node = node
    this.shared = shared
    this.queue = new Queue(shared.settings.queuedBytes, shared.settings.queuedDatagrams)
    this.idleSend = new IdleSend(shared.timers, (envelope) => this.enqueue(envelope))
    this.coalescing = new CoalescingDelay(shared.settings, shared.timers, () => this.write())
    this.notConnected = metrics.dropped(node, "NotConnected")
    this.overflowed = metrics.dropped(node, "Overflow")
    this.tooLarge = metrics.dropped(node, "TooLarge")
    this.countFrames = bindMetric(metrics.frames(node, "out"), shared.context)
    this.countBytes = bindMetric(metrics.bytes(node, "out"), shared.context)
    this.connected = metrics.connected(node)
    for (const metric of [this.notConnected, this.overflowed, this.tooLarge, this.connected]) {
      metric.updateUnsafe(0, shared.context)
    }
  }

  get isConnected(): boolean {
    return this.connection !== undefined
  }

  /** Waits until the peer connects to this node, which shows that it is running. */
  readonly untilSeen: Effect.Effect<void> = Effect.callback((resume) => {
    this.onSeen = () => resume(Effect.void)
    return Effect.sync(() => {
      this.onSeen = undefined
    })
  })

  /** The peer has connected to this node. */
  seen(): void {
    this.onSeen?.()
  }

  /** Uses a connection whose handshake is finished, also for datagrams that were queued for an earlier one. */
  open(connection: Sender): void {
    this.connection = connection
    this.connected.updateUnsafe(1, this.shared.context)
    // A frame that is being written belongs to the old connection, whose callback is ignored.
    this.isWriting = false
    this.write()
  }

  /** The connection has ended. Everything that was queued for it is lost. */
  close(connection: Sender): void {
    // If the peer has moved, a newer connection has already taken its place.
    if (connection !== this.connection) return
    this.connection = undefined
    this.connected.updateUnsafe(0, this.shared.context)
    this.coalescing.cancel()
    const held = this.idleSend.take()
    for (const datagram of this.queue.clear()) this.lose(datagram, this.notConnected, "the connection broke")
    if (held !== undefined) this.lose(held, this.notConnected, "the connection broke")
  }

  /** Sends or drops a datagram at once. One with `whenQuiet` is sent later, unless another replaces it. */
  send(envelope: Envelope): void {
    if (this.connection === undefined) return this.lose(envelope, this.notConnected, "not connected")
    const waits = envelope.whenQuiet === true
    const held = waits ? this.idleSend.hold(envelope) : this.idleSend.take()
    if (held !== undefined) {
      if (haveSameRoute(held, envelope)) {
        this.shared.recorder?.({ _tag: "Lost", ...held, why: "another followed soon" })
      } else this.enqueue(held)
    }
    if (!waits) this.enqueue(envelope)
  }

  private enqueue(envelope: Envelope): void {
    const { encoder, settings: { frameBytes }, warn } = this.shared
    const text = encoder.encode(envelope)
    const bytes = Buffer.byteLength(text)
    if (bytes + overhead.frame > frameBytes) {
      warn("TooLarge", `dropped a datagram to ${this.node}: it has ${bytes} bytes, and a frame at most ${frameBytes}`)
      return this.lose(envelope, this.tooLarge, "too large")
    }
    this.idleSend.sent(bytes)
    for (const oldest of this.queue.push({ from: envelope.from, to: envelope.to, text, bytes })) {
      warn(
        "Overflow",
        `dropped datagrams to ${this.node}: it reads more slowly than this node sends, and the queue is full`,
      )
      this.lose(oldest, this.overflowed, "the queue is full")
    }
    if (this.isScheduled || this.isWriting) return
    if (envelope.unhurried === true && this.coalescing.start(this.queue)) return
    this.isScheduled = true
    queueMicrotask(this.flush)
  }

  /** Sends now what would leave at the end of this turn. */
  readonly flush = (): void => {
    if (this.isScheduled) this.write()
  }

  private write(): void {
    this.isScheduled = false
    this.coalescing.cancel()
    const { connection } = this
    if (connection === undefined || this.isWriting) return
    const frame = this.queue.takeFrame(Math.min(fullFrameBytes, this.shared.settings.frameBytes))
    if (frame === undefined) return
    this.isWriting = true
    this.countFrames(1)
    this.countBytes(frame.bytes)
    connection.send(frame.text, () => {
      if (connection !== this.connection) return
      this.isWriting = false
      this.write()
    }, frame.bytes)
  }

  private lose(datagram: Envelope | Waiting, metric: typeof this.overflowed, why: string): void {
    metric.updateUnsafe(1, this.shared.context)
    const { from, to } = datagram
    const message = "message" in datagram ? datagram.message : undefined
    this.shared.recorder?.({ _tag: "Lost", from, to, message, why })
  }
}
