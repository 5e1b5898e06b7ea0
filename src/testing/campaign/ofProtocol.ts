/**
 * Any protocol as a subject.
 *
 * @module
 */
import type { Protocol } from "../../protocols/Protocol.ts"
import { ofLog } from "./log/subject.ts"
import { paxos } from "./paxos/subject.ts"
import type { Subject } from "./Subject.ts"
import type { Tampering } from "./Tampering.ts"

/** A protocol as a subject, whose days are drawn and judged by its claims. `tampering` can plant a bug. */
export const ofProtocol = (protocol: Protocol, tampering?: Tampering): Subject =>
  protocol.kind === "log" ? ofLog(protocol, tampering) : paxos(tampering)
