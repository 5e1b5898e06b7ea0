/**
 * A WebSocket between two nodes. It ends once, for one reason.
 *
 * @module
 */
import type { X509Certificate } from "node:crypto"
import type { Writable } from "node:stream"
import { Deferred, Effect } from "effect"
// @ts-types="@types/ws"
import type { WebSocket } from "ws"
import { builtin } from "../../internal/builtin.ts"
import { decodeUtf8 } from "../../internal/utf8.ts"
import { maxUnansweredPings, maxUnreadTexts } from "../limits.ts"
import { Closed, codes, type End, isIncompatibleCode, reasonOf } from "./Closed.ts"
import type { Channel, Side } from "./Handshake.ts"
import { pacer } from "./Pacer.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Encodes a text as a WebSocket frame (RFC 6455, section 5.2).
//
// ws could do that too, by more function calls and two writes. A busy sender does not notice the difference. But one
// write of a single client waits for four frames, each made with cold caches, and took 5 % longer with ws. `deno task
// bench sockets` compares the two with warm caches.
//
// ws still reads frames, and sends the control frames and the closing handshake. Its frames and these keep their order
// as long as ws writes at once. It does so without permessage-deflate (`socketOptions`) and without Blobs.

const { Buffer, isUtf8 } = builtin("node:buffer")

/** The bits of a frame's first byte. Only the first frame of a message says that it is text. */
const startsText = 0x01
const endsMessage = 0x80
const masked = 0x80

const encoder = new TextEncoder()

/**
 * Encodes a text as a single frame. The connecting side must mask it. By default the mask is zero, and changes nothing.
 */
export const textFrame = (text: string, side: Side, length: number = Buffer.byteLength(text), mask = 0): Uint8Array => {
  const lengthBytes = length < 126 ? 0 : length < 2 ** 16 ? 2 : 8
  const maskBytes = side === "connecting" ? 4 : 0
  const head = 2 + lengthBytes + maskBytes
  const frame = Buffer.allocUnsafe(head + length)
  frame[0] = startsText | endsMessage
  frame[1] = (maskBytes > 0 ? masked : 0) | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127)
  if (lengthBytes === 2) {
    frame[2] = length >> 8
    frame[3] = length & 255
  }
  if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2)
  for (let at = head - maskBytes; at < head; at++) frame[at] = mask >> 8 * (at - head + 4)
  // `frame.write` takes four times as long when caches are cold.
  encoder.encodeInto(text, new Uint8Array(frame.buffer, frame.byteOffset + head, length))
  if (mask !== 0) applyMask(new DataView(frame.buffer, frame.byteOffset + head, length), mask)
  return frame
}

/** The first byte of the mask is its lowest. */
const applyMask = (payload: DataView, mask: number): void => {
  const { byteLength } = payload
  let at = 0
  for (; at + 4 <= byteLength; at += 4) payload.setInt32(at, payload.getInt32(at, true) ^ mask, true)
  for (; at < byteLength; at++) payload.setUint8(at, payload.getUint8(at) ^ mask >> 8 * (at % 4))
}

let lastToPeer: { readonly text: string; readonly frame: Uint8Array } | undefined

/** A node connects to each of its peers, and needs no mask there. So all can share the frame of a broadcast. */
const frameToPeer = (text: string, length: number | undefined): Uint8Array => {
  if (lastToPeer?.text !== text) lastToPeer = { text, frame: textFrame(text, "connecting", length) }
  return lastToPeer.frame
}

const masks = new DataView(new ArrayBuffer(4096))
let unusedMaskBytes = 0

/** An unpredictable mask, for frames that may pass an HTTP proxy (RFC 6455, section 5.3). */
export const randomMask = (): number => {
  if (unusedMaskBytes === 0) unusedMaskBytes = crypto.getRandomValues(new Uint8Array(masks.buffer)).length
  unusedMaskBytes -= 4
  return masks.getInt32(unusedMaskBytes)
}

