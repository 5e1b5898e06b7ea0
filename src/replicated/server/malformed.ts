/**
 * Answers malformed requests with a problem, as all routes do. Node's server and ws have other formats.
 *
 * @module
 */
import { type Buffer, isAscii } from "node:buffer"
import * as http from "node:http"
// @ts-types="@types/ws"
import type { WebSocketServer } from "ws"
import type { Duplex } from "node:stream"
import type { HeaderFields } from "../wire/http.ts"
import { problemText, sendProblem, setHeaders } from "./web.ts"

/** Node's error for bytes that it cannot parse. */
interface Unread {
  readonly code?: string
  /** The received bytes around the error. */
  readonly rawPacket?: Buffer
}

const answerTo = ({ code, rawPacket }: Unread, headers: HeaderFields): string => {
  if (code === "HPE_HEADER_OVERFLOW") {
    return problemText(431, `the path and the headers of a request have at most ${http.maxHeaderSize} bytes`, headers)
  }
  const line = rawPacket?.subarray(0, rawPacket.indexOf("\n"))
  return line !== undefined && /^[A-Z]+ \//.test(line.toString("latin1")) && !isAscii(line)
    ? problemText(
      400,
      "a path may contain only ASCII: percent-encode the UTF-8 bytes of other characters, as in caf%C3%A9",
      headers,
    )
    : problemText(400, "this is not an HTTP/1.1 request", headers)
}

/**
 * Whether an answer is under way. The client would take a further answer for a part of it, or for the answer to an
 * earlier request.
 */
const isUnderWay = ({ headersSent, req }: http.ServerResponse): boolean => headersSent || req.complete

/** Makes both servers answer with problems. */
export const answerByProblems = (
  server: http.Server,
  webSockets: WebSocketServer,
  answersOn: (socket: Duplex) => ReadonlyArray<http.ServerResponse>,
  headers: () => HeaderFields,
): void => {
  server.on("checkExpectation", (_, outgoing) => {
    setHeaders(outgoing, headers())
    sendProblem(outgoing, 417, "nothing but 100-continue can be expected")
  })
  server.on("clientError", (error: Unread, socket) => {
    // The connection is broken, or TLS has not opened it.
    if (error.code?.startsWith("HPE_") !== true || !socket.writable) return socket.destroy()
    const isWithin = answersOn(socket).some(isUnderWay)
    socket.end(isWithin ? "" : answerTo(error, headers()), () => socket.destroy())
  })
  webSockets.on("wsClientError", ({ message }, socket) => {
    socket.end(problemText(400, message, { ...headers(), "sec-websocket-version": "13" }), () => socket.destroy())
  })
}
