/** What a client does if an answer takes longer than a heartbeat interval to arrive. */
import { expect, it } from "@effect/vitest"
import { Effect, Option } from "effect"
import { Buffer } from "node:buffer"
import type { AddressInfo } from "node:net"
import { WebSocketServer } from "ws"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import * as WebSocketClient from "../../../src/connect/WebSocketClient.ts"
import type { Request, Response } from "../../../src/replicated/wire/messages.ts"

/** The bytes of a text frame, in three parts. */
const partsOf = (text: string): ReadonlyArray<Buffer> => {
  const payload = Buffer.from(text)
  const header = Buffer.from([0x81, 126, payload.length >> 8, payload.length & 255])
  const [third, end] = [Math.ceil(payload.length / 3), payload.length]
  return [
    Buffer.concat([header, payload.subarray(0, third)]),
    payload.subarray(third, 2 * third),
    payload.subarray(2 * third, end),
  ]
}

/**
 * A node that sends its answer in parts: the first at once, then one per ping. It cannot answer a ping within a frame.
 */
const slowNode = Effect.acquireRelease(
  Effect.callback<{ readonly server: WebSocketServer; readonly asked: Array<string> }>((resume) => {
    const asked: Array<string> = []
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0, autoPong: false })
    server.on("connection", (socket, { socket: stream }) => {
      let parts: ReadonlyArray<Buffer> = []
      const writePart = () => {
        const [part, ...rest] = parts
        parts = rest
        if (part !== undefined) stream.write(part)
      }
      socket.on("ping", (data) => parts.length > 0 ? writePart() : socket.pong(data))
      socket.on("message", (text) => {
        const requests: ReadonlyArray<Request> = JSON.parse(String(text))
        for (const { _tag, id } of requests) {
          asked.push(_tag)
          if (_tag !== "Query" || asked.length > 1) continue
          const exit = { _tag: "Success", value: "x".repeat(1000) } as const
          const response: Response = { _tag: "Answered", id, exit, ageMs: 0 }
          parts = partsOf(JSON.stringify([response]))
          writePart()
        }
      })
      socket.send(JSON.stringify({ node: "a", frameBytes: 1_000_000 }))
    })
    server.once("listening", () => resume(Effect.succeed({ server, asked })))
  }),
  ({ server }) =>
    Effect.sync(() => {
      for (const socket of server.clients) socket.terminate()
      server.close()
    }),
)

it.live("Client: treats a node whose answer arrives slowly as alive, and does not repeat its request", () =>
  Effect.gen(function* () {
    const { asked, server } = yield* slowNode
    const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}`
    const client = yield* ReplicatedClient.make(yield* WebSocketClient.transports({ urls: [url] }))
    const query = client.query({ service: "S", procedure: "P", payload: null }, "stale")
    expect(yield* Effect.option(query)).toMatchObject(Option.some({ exit: { value: "x".repeat(1000) } }))
    expect(asked).toEqual(["Query"])
  }))
