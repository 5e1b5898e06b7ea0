/**
 * WebSockets of the package ws, with nothing of Synod on top.
 *
 * @module
 */
import { Effect, Schedule } from "effect"
// @ts-types="@types/ws"
import { WebSocket, WebSocketServer } from "ws"
import { withoutMask } from "../../../src/network/websocket/Connection.ts"
import { hostname } from "../../live/ports.ts"

/** Sends a text. */
export type Send = (text: string) => void

/** Listens for as long as the process runs, and returns the URL. */
export const listen = (port: number, onText: (text: string, reply: Send) => void): Effect.Effect<string> =>
  Effect.callback((resume) => {
    const server = new WebSocketServer({ host: hostname, port }, () => {
      const address = server.address()
      if (address === null || typeof address === "string") throw new Error("a server listens without a port")
      resume(Effect.succeed(`ws://${hostname}:${address.port}`))
    })
    server.on("connection", (socket) => {
      const reply: Send = (text) => socket.send(text)
      socket.on("message", (data) => onText(String(data), reply))
    })
  })

/** Connects as soon as somebody listens. */
export const connect = (url: string, onText: (text: string) => void): Effect.Effect<Send, Error> =>
  Effect.callback<Send, Error>((resume) => {
    const socket = new WebSocket(url, { perMessageDeflate: false, generateMask: withoutMask })
    socket.on("message", (data) => onText(String(data)))
    socket.on("error", (error) => resume(Effect.fail(error)))
    socket.on("open", () => resume(Effect.succeed((text) => socket.send(text))))
  }).pipe(Effect.retry({ schedule: Schedule.spaced("100 millis"), times: 300 }))
