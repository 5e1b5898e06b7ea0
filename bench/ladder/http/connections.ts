/**
 * Posts over HTTP, with one connection for each caller. It writes to sockets itself, because `fetch` would take more of the
 * machine than the server does.
 *
 * @module
 */
import { Effect } from "effect"
import { connect, type Socket } from "node:net"

class Connection {
  private readonly socket: Socket
  private readonly idle: Set<Connection>
  private received = ""
  private onAnswer = () => {}

  constructor({ hostname, port }: URL, idle: Set<Connection>) {
    this.idle = idle
    this.socket = connect({ host: hostname, port: Number(port), noDelay: true })
    this.socket.on("data", (data) => this.read(this.received + data.toString("latin1")))
    this.socket.on("close", () => {
      if (!idle.delete(this)) throw new Error("the server has closed a connection without an answer")
    })
  }

  close(): void {
    this.socket.destroy()
  }

  ask(request: string, onAnswer: () => void): void {
    this.idle.delete(this)
    this.onAnswer = onAnswer
    this.socket.write(request)
  }

  private read(text: string): void {
    this.received = text
    const head = text.indexOf("\r\n\r\n")
    if (head < 0) return
    const length = /content-length: (\d+)/i.exec(text)?.[1]
    if (length === undefined || !text.startsWith("HTTP/1.1 200")) throw new Error(`the server answered ${text}`)
    if (text.length < head + 4 + Number(length)) return
    this.received = ""
    this.idle.add(this)
    this.onAnswer()
  }
}

/** The connections to one server. */
export interface Connections {
  /** Posts JSON in ASCII, and waits for a success. */
  readonly post: (path: string, body: string) => Effect.Effect<void>
  readonly close: Effect.Effect<void>
}

/** Connects as callers need it. */
export const connectionsTo = (server: string): Connections => {
  const [url, idle] = [new URL(server), new Set<Connection>()]
  const headers = `host: ${url.host}\r\nuser-agent: synod-bench\r\naccept: */*\r\ncontent-type: application/json`
  return {
    post: (path, body) => {
      const request = `POST ${path} HTTP/1.1\r\n${headers}\r\ncontent-length: ${body.length}\r\n\r\n${body}`
      return Effect.callback<void>((resume) => {
        const [connection = new Connection(url, idle)] = idle
        connection.ask(request, () => resume(Effect.void))
      })
    },
    close: Effect.sync(() => idle.forEach((connection) => connection.close())),
  }
}
