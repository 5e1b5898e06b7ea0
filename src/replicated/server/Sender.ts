/**
 * Sends the responses of one WebSocket, and decides when its client reads too slowly.
 *
 * One long response is no sign of a slow reader, and a client that is cut off for it would only ask for it again. So long
 * responses have their own frames, and a limit of their own.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import type { Update } from "../../internal/bindMetric.ts"
import { restsOf } from "../../internal/time/rest.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { SharedRoom } from "../replica/SharedRoom.ts"
import { Outbox } from "../wire/frames.ts"
import { maxSharedFrameLength } from "../wire/limits.ts"
import { maxCountedBytes, maxLongShare } from "./limits.ts"
import type { SocketClient } from "./listener.ts"
import type { Scheduler } from "./Scheduler.ts"
import type { Settings } from "./settings.ts"

interface Dependencies {
  readonly settings: Pick<Settings, "unsentBytes">
  readonly count: Record<"framesOut" | "bytesOut", Update>
  readonly scheduler: Scheduler
  readonly timers: Timers
  readonly unread: SharedRoom
}

interface Events {
  /** The client reads too slowly. This must close the connection. */
  readonly onBacklog: (problem: string) => void
  /** Says whether the client has so much to read that further answers had better wait. */
  readonly onUnread: (isCongested: boolean) => void
}

/** A connection is congested at this part of its limit. */
const congestedShare = 1 / 4

/** The client may read a frame of so many UTF-16 units slowly. The scheduler paces the requests with such answers. */
const longFrameLength = 16_384

/** It takes about as long to send a response of this length as to make it. So the node serves others for a moment in between. */
const hugeLength = 2 ** 22
const pauseMs = 15

/** The responses that wait for the end of such a pause. */
interface Pause {
  readonly waiting: Array<readonly [text: string, isAnswer: boolean]>
  readonly cancel: () => void
}

const cure = "connect again and continue from there"

export class Sender {
  readonly address: string
  /** The bytes of the long responses that have not left yet. */
  private longBytes = 0
  private releaseUnread: (() => void) | undefined
  private pause: Pause | undefined
  private readonly outbox: Outbox
  private readonly client: SocketClient
  private readonly with: Dependencies
  private readonly events: Events

  constructor(client: SocketClient, dependencies: Dependencies, events: Events) {
    this.address = client.flow.source.address
    this.client = client
    this.with = dependencies
    this.events = events
    this.outbox = new Outbox((frame) => this.sendShared(frame))
  }

  /** Sends a response, given as JSON. Unlike a change, an answer has been asked for. */
  send(text: string, isAnswer: boolean): void {
    if (text.length >= hugeLength) this.pause ??= this.beginPause()
    if (this.pause === undefined) this.sendNow(text, isAnswer)
    else this.pause.waiting.push([text, isAnswer])
  }

  close(): void {
    this.pause?.cancel()
    this.releaseUnread?.()
  }

  private beginPause(): Pause {
    const waiting: Pause["waiting"] = []
    const cancel = restsOf(this.with.timers)(pauseMs, () => {
      this.pause = undefined
      for (const response of waiting) this.sendNow(...response)
    })
    return { waiting, cancel }
  }

  private sendNow(text: string, isAnswer: boolean): void {
    if (text.length < (isAnswer ? longFrameLength : maxSharedFrameLength)) return this.outbox.push(text)
    this.outbox.flush()
    this.sendLong(`[${text}]`)
  }

  private sendShared(frame: string): void {
    const { client: { connection, guest }, with: { settings: { unsentBytes } } } = this
    const isCounted = frame.length + connection.unsentBytes >= longFrameLength || guest !== undefined
    this.count(frame)
    connection.send(frame, isCounted ? this.noteUnread : undefined)
    if (isCounted) this.noteUnread()
    if (connection.unsentBytes - this.longBytes > unsentBytes) {
      this.events.onBacklog(`more than ${unsentBytes} bytes wait to be read: ${cure}`)
    }
  }

  private sendLong(frame: string): void {
    const { client: { connection }, with: { settings: { unsentBytes } } } = this
    const bytes = Buffer.byteLength(frame)
    const maxBytes = maxLongShare * unsentBytes
    if (this.longBytes > 0 && this.longBytes + bytes > maxBytes) {
      return this.events.onBacklog(`more than ${maxBytes} bytes of long responses wait to be read: ${cure}`)
    }
    this.count(frame)
    this.longBytes += bytes
    const onSent = () => {
      this.longBytes -= bytes
      this.noteUnread()
    }
    connection.send(frame, onSent, bytes)
    this.noteUnread()
  }

  private count(frame: string): void {
    const { bytesOut, framesOut } = this.with.count
    framesOut(1)
    bytesOut(frame.length)
  }

  private readonly noteUnread = (): void => {
    const { client: { connection: { unsentBytes }, flow, guest }, with: { scheduler, settings, unread } } = this
    this.releaseUnread?.()
    this.releaseUnread = unsentBytes > 0 && flow.isOpen ? unread.take(this, unsentBytes, this.onEvicted) : undefined
    scheduler.setUnread(flow, Math.min(unsentBytes, maxCountedBytes))
    guest?.keeps(flow.kept)
    this.events.onUnread(unsentBytes > congestedShare * settings.unsentBytes)
  }

  private readonly onEvicted = (): void =>
    this.events.onBacklog(`too much waits for all readers, and most for this one: ${cure}`)
}
