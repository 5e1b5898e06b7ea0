/**
 * Answers short calls of procedures right on their socket. Node's HTTP server makes two streams for each request, which cost more than
 * the call itself (`deno task bench work`).
 *
 * Every connection begins here. At its first request that is not such a call, or that would be refused, it goes to Node's server for good.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import type { Socket } from "node:net"
import { setImmediate } from "node:timers"
import type { Fiber } from "effect"
import { pacer } from "../../network/websocket/Pacer.ts"
import type { DirectResponse, DirectRoute } from "../wire/http.ts"
import { clusterHeadersOf, isForSocket, isGuest, originHeadersOf, verdictOn } from "./admission.ts"
import { isForOtherNode } from "./forwarding.ts"
import { nameOf } from "./Guests.ts"
import { type Dependencies, type DirectJob, type HttpClient, kindOf, ownerOf, routeFailed } from "./HttpClient.ts"
import { answerHeadOf, linesOf, mayHaveBody, type PlainHead, plainHeadIn } from "./plainHttp.ts"
import { partBytes, problemText, type RequestHead, writeAllButLast } from "./web.ts"

/** The socket pauses once so much waits behind a request. */
const maxWaitingBytes = 65_536

const endsEarly = "the body ends before its Content-Length: send it again"

/** The port of a connection. */
export interface Host {
  /** Counts the connection for the client of this request. Returns `undefined` if there is no room for it. */
  readonly clientOf: (head: RequestHead) => HttpClient | undefined
  /** Gives the socket to Node's server. */
  readonly pass: () => void
}

/** A request that has passed admission. */
interface Admitted {
  readonly client: HttpClient
  readonly head: PlainHead
  readonly route: DirectRoute
  readonly guest: string | undefined
}

/** A call that has arrived completely, and its answer. */
class PlainCall implements DirectJob {
  readonly kind: string
  readonly length: number
  readonly likelyLength = 0
  private readonly admitted: Admitted
  private readonly body: Uint8Array
  private readonly socket: Socket
  private readonly onAnswered: () => void
  private fiber: Fiber.Fiber<DirectResponse> | undefined
  /** Whether any memory counts against the client: the body of a guest, or an answer that has not left at once. */
  private isCounted: boolean

  constructor(admitted: Admitted, body: Uint8Array, socket: Socket, onAnswered: () => void) {
    this.kind = kindOf("POST", admitted.head.target)
    this.length = body.length
    this.admitted = admitted
    this.body = body
    this.socket = socket
    this.onAnswered = onAnswered
    this.isCounted = admitted.guest !== undefined
  }

  owner(): string {
    return ownerOf(this.admitted.head.target)
  }

  start(): void {
    const { admitted: { client, guest, head: { headers }, route }, body } = this
    // A call that has waited for its turn may get it while its connection closes.
    if (!this.socket.destroyed) this.fiber = client.run(this, route, { headers, body, guest })
  }

  send({ bytes, headers, status, text }: DirectResponse): void {
    const { admitted: { client, head }, socket } = this
    if (!socket.writable) return
    const { identity, settings: { origins } } = client.with
    const ofPort = linesOf(clusterHeadersOf(identity()), headers) + linesOf(originHeadersOf(head, origins), headers)
    // On Deno, an empty write over TLS never calls back.
    const body = mayHaveBody(status) && bytes?.length !== 0 ? bytes ?? text : ""
    const answerHead = answerHeadOf(status, ofPort + linesOf(headers), Buffer.byteLength(body))
    if (typeof body !== "string" || body.length > partBytes) return void this.sendLong(answerHead, body)
    this.sendLast(answerHead + body)
  }

  fail(cause: unknown): void {
    const { admitted: { client, head }, socket } = this
    if (!socket.writable) return
    const { failed, identity, settings: { origins } } = client.with
    failed("a route failed", cause)
    const more = { ...clusterHeadersOf(identity()), ...originHeadersOf(head, origins) }
    const text = problemText(500, routeFailed, more)
    this.noteUnread(text.length)
    socket.end(text, client.destroy)
  }

  /** Call it if the connection ends before the answer has left. */
  abandon(): void {
    this.fiber?.interruptUnsafe()
    this.noteUnread(0)
  }

  private async sendLong(head: string, body: Uint8Array | string): Promise<void> {
    const bytes = typeof body === "string" ? Buffer.from(body) : body
    this.socket.write(head)
    const last = await writeAllButLast(bytes, this.socket, (left) => this.noteUnread(left))
    if (last !== undefined) this.sendLast(last)
  }

  private sendLast(part: Uint8Array | string): void {
    const { socket } = this
    socket.write(part, () => {
      if (this.isCounted) this.noteUnread(0)
      if (socket.writable) this.onAnswered()
    })
    if (socket.writableLength > 0) this.noteUnread(socket.writableLength)
  }