// ---------------------------------------------------------------------------------------------------------------------
// The connection.

const { TLSSocket } = builtin("node:tls")

/**
 * The options that a connection needs for its WebSocket:
 * - Without permessage-deflate, ws writes its own frames at once. The connection writes other frames to the same stream
 *   itself, so ws must not delay any.
 * - The connection checks the UTF-8 itself.
 * - The connection limits unanswered pings itself. At its own limit of 60, ws drops the connection without a close
 *   frame.
 */
export const socketOptions = { perMessageDeflate: false, skipUTF8Validation: true, maxPendingAutoPongs: 0 } as const

/**
 * Makes a mask of zeros, which ws does not apply. That saves more than half the time that a long frame takes both ends.
 * It is only for peers. Masks protect caching HTTP proxies (RFC 6455, section 10.3), and peers connect without those.
 */
export const withoutMask = (mask: Uint8Array): void => void mask.fill(0)

/**
 * Decoding puts this character in place of bytes that are not UTF-8. Only a text that contains it needs a second check.
 */
const replacement = "\uFFFD"

/** Turns an error of ws into a fault of the other side. */
const faultOf = (error: Error & { readonly code?: string }): Closed => {
  const end: End = error.code === "WS_ERR_UNSUPPORTED_MESSAGE_LENGTH"
    ? "TooLarge"
    : error.code?.startsWith("WS_ERR_") === true
    ? "Malformed"
    : "Lost"
  return new Closed({ end, problem: error.message })
}

/** The problem of a connection that has ended without a close frame. */
export const broke = "the connection broke"

/**
 * The reason in the other side's close frame. Code 1006 means that there was no such frame, so the network has failed.
 */
const closeReasonOf = (code: number, reason: string): string =>
  code === 1006 ? broke : `the other side closed it: ${reason === "" ? `status ${code}` : reason}`

/** Where a fragment is in its message. */
export interface Place {
  readonly isFirst: boolean
  readonly isLast: boolean
}

/**
 * An open WebSocket. It carries the texts of the handshake one by one, and after `listen` passes each text to a
 * callback.
 */
export class Connection implements Channel {
  private readonly socket: WebSocket
  private readonly stream: Writable
  private readonly side: Side
  private readonly nextMask: (() => number) | undefined
  private readonly end = Deferred.makeUnsafe<never, Closed>()
  private isOver = false
  private readonly unread: Array<string> = []
  private reader: ((text: string) => void) | undefined
  private onText = (text: string, _bytes: number): void => this.keep(text)
  private onSign: () => void = () => {}
  private unansweredPings = 0

  /** Takes an open WebSocket, the stream below it, and which side of the connection this is. */
  constructor(socket: WebSocket, stream: Writable, side: Side, nextMask?: () => number) {
    this.nextMask = nextMask
    this.socket = socket
    this.stream = stream
    this.side = side
    socket.on("message", (data: ReturnType<typeof Buffer.alloc>, isBinary) => {
      if (this.isOver) return
      if (isBinary) return this.close(new Closed({ end: "Malformed", problem: "the frame is binary, not text" }))
      const text = decodeUtf8(data)
      if (text.includes(replacement) && !isUtf8(data)) {
        return this.close(new Closed({ end: "Malformed", problem: "the frame is not valid UTF-8" }))
      }
      pacer.noteFrame()
      this.onSign()
      if (!this.isOver) this.onText(text, data.length)
    })
    socket.on("ping", () => {
      if (this.isOver) return
      this.unansweredPings = socket.bufferedAmount === 0 ? 0 : this.unansweredPings + 1
      if (this.unansweredPings > maxUnansweredPings) {
        return this.close(new Closed({ end: "TooFast", problem: "it sends pings faster than it reads the answers" }))
      }
      this.onSign()
    })
    socket.on("pong", () => this.onSign())
    socket.on("error", (error) => {
      const fault = faultOf(error)
      // ws has already told the other side about the faults that it finds itself.
      if (fault.end === "Lost") this.close(fault)
      else this.finish(fault)
    })
    socket.on("close", (code, reason) => {
      this.finish(
        new Closed({
          end: "Lost",
          problem: closeReasonOf(code, reason.toString()),
          ...isIncompatibleCode(code) && { isIncompatible: true },
        }),
      )
    })
  }

