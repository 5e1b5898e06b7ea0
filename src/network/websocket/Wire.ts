/**
 * The format of messages after the handshake: frames of datagrams, as JSON. `JsonText` puts tabs around long commands.
 *
 * For batches of commands, JSON is about as long as SchemaBinary and `@msgpack/msgpack`, and takes a quarter to a half
 * of their time (`deno task bench sockets`). msgpackr 2.1.3 takes three quarters of JSON's time for one command, but
 * 1.2 to 1.7 times as long for 16 and more. With records, which both ends must learn, it takes half the time for one
 * command, and 0.9 to 1.2 times as long for 16 and more.
 *
 * @module
 */
import { Schema } from "effect"
import { compiled } from "../../internal/compiled.ts"
import { memoizeLast } from "../../internal/memoize.ts"
import type * as Address from "../../model/Address.ts"
import * as JsonText from "../../model/JsonText.ts"
import type { NodeId } from "../../model/NodeId.ts"
import type { Envelope } from "../Network.ts"

/** A range of protocol versions, including both ends. The handshake is part of the protocol. */
export interface Versions {
  readonly oldest: number
  readonly newest: number
}

/** The versions that this code speaks. */
export const versions: Versions = { oldest: 1, newest: 1 }

/**
 * A datagram. It does not name its nodes, because they are the two ends of the connection. So no node can pass for
 * another.
 */
export type Datagram = readonly [
  fromRole: string,
  fromInstance: string,
  toRole: string,
  toInstance: string,
  message: unknown,
]

/** The datagrams of one frame, in the order in which they were sent. */
const Frame = Schema.Array(
  Schema.Tuple([Schema.String, Schema.String, Schema.String, Schema.String, Schema.Unknown]),
)

const isFrame = Schema.is(compiled(Frame))

/** Decodes the datagrams of a frame; `undefined` if the text is not a frame. */
export const decode = (text: string): ReadonlyArray<Datagram> | undefined => {
  try {
    const frame: unknown = JsonText.parse(text)
    return isFrame(frame) ? frame : undefined
  } catch {
    // The text is not JSON. The caller tells the sender.
    return undefined
  }
}

/** The envelope of a datagram that came from one node to another. */
export const open = (
  [fromRole, fromInstance, toRole, toInstance, message]: Datagram,
  from: NodeId,
  to: NodeId,
): Envelope => ({
  from: { node: from, role: fromRole, instance: fromInstance },
  to: { node: to, role: toRole, instance: toInstance },
  message,
})

/** The peers of a broadcast get the very same string, which is then made into bytes only once. */
const bracketed = memoizeLast((text) => `[${text}]`)

/** Makes a frame of encoded datagrams. */
export const join = (datagrams: ReadonlyArray<string>): string => bracketed(datagrams.join(","))

/** The bytes that a frame adds: once for itself, and for each datagram after the first. */
export const overhead = { frame: 2, datagram: 1 }

/**
 * Encodes datagrams. It encodes a message once if it goes to several nodes in a row, and a pair of addresses once if
 * several messages in a row go between them.
 */
export class Encoder {
  private message: unknown
  private text: string | undefined
  private from: Address.Address | undefined
  private to: Address.Address | undefined
  private names = ""
  private datagram: string | undefined

  /** The JSON of a datagram. Throws if the message has none, which is a bug in the sender. */
  encode({ from, message, to }: Envelope): string {
    if (message !== this.message || typeof message !== "object") {
      this.text = JsonText.stringifyMarked(message)
      this.message = message
      this.datagram = undefined
    }
    if (!isNamedAs(from, this.from) || !isNamedAs(to, this.to)) {
      this.names = `${name(from)},${name(to)}`
      this.from = from
      this.to = to
      this.datagram = undefined
    }
    return this.datagram ??= `[${this.names},${this.text}]`
  }
}

const isNamedAs = ({ instance, role }: Address.Address, other: Address.Address | undefined): boolean =>
  role === other?.role && instance === other.instance

const name = ({ instance, role }: Address.Address): string => `${JSON.stringify(role)},${JSON.stringify(instance)}`
