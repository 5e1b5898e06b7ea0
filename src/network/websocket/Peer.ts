/**
 * Sends datagrams to one peer, through a bounded queue. Some wait a moment, to share a frame or to be replaced.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { type Context, Effect } from "effect"
import { bindMetric } from "../../internal/bindMetric.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import * as Address from "../../model/Address.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Recorder } from "../../model/Trace.ts"
import type { Envelope } from "../Network.ts"
import type { Connection } from "./Connection.ts"
import * as metrics from "./metrics.ts"
import type { Settings } from "./settings.ts"
import type { Warn } from "./throttledWarnings.ts"
import { type Encoder, join, overhead } from "./Wire.ts"

/** A queued datagram: its addresses, its JSON, and the size of that in bytes. */
interface Waiting {
  readonly from: Address.Address
  readonly to: Address.Address
  readonly text: string
  readonly bytes: number
}

interface Frame {
  readonly text: string
  readonly bytes: number
}

/** A queue of this size need not wait: the cost of its frame is small beside that of its messages. */
const enoughBytes = 65_536

/**
 * A bounded queue, oldest first. When it is full, it drops the oldest datagrams. The latest message of a node matters
 * most (a current heartbeat, the highest ballot), and the oldest one has most likely been repeated since.
 */
export class Queue {
  private items: Array<Waiting | undefined> = []
  private first = 0
  private waitingBytes = 0
  private readonly maxBytes: number
  private readonly maxDatagrams: number

  constructor(maxBytes: number, maxDatagrams: number) {
    this.maxBytes = maxBytes
    this.maxDatagrams = maxDatagrams
  }

  get length(): number {
    return this.items.length - this.first
  }

  /** Whether it is too short to be sent at once. It is less than half full, so that no message is dropped because it waited. */
  get mayWait(): boolean {
    return this.waitingBytes < Math.min(enoughBytes, this.maxBytes / 2) && this.length < this.maxDatagrams / 2
  }

  /** Appends a datagram, and returns the oldest ones that had to be dropped for it. */
  push(datagram: Waiting): ReadonlyArray<Waiting> {
    this.items.push(datagram)
    this.waitingBytes += datagram.bytes
    const gone: Array<Waiting> = []
    while (this.waitingBytes > this.maxBytes || this.length > this.maxDatagrams) {
      const oldest = this.shift()
      if (oldest === undefined) break
      gone.push(oldest)
    }
    return gone
  }

  /**
   * Takes the oldest datagrams that fit into a frame of `maxBytes`, but at least one; `undefined` if the queue is
   * empty.
   */
  takeFrame(maxBytes: number): Frame | undefined {
    const texts: Array<string> = []
    let bytes = overhead.frame
    for (let next = this.shift(); next !== undefined; next = this.shift()) {
      texts.push(next.text)
      bytes += next.bytes
      if (bytes + overhead.datagram + (this.items[this.first]?.bytes ?? 0) > maxBytes) break
      if (this.length > 0) bytes += overhead.datagram
    }
    return texts.length > 0 ? { text: join(texts), bytes } : undefined
  }

  /** Empties the queue, and returns its datagrams. */
  clear(): ReadonlyArray<Waiting> {
    const gone: Array<Waiting> = []
    for (let next = this.shift(); next !== undefined; next = this.shift()) gone.push(next)
    return gone
  }

  private shift(): Waiting | undefined {
    const oldest = this.items[this.first]
    if (oldest === undefined) return undefined
    this.items[this.first++] = undefined
    this.waitingBytes -= oldest.bytes
    // Free the used slots once they are half of the array. So a removal moves one item on average, at most.
    if (this.first * 2 >= this.items.length) {
      this.items = this.items.slice(this.first)
      this.first = 0
    }
    return oldest
  }
}

/**
 * Low-priority messages wait so that they can share a frame, as small segments do under Nagle's algorithm (RFC 896, 1984).
 * This is their longest delay: enough for several commits on a local network.
 */
const maxDelayMs = 25

/**
 * How long to hold back a datagram: the time in which a client on a local network makes its next call. When writes stop, followers learn this much
 * later that the last slot is decided, and so do the clients that watch there.
 */
const idleMs = 2

