/**
 * Writes the messages of one WebSocket, in order. A long one leaves in fragments (RFC 6455, section 5.4), with a pause after
 * each. To encode it at once would stop the node.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { violated } from "../../internal/invariant.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { Connection } from "../../network/websocket/Connection.ts"

/** What is left to write of a message. */
interface Message {
  readonly pieces: Array<string>
  hasBegun: boolean
  readonly onSent: (() => void) | undefined
}

export class FrameWriter {
  /** Invariant: it is empty, or its first message waits for the socket or for the end of a pause. */
  private readonly waiting: Array<Message> = []
  private waitingBytes = 0
  private cancelPause: (() => void) | undefined
  private readonly connection: Pick<Connection, "send" | "sendFragment" | "unsentBytes">
  private readonly after: Timers["after"]

  constructor(connection: FrameWriter["connection"], after: Timers["after"]) {
    this.connection = connection
    this.after = after
  }

  /** The bytes that were sent but have not left this process yet. */
  get unsentBytes(): number {
    return this.connection.unsentBytes + this.waitingBytes
  }

  /** Sends a message in one frame. `bytes` is its exact length in UTF-8, if that is known. */
  send(text: string, onSent?: () => void, bytes?: number): void {
    if (this.waiting.length === 0) this.connection.send(text, onSent, bytes)
    else this.enqueue([text], bytes ?? Buffer.byteLength(text), onSent)
  }

  /** Sends a message with one fragment for each piece. No piece may end within a surrogate pair. */
  sendInPieces(pieces: ReadonlyArray<string>, onSent: () => void, bytes: number): void {
    this.enqueue([...pieces], bytes, onSent)
    if (this.waiting.length === 1) this.pause()
  }

  /** Drops all that waits. */
  close(): void {
    this.cancelPause?.()
    this.waiting.length = this.waitingBytes = 0
  }

  private enqueue(pieces: Array<string>, bytes: number, onSent: Message["onSent"]): void {
    this.waiting.push({ pieces, hasBegun: false, onSent })
    this.waitingBytes += bytes
  }

  private readonly pause = (): void => {
    if (this.waiting.length > 0) this.cancelPause = this.after(0, () => this.writeOn())
  }

  /** Writes up to the next fragment that is not the last of its message. */
  private writeOn(): void {
    for (let message; (message = this.waiting[0]) !== undefined; this.waiting.shift()) {
      if (!this.writePiece(message)) return
    }
  }

  /** Returns whether that has completed the message. */
  private writePiece(message: Message): boolean {
    const piece = message.pieces.shift() ?? violated("a message waits without a piece")
    const bytes = Buffer.byteLength(piece)
    const place = { isFirst: !message.hasBegun, isLast: message.pieces.length === 0 }
    message.hasBegun = true
    this.waitingBytes -= bytes
    this.connection.sendFragment(piece, place, place.isLast ? message.onSent : this.pause, bytes)
    return place.isLast
  }
}
