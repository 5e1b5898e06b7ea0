/**
 * Serves one page and its requests to a browser on this machine.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import { Cause, Data, Effect, FiberSet, type Scope } from "effect"
import { type ListenFailed, open } from "../../network/websocket/port.ts"
import { maxBodyBytes } from "./limits.ts"

/** A request is refused, for a reason that the page shows. */
export class Refused extends Data.Error<{ readonly status: number; readonly message: string }> {}

/** What is served. */
export interface Routes {
  /** The HTML at `/`. */
  readonly page: string
  /** By path: answers the JSON text of a POST. It is interrupted if the browser stops waiting. */
  readonly posts: ReadonlyMap<string, (body: string) => Effect.Effect<object, Refused>>
}

interface Answer {
  readonly status: number
  readonly type: string
  readonly body: string
}

/** Another name that resolves to this machine may belong to anybody. The port may differ, as through a tunnel. */
const loopback = /^(127\.0\.0\.1|localhost)(:\d+)?$/i

const bodyOf = (request: IncomingMessage): Effect.Effect<string, Refused> =>
  Effect.callback((resume) => {
    const chunks: Array<Buffer> = []
    let bytes = 0
    request.on("data", (chunk: Buffer) => {
      bytes += chunk.length
      if (bytes <= maxBodyBytes) chunks.push(chunk)
      else resume(new Refused({ status: 413, message: `a request may have at most ${maxBodyBytes} bytes` }))
    })
    request.on("end", () => resume(Effect.succeed(Buffer.concat(chunks).toString())))
  })

const answer = Effect.fnUntraced(
  function* (routes: Routes, request: IncomingMessage): Effect.fn.Return<Answer, Refused> {
    const { headers: { host = "", origin }, method, url = "" } = request
    const refuse = (status: number, message: string) => new Refused({ status, message })
    if (!loopback.test(host)) return yield* refuse(403, "open this page at 127.0.0.1 or localhost")
    const [path = ""] = url.split("?")
    if (method === "GET" && path === "/") return { status: 200, type: "text/html", body: routes.page }
    const post = method === "POST" ? routes.posts.get(path) : undefined
    if (post === undefined) return yield* refuse(404, "there is no such page; open /")
    if (origin !== undefined && origin !== `http://${host}`) {
      return yield* refuse(403, "only this server's own page may ask")
    }
    return { status: 200, type: "application/json", body: JSON.stringify(yield* post(yield* bodyOf(request))) }
  },
)

const plain = (status: number, body: string): Answer => ({ status, type: "text/plain", body })

const send = (response: ServerResponse, { body, status, type }: Answer): void => {
  response.writeHead(status, {
    "content-type": `${type}; charset=utf-8`,
    "cache-control": "no-store",
    "x-content-type-options": "nosniff",
  })
  response.end(body)
}

/** Listens on 127.0.0.1 until the scope closes. Returns the page's URL. */
export const listen: (routes: Routes, port: number) => Effect.Effect<string, ListenFailed, Scope.Scope> = Effect
  .fnUntraced(
    function* (routes, port) {
      const fork = yield* FiberSet.makeRuntime<never, void, never>()
      const server = createServer((request, response) => {
        const fiber = answer(routes, request).pipe(
          Effect.catch(({ message, status }) => Effect.succeed(plain(status, message))),
          Effect.catchDefect((defect) =>
            Effect.as(
              Effect.logError("a request failed", Cause.die(defect)),
              plain(500, "the server failed; see its log"),
            )
          ),
          Effect.map((it) => send(response, it)),
          fork,
        )
        response.on("close", () => fiber.interruptUnsafe())
      })
      const address = yield* open(server, {
        whom: "browsers",
        hostname: "127.0.0.1",
        port,
        failed: (problem) => fork(Effect.logError(`the port has failed: ${problem}`)),
        leave: () => server.closeAllConnections(),
      })
      return `http://${address}/`
    },
  )
