/** What a client does if an answer takes longer than a heartbeat interval to arrive. */
import { expect, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { Buffer } from "node:buffer"
import type { AddressInfo } from "node:net"
import { onTestFinished, vi } from "vitest"
import { WebSocketServer } from "ws"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import { Timers } from "../../../src/internal/time/Timers.ts"
import { Connection } from "../../../src/network/websocket/Connection.ts"
import type { Request, Response } from "../../../src/replicated/wire/messages.ts"

/** More than the heartbeats after which a client gives up a silent node. */
const parts = 6

/** The bytes of a text frame, in parts. */
const partsOf = (text: string): ReadonlyArray<Buffer> => {
  const payload = Buffer.from(text)
  const frame = Buffer.concat([Buffer.from([0x81, 126, payload.length >> 8, payload.length & 255]), payload])
  const length = Math.ceil(frame.length / parts)
  return Array.from({ length: parts }, (_, part) => frame.subarray(part * length, (part + 1) * length))
}

interface SlowNode {
  readonly server: WebSocketServer
  readonly asked: ReadonlyArray<string>
  /** How many bytes it had written after each part. */
  readonly written: ReadonlyArray<number>
}

/**
 * A node that sends its answer in parts: the first at once, then one per ping. It cannot answer a ping within a frame.
 */
const slowNode = Effect.acquireRelease(
  Effect.callback<SlowNode>((resume) => {
    const [asked, written] = [new Array<string>(), new Array<number>()]
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0, autoPong: false })
    server.on("connection", (socket, { socket: stream }) => {
      const left: Array<Buffer> = []
      const writePart = () => {
        stream.write(left.shift()!)
        written.push(stream.bytesWritten)
      }
      socket.on("ping", (data) => left.length > 0 ? writePart() : socket.pong(data))
      socket.on("message", (text) => {
        const requests: ReadonlyArray<Request> = JSON.parse(String(text))
        for (const { _tag, id } of requests) {
          asked.push(_tag)
          if (_tag !== "Query" || asked.length > 1) continue
          const exit = { _tag: "Success", value: "x".repeat(1000) } as const
          const response: Response = { _tag: "Answered", id, exit, ageMs: 0 }
          left.push(...partsOf(JSON.stringify([response])))
          writePart()
        }
      })
      socket.send(JSON.stringify({ node: "a", frameBytes: 1_000_000 }))
    })
    server.once("listening", () => resume(Effect.succeed({ server, asked, written })))
  }),
  ({ server }) =>
    Effect.sync(() => {
      for (const socket of server.clients) socket.terminate()
      server.close()
    }),
)

/** Timers whose time moves only when told, so that a pause of this process cannot pass for silence of the node. */
const steppedTimers = Effect.map(Timers, (real) => {
  const waiting = new Set<{ readonly atMs: number; readonly task: () => void }>()
  let nowMs = 0
  const after = (ms: number, task: () => void) => {
    const timer = { atMs: nowMs + ms, task }
    waiting.add(timer)
    return () => void waiting.delete(timer)
  }
  const advance = (ms: number) => {
    nowMs += ms
    for (const timer of waiting) if (timer.atMs <= nowMs && waiting.delete(timer)) timer.task()
  }
  return { timers: { ...real, after }, advance }
})

it.live("Client: treats a node whose answer arrives slowly as alive, and does not repeat its request", () =>
  Effect.gen(function* () {
    const [{ asked, server, written }, { advance, timers }] = [yield* slowNode, yield* steppedTimers]
    const listen = vi.spyOn(Connection.prototype, "listen")
    onTestFinished(() => listen.mockRestore())
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`
    const transports = yield* Effect.provideService(WebSocketClient.transports({ urls: [url] }), Timers, timers)
    const client = yield* ReplicatedClient.make(transports, { timeout: "5 minutes" })
    const query = yield* Effect.forkChild(client.query({ service: "S", procedure: "P", payload: null }, "stale"))
    const bytesRead = () => Reflect.get(listen.mock.contexts.at(-1) as Connection, "stream").bytesRead
    for (let part = 0; part < parts - 1; part++) {
      const hasArrived = () => written[part] !== undefined && bytesRead() >= written[part]!
      yield* Effect.promise(() => vi.waitUntil(hasArrived, { interval: 1, timeout: 60_000 }))
      advance(1000)
    }
    expect(yield* Fiber.join(query)).toMatchObject({ exit: { value: "x".repeat(1000) } })
    expect(asked).toEqual(["Query"])
  }))
