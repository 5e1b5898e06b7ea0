/**
 * One half of a connection through a proxy: forwards data from one socket to another, as the direction's faults allow.
 *
 * @module
 */
import type { Socket } from "node:net"
import type { Direction } from "./Direction.ts"

/** How many bytes may wait here before the pipe stops reading from the source. */
const mostWaiting = 256 * 1024

/** A piece of data, or the end of the stream. */
interface Piece {
  readonly bytes: Uint8Array | undefined
  readonly dueMs: number
}

/** Forwards everything from `source` to `target`, including its end. */
export class Pipe {
  private readonly source: Socket
  private readonly target: Socket
  private readonly direction: Direction
  private readonly waiting: Array<Piece> = []
  private waitingBytes = 0
  private timer: ReturnType<typeof setTimeout> | undefined
  private lacks = false
  private readonly unlisten: () => void

  constructor(source: Socket, target: Socket, direction: Direction) {
    this.source = source
    this.target = target
    this.direction = direction
    this.unlisten = direction.onChange(() => this.flow())
    source.on("data", (bytes: Uint8Array) => this.take(bytes))
    source.once("end", () => this.take(undefined))
    // A broken socket, for example of a killed process, ends the stream too. A second end does nothing.
    source.once("close", () => this.take(undefined))
    target.on("drain", () => source.resume())
  }

  /** Stops forwarding. */
  close(): void {
    clearTimeout(this.timer)
    this.unlisten()
  }

  private take(bytes: Uint8Array | undefined): void {
    const last = this.waiting.at(-1)
    this.waiting.push({ bytes, dueMs: Math.max(last?.dueMs ?? 0, performance.now() + this.direction.delayMs()) })
    this.waitingBytes += bytes?.length ?? 0
    if (this.waitingBytes > mostWaiting) this.source.pause()
    this.flow()
  }

  /** Forwards the pieces that are due. */
  private flow(): void {
    clearTimeout(this.timer)
    if (this.direction.isCut) {
      this.lacks ||= this.waiting.length > 0
      return
    }
    // Data is missing from the stream. Break the connection at both ends, as if a firewall had forgotten it.
    if (this.lacks) return void this.breakOff()
    if (this.direction.isClogged) return
    for (let next = this.waiting[0]; next !== undefined; next = this.waiting[0]) {
      const leftMs = next.dueMs - performance.now()
      if (leftMs > 0) {
        this.timer = setTimeout(() => this.flow(), Math.ceil(leftMs))
        return
      }
      this.waiting.shift()
      this.hand(next)
    }
  }

  private hand({ bytes }: Piece): void {
    if (bytes === undefined) return void this.target.end()
    this.waitingBytes -= bytes.length
    const isTaken = this.target.write(bytes)
    if (isTaken && this.waitingBytes <= mostWaiting) this.source.resume()
    else this.source.pause()
  }

  private breakOff(): void {
    this.source.destroy()
    this.target.destroy()
  }
}