  /** Fails with the first reason as soon as the connection has ended. Never succeeds. */
  get ended(): Effect.Effect<never, Closed> {
    return Deferred.await(this.end)
  }

  /** Whether the connection uses TLS. */
  get isSecure(): boolean {
    return this.stream instanceof TLSSocket
  }

  /** The other side's certificate; `undefined` without TLS, or if it was not asked for one. */
  get certificate(): X509Certificate | undefined {
    return this.stream instanceof TLSSocket ? this.stream.getPeerX509Certificate() : undefined
  }

  /** The bytes that were sent but have not left this process yet. */
  get unsentBytes(): number {
    return this.socket.bufferedAmount
  }

  /**
   * Sends a text. Calls `onSent` once the text has left this process, or no longer can. If the connection is already
   * closing, it sends nothing and does not call back. `bytes` is its exact length in UTF-8, if that is known.
   */
  send(text: string, onSent?: () => void, bytes?: number): void {
    const { nextMask, side, socket, stream } = this
    if (socket.readyState !== socket.OPEN) return
    const isToPeer = side === "connecting" && nextMask === undefined
    stream.write(isToPeer ? frameToPeer(text, bytes) : textFrame(text, side, bytes, nextMask?.()), onSent)
  }

  /** Like `send`, for a piece of a text. Nothing else may be sent between the first piece and the last. */
  sendFragment(text: string, { isFirst, isLast }: Place, onSent?: () => void, bytes?: number): void {
    if (this.socket.readyState !== this.socket.OPEN) return
    const frame = textFrame(text, this.side, bytes, this.nextMask?.())
    frame[0] = (isFirst ? startsText : 0) | (isLast ? endsMessage : 0)
    this.stream.write(frame, onSent)
  }

  ping(): void {
    if (!this.isOver) this.socket.ping()
  }

  /** Waits for the next text. */
  readonly receive: Effect.Effect<string, Closed> = Effect.raceFirst(
    Effect.callback<string>((resume) => {
      const text = this.unread.shift()
      if (text !== undefined) return resume(Effect.succeed(text))
      this.reader = (text) => resume(Effect.succeed(text))
    }),
    Effect.suspend(() => this.ended),
  )

  /**
   * From now on, passes each text to `on.text`, which must return at once, and reports each sign of life to `on.sign`.
   */
  listen(on: { readonly text: (text: string, bytes: number) => void; readonly sign: () => void }): void {
    this.onText = on.text
    this.onSign = on.sign
    for (const text of this.unread.splice(0)) on.text(text, text.length)
  }

  /** Closes the connection from this side. Later messages are ignored. */
  close(closed: Closed): void {
    if (this.isOver) return
    // If the other side is gone without a close frame and reads no more, ws would wait for ever to send one.
    const isOpen = this.socket.readyState === this.socket.OPEN
    if (isOpen && closed.end in codes) this.socket.close(Reflect.get(codes, closed.end), reasonOf(closed))
    else this.socket.terminate()
    this.finish(closed)
  }

  private keep(text: string): void {
    const { reader } = this
    this.reader = undefined
    if (reader !== undefined) return reader(text)
    this.unread.push(text)
    if (this.unread.length > maxUnreadTexts) {
      this.close(new Closed({ end: "Malformed", problem: "it sent a message of the handshake out of turn" }))
    }
  }

  private finish(closed: Closed): void {
    this.isOver = true
    Deferred.doneUnsafe(this.end, Effect.fail(closed))
  }
}