/** After so many were replaced in a row, the next probably will be too. A longer wait saves a timer of the host for most writes. */
const steady = { replaced: 16, idleMs: 10 }

/** A timer that runs once at a time. */
interface Delay {
  /** Starts the delay unless it is running. */
  readonly start: (delayMs: number) => void
  /** Ends the delay without a call to `onEnd`. */
  readonly cancel: () => void
}

const makeDelay = (timers: Timers, onEnd: () => void): Delay => {
  let stop: (() => void) | undefined
  const end = () => {
    stop = undefined
    onEnd()
  }
  return {
    start: (delayMs) => stop ??= timers.after(delayMs, end),
    cancel: () => {
      stop?.()
      stop = undefined
    },
  }
}

/** Whether two datagrams go from the same role to the same role. */
const haveSameRoute = (a: Envelope, b: Envelope): boolean =>
  Address.equals(a.from, b.from) && Address.equals(a.to, b.to)

/** What all peers of a node share. */
export interface PeerContext {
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
  private readonly shared: PeerContext
  private readonly queue: Queue
  private connection: Sender | undefined
  private onSeen: (() => void) | undefined
  private isWriting = false
  private isScheduled = false
  /** A datagram that is sent only if no other goes the same way before `idle` ends. */
  private held: Envelope | undefined
  /** How many of them were replaced since the last one was sent. */
  private replaced = 0
  private readonly idle: Delay
  private readonly coalescing: Delay
  private readonly notConnected
  private readonly overflowed
  private readonly tooLarge
  private readonly countFrames
  private readonly countBytes
  private readonly connected

  constructor(node: NodeId, shared: PeerContext) {
    this.node = node
    this.shared = shared
    this.queue = new Queue(shared.settings.queuedBytes, shared.settings.queuedDatagrams)
    this.idle = makeDelay(shared.timers, () => {
      this.replaced = 0
      const held = this.hold(undefined)
      if (held !== undefined) this.enqueue(held)
    })
    this.coalescing = makeDelay(shared.timers, () => this.write())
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
    const held = this.hold(undefined)
    for (const datagram of this.queue.clear()) this.lose(datagram, this.notConnected, "the connection broke")
    if (held !== undefined) this.lose(held, this.notConnected, "the connection broke")
  }

  /** Sends or drops a datagram at once. One with `whenQuiet` is sent later, unless another replaces it. */
  send(envelope: Envelope): void {
    if (this.connection === undefined) return this.lose(envelope, this.notConnected, "not connected")
    const waits = envelope.whenQuiet === true
    const held = this.hold(waits ? envelope : undefined)
    if (held !== undefined) {
      if (haveSameRoute(held, envelope)) {
        this.replaced++
        this.shared.recorder?.({ _tag: "Lost", ...held, why: "another followed soon" })
      } else this.enqueue(held)
    }
    if (!waits) this.enqueue(envelope)
  }

  /** Holds this datagram, or none, and returns the one that it replaces. The timer of that one goes on for the new one. */
  private hold(envelope: Envelope | undefined): Envelope | undefined {
    const { held } = this
    this.held = envelope
    if (envelope === undefined) this.idle.cancel()
    else this.idle.start(this.replaced < steady.replaced ? idleMs : steady.idleMs)
    return held
  }

  private enqueue(envelope: Envelope): void {
    const { encoder, settings: { frameBytes }, warn } = this.shared
    const text = encoder.encode(envelope)
    const bytes = Buffer.byteLength(text)
    if (bytes + overhead.frame > frameBytes) {
      warn("TooLarge", `dropped a datagram to ${this.node}: it has ${bytes} bytes, and a frame at most ${frameBytes}`)
      return this.lose(envelope, this.tooLarge, "too large")
    }
    for (const oldest of this.queue.push({ from: envelope.from, to: envelope.to, text, bytes })) {
      warn(
        "Overflow",
        `dropped datagrams to ${this.node}: it reads more slowly than this node sends, and the queue is full`,
      )
      this.lose(oldest, this.overflowed, "the queue is full")
    }
    if (this.isScheduled || this.isWriting) return
    if (envelope.unhurried === true && this.queue.mayWait) return this.coalescing.start(maxDelayMs)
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
