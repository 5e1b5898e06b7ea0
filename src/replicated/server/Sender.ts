/**
 * Sends the responses of one WebSocket, and decides when its client reads too slowly.
 *
 * One long response is no sign of a slow reader, and a client that is cut off for it would only ask for it again. So long
 * responses have their own frames, and a limit of their own.
 *
 * @module
 */
import type { Clock } from "effect"
import type { Update } from "../../internal/bindMetric.ts"
import { cut } from "../../internal/cut.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import { restsOf } from "../../internal/time/rest.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { SharedRoom } from "../replica/space/SharedRoom.ts"
import { bytesOfText } from "../wire/answers.ts"
import { lengthOfText, Outbox, type Text } from "../wire/frames.ts"
import { maxSharedFrameLength, pieceLength } from "../wire/limits.ts"
import { FrameWriter } from "./FrameWriter.ts"
import { maxCountedBytes, maxLongShare } from "./limits.ts"
import type { SocketClient } from "./listener.ts"
import { ReadingPace } from "./ReadingPace.ts"
import type { Scheduler } from "./Scheduler.ts"
import type { Settings } from "./settings.ts"

interface Dependencies {
  readonly settings: Pick<Settings, "unsentBytes">
  readonly count: Record<"framesOut" | "bytesOut", Update>
  readonly clock: Clock.Clock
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

/** The answers of calls, and changes, come in one string. From this length on, they too leave in pieces. */
const hugeLength = 16 * pieceLength

const frameOf = (text: Text): Text => {
  if (typeof text !== "string") return ["[", ...text, "]"]
  return text.length < hugeLength ? `[${text}]` : Array.from(cut(["[", text, "]"], pieceLength))
}

const cure = "connect again and continue from there"

export class Sender {
  readonly address: string
  /** The bytes of the long responses that have not left yet. */
  private longBytes = 0
  private releaseUnread: (() => void) | undefined
  private readonly pace: ReadingPace
  private readonly writer: FrameWriter
  private readonly outbox: Outbox
  private readonly client: SocketClient
  private readonly with: Dependencies
  private readonly events: Events

  constructor(client: SocketClient, dependencies: Dependencies, events: Events) {
    this.address = client.flow.source.address
    this.client = client
    this.with = dependencies
    this.events = events
    this.pace = new ReadingPace(() => monotonicMs(dependencies.clock))
    this.writer = new FrameWriter(client.connection, restsOf(dependencies.timers))
    this.outbox = new Outbox((frame) => this.sendShared(frame))
  }

  /** When too much waits for all readers, a slow one gives way before one that has more to read. */
  weigh(): number {
    // It may be part way through a long response.
    this.pace.note(this.writer.unsentBytes)
    return this.pace.lagSeconds
  }

  /** Sends a response, given as JSON. Unlike a change, an answer has been asked for. */
  send(text: Text, isAnswer: boolean): void {
    const isShort = typeof text === "string" && text.length < (isAnswer ? longFrameLength : maxSharedFrameLength)
    if (isShort) return this.outbox.push(text)
    this.outbox.flush()
    this.sendLong(frameOf(text))
  }

  close(): void {
    this.writer.close()
    this.releaseUnread?.()
  }

  private sendShared(frame: string): void {
    const { client: { guest }, with: { settings: { unsentBytes } }, writer } = this
    const isCounted = frame.length + writer.unsentBytes >= longFrameLength || guest !== undefined
    this.count(frame)
    writer.send(frame, isCounted ? this.noteUnread : undefined)
    if (isCounted) this.noteUnread()
    if (writer.unsentBytes - this.longBytes > unsentBytes) {
      this.events.onBacklog(`more than ${unsentBytes} bytes wait to be read: ${cure}`)
    }
  }

  private sendLong(frame: Text): void {
    const bytes = bytesOfText(frame)
    const maxBytes = maxLongShare * this.with.settings.unsentBytes
    if (this.longBytes > 0 && this.longBytes + bytes > maxBytes) {
      return this.events.onBacklog(`more than ${maxBytes} bytes of long responses wait to be read: ${cure}`)
    }
    this.count(frame)
    this.longBytes += bytes
    const onSent = () => {
      this.longBytes -= bytes
      this.noteUnread()
    }
    if (typeof frame === "string") this.writer.send(frame, onSent, bytes)
    else this.writer.sendInPieces(frame, onSent, bytes)
    this.noteUnread()
  }

  private count(frame: Text): void {
    const { bytesOut, framesOut } = this.with.count
    framesOut(1)
    bytesOut(lengthOfText(frame))
  }

  private readonly noteUnread = (): void => {
    const { client: { flow, guest }, with: { scheduler, settings, unread }, writer: { unsentBytes } } = this
    this.pace.note(unsentBytes)
    this.releaseUnread?.()
    this.releaseUnread = unsentBytes > 0 && flow.isOpen ? unread.take(this, unsentBytes, this.onEvicted) : undefined
    scheduler.setUnread(flow, Math.min(unsentBytes, maxCountedBytes))
    guest?.keeps(flow.kept)
    this.events.onUnread(unsentBytes > congestedShare * settings.unsentBytes)
  }

  private readonly onEvicted = (): void =>
    this.events.onBacklog(`too much waits for all readers, and this one is furthest behind: ${cure}`)
}
