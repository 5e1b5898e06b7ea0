/**
 * Calls the counter over HTTP, with one connection for each caller. It writes to sockets itself, because `fetch` would take
 * more of the machine than the server does.
 *
 * @module
 */
import { Effect } from "effect"
import { connect, type Socket } from "node:net"
import { serveOrders } from "../../live/orders.ts"
import { runMain } from "../program.ts"

const { host, hostname, port } = new URL(String(Deno.args[0]))
/** Only the router understands an escaped letter. */
const procedure = Deno.args[1] === "router" ? "%41dd" : "Add"
const body = JSON.stringify({ by: 1 })
const request = new TextEncoder().encode([
  `POST /v1/services/Counter/${procedure} HTTP/1.1`,
  `host: ${host}`,
  "user-agent: synod-bench",
  "accept: */*",
  "content-type: application/json",
  `content-length: ${body.length}`,
  "",
  body,
].join("\r\n"))

const idle = new Set<Connection>()

class Connection {
  private readonly socket: Socket = connect({ host: hostname, port: Number(port), noDelay: true })
  private received = ""
  private onAnswer = () => {}

  constructor() {
    this.socket.on("data", (data) => this.read(this.received + data.toString("latin1")))
    this.socket.on("close", () => {
      if (!idle.delete(this)) throw new Error("the server has closed a connection without an answer")
    })
  }

  ask(onAnswer: () => void): void {
    idle.delete(this)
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
    idle.add(this)
    this.onAnswer()
  }
}

const add = Effect.callback<void>((resume) => {
  const [connection = new Connection()] = idle
  connection.ask(() => resume(Effect.void))
})

runMain(Effect.andThen(add, serveOrders({ put: () => add })))
