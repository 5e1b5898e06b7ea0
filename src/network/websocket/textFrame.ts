/**
 * Encodes a text as a WebSocket frame (RFC 6455, section 5.2).
 *
 * ws could do that too, by more function calls and two writes. A busy sender does not notice the difference. But one
 * write of a single client waits for four frames, each made with cold caches, and took 5 % longer with ws. `deno task
 * bench sockets` compares the two with warm caches.
 *
 * ws still reads frames, and sends the control frames and the closing handshake. Its frames and these keep their order
 * as long as ws writes at once. It does so without permessage-deflate (`socketOptions`) and without Blobs.
 *
 * @module
 */
import { builtin } from "../../internal/builtin.ts"

const { Buffer } = builtin("node:buffer")

/** Which side of a connection this is. */
export type Side = "connecting" | "accepting"

const wholeText = 0x81
const masked = 0x80

const encoder = new TextEncoder()

/**
 * Encodes a text as a single frame. The connecting side must mask it, and uses a mask of zeros, which changes nothing.
 */
export const textFrame = (text: string, side: Side, length: number = Buffer.byteLength(text)): Uint8Array => {
  const lengthBytes = length < 126 ? 0 : length < 2 ** 16 ? 2 : 8
  const maskBytes = side === "connecting" ? 4 : 0
  const head = 2 + lengthBytes + maskBytes
  const frame = Buffer.allocUnsafe(head + length)
  frame[0] = wholeText
  frame[1] = (maskBytes > 0 ? masked : 0) | (lengthBytes === 0 ? length : lengthBytes === 2 ? 126 : 127)
  if (lengthBytes === 2) {
    frame[2] = length >> 8
    frame[3] = length & 255
  }
  if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2)
  for (let at = head - maskBytes; at < head; at++) frame[at] = 0
  // `frame.write` takes four times as long when caches are cold.
  encoder.encodeInto(text, new Uint8Array(frame.buffer, frame.byteOffset + head, length))
  return frame
}