  private noteUnread(bytes: number): void {
    this.isCounted = true
    this.admitted.client.noteUnread(bytes, this.admitted.guest !== undefined)
  }
}

/** A connection whose requests have all been plain calls. It answers them one at a time. */
export class PlainConnection {
  /** What has come, and belongs to no call that has begun. */
  private chunks: Array<Uint8Array> = []
  private waitingBytes = 0
  /** The request whose body is incomplete, and the call that has not been answered. At most one of them is set. */
  private arriving: Admitted | undefined
  private call: PlainCall | undefined
  private readonly socket: Socket
  private readonly host: Host
  private readonly with: Dependencies

  constructor(socket: Socket, host: Host, dependencies: Dependencies) {
    this.socket = socket
    this.host = host
    this.with = dependencies
    socket.on("data", this.onData).on("end", this.onEnd).on("close", this.onClose).on("error", this.onError)
  }

  /** Closes the connection, unless a request is under way, or its first one is still to come. */
  closeIfIdle(): void {
    if (this.socket.bytesRead > 0 && this.call === undefined && this.waitingBytes === 0) this.socket.destroy()
  }

  private readonly onData = (chunk: Uint8Array): void => {
    pacer.noteFrame()
    this.chunks.push(chunk)
    this.waitingBytes += chunk.length
    if (this.call === undefined) this.read()
    else if (this.waitingBytes >= maxWaitingBytes) this.socket.pause()
  }

  /** Like Node's server, it takes a client that has stopped sending for one that has left. */
  private readonly onEnd = (): void => {
    if (this.arriving === undefined) this.socket.end()
    else this.socket.end(problemText(400, endsEarly, clusterHeadersOf(this.with.identity())))
  }

  private readonly onError = (): void => void this.socket.destroy()

  private readonly onClose = (): void => {
    this.call?.abandon()
    this.arriving?.client.noteUnread(0, this.arriving.guest !== undefined)
  }

  private read(): void {
    const admitted = this.arriving ?? this.admit()
    if (admitted === undefined) return this.leave()
    if (this.waitingBytes >= admitted.head.end) return this.begin(admitted)
    if (this.arriving === undefined) admitted.client.expectBody()
    this.arriving = admitted
  }

  private admit(): Admitted | undefined {
    const { socket, with: { guests, settings } } = this
    const head = plainHeadIn(this.joined())
    const route = head && settings.directRoutes("POST", head.target)
    if (head === undefined || route === undefined) return undefined
    const asked = { method: "POST", url: head.target, httpVersion: "1.1", headers: head.headers, socket }
    const client = this.host.clientOf(asked)
    if (client === undefined || isForSocket(asked) || isForOtherNode(asked, settings)) return undefined
    const isOfGuest = isGuest(asked, this.with)
    if (verdictOn(asked, this.with, isOfGuest) !== undefined) return undefined
    client.wake()
    if (isOfGuest) guests.hold(client.open, head.end - head.start)
    return { client, head, route, guest: isOfGuest ? nameOf(client.open.address) : undefined }
  }

  private begin(admitted: Admitted): void {
    const { client, head: { end, start } } = admitted
    const bytes = this.joined()
    if (this.arriving !== undefined) client.wake()
    this.arriving = undefined
    this.keep(bytes.length > end ? bytes.subarray(end) : undefined)
    this.call = new PlainCall(admitted, bytes.subarray(start, end), this.socket, () => this.next(client))
    if (client.submit(this.call)) return
    this.keep(bytes)
    this.leave()
  }

  /** A request that waits already gets a turn of its own, so one client cannot fill a turn with thousands. */
  private next(client: HttpClient): void {
    if (this.waitingBytes === 0) {
      this.call = undefined
      return client.rest()
    }
    setImmediate(() => {
      if (!this.socket.writable) return
      this.call = undefined
      client.rest()
      if (this.waitingBytes < maxWaitingBytes) this.socket.resume()
      this.read()
    })
  }

  /** Node's parser reads past the stream, so later bytes would overtake any that were left in it, or put back. */
  private leave(): void {
    const { socket } = this
    socket.pause().off("data", this.onData).off("end", this.onEnd).off("close", this.onClose).off("error", this.onError)
    for (let more; socket.readableLength > 0 && (more = socket.read()) !== null;) this.chunks.push(more)
    this.host.pass()
    socket.resume()
    socket.emit("data", this.joined())
  }

  private joined(): Uint8Array {
    const bytes = this.chunks.length === 1 ? this.chunks[0] : undefined
    return bytes ?? Buffer.concat(this.chunks)
  }

  private keep(bytes: Uint8Array | undefined): void {
    this.chunks = bytes === undefined ? [] : [bytes]
    this.waitingBytes = bytes === undefined ? 0 : bytes.length
  }
}
