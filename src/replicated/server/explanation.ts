/**
 * Tells a page why its WebSocket is refused (`wire/refusals.ts`). The socket never reaches the replica: it gets the handshake
 * and a close frame in one piece, and nothing that it sends is read.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { createHash } from "node:crypto"
import { reasonOf } from "../../network/websocket/Closed.ts"
import { explainParameter, refusalStatusBase } from "../wire/refusals.ts"
import { wantsWebSocket } from "./admission.ts"
import { type RequestHead, urlOf } from "./web.ts"

/** From RFC 6455, section 1.3. */
const handshakeSuffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

/** The first byte of a close frame. */
const closeOpcode = 0x88

const closeFrameOf = (status: number, problem: string): Uint8Array => {
  const reason = Buffer.from(reasonOf({ problem }))
  return Buffer.concat([Buffer.from([closeOpcode, 2 + reason.length, status >> 8, status & 0xff]), reason])
}

/** The bytes that answer a refused request; `undefined` if it has asked for no explanation. */
export const explanationFor = (incoming: RequestHead, status: number, problem: string): Uint8Array | undefined => {
  const { "sec-websocket-key": key, "sec-websocket-protocol": offered } = incoming.headers
  if (!wantsWebSocket(incoming) || key === undefined) return undefined
  if (URL.parse(urlOf(incoming))?.searchParams.has(explainParameter) !== true) return undefined
  const lines = [
    "HTTP/1.1 101 Switching Protocols",
    "connection: Upgrade",
    "upgrade: websocket",
    `sec-websocket-accept: ${createHash("sha1").update(key + handshakeSuffix).digest("base64")}`,
    // A browser that has offered subprotocols fails the connection unless one is chosen.
    ...offered === undefined ? [] : ["sec-websocket-protocol: synod"],
  ]
  return Buffer.concat([
    Buffer.from(`${lines.join("\r\n")}\r\n\r\n`),
    closeFrameOf(refusalStatusBase + status, problem),
  ])
}
