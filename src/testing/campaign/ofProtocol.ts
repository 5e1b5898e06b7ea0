/**
 * Any protocol as a subject.
 *
 * @module
 */
import type { Protocol } from "../../protocols/Protocol.ts"
import { ofConsensus } from "./consensus/subject.ts"
import { ofLog } from "./log/subject.ts"
import { ofRegister } from "./register.ts"
import type { Subject, Tampering } from "./Subject.ts"

/** A protocol as a subject, whose days are drawn and judged by its claims. `tampering` can plant a bug. */
export const ofProtocol = (protocol: Protocol, tampering?: Tampering): Subject => {
  switch (protocol.kind) {
    case "log":
      return ofLog(protocol, tampering)
    case "consensus":
      return ofConsensus(protocol, tampering)
    case "register":
      return ofRegister(protocol, tampering)
  }
}
