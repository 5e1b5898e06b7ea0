/**
 * Why a connection between two nodes has closed.
 *
 * @module
 */
import { Record, Schema } from "effect"

/**
 * The reasons for closing a connection, with their status codes (RFC 6455, section 7.4). Codes from 4000 belong to this
 * protocol and never change their meaning.
 */
export const codes = {
  /** The node is stopping, or has given up the peer's former address. */
  Leaving: 1001,
  /** The message is not part of this protocol, or is out of turn. */
  Malformed: 4000,
  /** More bytes in one frame, or before the proof, than the limits allow. */
  TooLarge: 1009,
  /** More frames per second than the limits allow. */
  TooFast: 4001,
  /** The two sides have no protocol version in common. */
  WrongVersion: 4002,
  WrongCluster: 4003,
  /** The other side asked for a different node than this one. */
  WrongNode: 4004,
  /** The other node is not a peer of this one. */
  UnknownNode: 4005,
  /** The other side does not know the cluster's secret, or TLS rejected its certificate. */
  WrongProof: 4006,
  /** The handshake took too long. */
  TooSlow: 4007,
  /** The other side was silent for several heartbeats. */
  Silent: 4008,
  /** The other side has opened a newer connection. */
  Superseded: 4009,
  /** Too many handshakes were pending. */
  Crowded: 4010,
  /** The client reads its responses more slowly than they come. */
  Backlog: 4011,
  /** The other node belongs to a cluster with other members, or its disk does not belong to this one. */
  WrongMembers: 4012,
} as const satisfies { readonly [why: string]: number }

/** A reason for this side to close a connection. */
export type Why = keyof typeof codes

/**
 * Every way for a connection to end: one of the reasons above, or `Lost` if the other side or the network closed it.
 * Two kinds of requests are refused before there is a WebSocket: `Browser` names an Origin, and `NoUpgrade` does not
 * ask for a WebSocket.
 */
export type End = Why | "Browser" | "NoUpgrade" | "Lost"

/** The ends that are the other side's fault. A node that stops and a network that fails are not. */
export type Refusal = Exclude<End, "Leaving" | "Lost">

export const isRefusal = (end: End): end is Refusal => end !== "Leaving" && end !== "Lost"

const ends: ReadonlyArray<End> = ["Browser", "NoUpgrade", "Lost", ...Record.keys(codes)]

export const refusals: ReadonlyArray<Refusal> = ends.filter(isRefusal)

const incompatibilities: ReadonlyArray<Why> = ["WrongVersion", "WrongCluster", "WrongNode", "UnknownNode", "WrongProof"]

/** Whether a status code says that the settings or versions of two nodes do not fit together. */
export const isIncompatibleCode = (code: number): boolean => incompatibilities.some((why) => codes[why] === code)

/** Whether either side closed the connection for that reason. Connecting again does not help then. */
export const isIncompatible = (closed: Closed): boolean =>
  closed.isIncompatible === true || incompatibilities.some((why) => why === closed.end)

/**
 * A connection has closed. `problem` names the fault, and is sent to the other side as the reason. A connection that was
 * `Lost` has `isIncompatible` if the other side or TLS refused it.
 */
export class Closed extends Schema.TaggedError<Closed>()("Closed", {
  end: Schema.Literals(ends),
  problem: Schema.String,
  isIncompatible: Schema.optionalKey(Schema.Boolean),
}) {
  override get message(): string {
    return this.problem
  }
}

/** The longest reason, in bytes, that fits into a close frame (RFC 6455, section 5.5). */
const maxReasonBytes = 123

/** The problem, cut to fit into a close frame. */
export const reasonOf = ({ problem }: Pick<Closed, "problem">): string => {
  const { read } = new TextEncoder().encodeInto(problem, new Uint8Array(maxReasonBytes))
  return problem.slice(0, read)
}
