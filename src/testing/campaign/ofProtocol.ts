/**
 * Any protocol as a subject, and the built-in ones by name.
 *
 * @module
 */
import { checkOptions } from "../../internal/options.ts"
import { checkDefinition } from "../../protocols/Claims.ts"
import type * as Literal from "../../protocols/log/LiteralProtocol.ts"
import * as MultiPaxos from "../../protocols/multipaxos/layer.ts"
import * as Paxos from "../../protocols/paxos/layer.ts"
import { type AnyProtocol, withClaims } from "../../protocols/Protocol.ts"
import * as Raft from "../../protocols/raft/layer.ts"
import * as Viewstamped from "../../protocols/viewstamped/layer.ts"
import { ofGeneric } from "./consensus/generic.ts"
import { ofRegister } from "./consensus/register.ts"
import { ofConsensus } from "./consensus/subject.ts"
import { ofLog } from "./log/subject.ts"
import { type Subject, type Tampering, tamperingForms } from "./Subject.ts"

/** A protocol as a subject, whose days are drawn and judged by its claims. `tampering` can plant a bug. */
export const ofProtocol = (given: AnyProtocol | Literal.LogProtocol, tampering?: Tampering): Subject => {
  checkOptions("ofProtocol", tampering, tamperingForms, "misspellings")
  const protocol = withClaims<AnyProtocol>(given)
  checkDefinition(protocol.kind, protocol)
  switch (protocol.kind) {
    case "log":
      return ofLog(protocol, tampering)
    case "consensus":
      return ofConsensus(protocol, tampering)
    case "generic":
      return ofGeneric(protocol, tampering)
    case "register":
      return ofRegister(protocol, tampering)
  }
}

/** Paxos as a subject. `tampering` can plant a bug. */
export const paxos = (tampering?: Tampering): Subject => ofProtocol(Paxos.paxos, tampering)

/** Multi-Paxos as a subject. `tampering` can plant a bug. */
export const multiPaxos = (tampering?: Tampering): Subject => ofProtocol(MultiPaxos.multiPaxos, tampering)

/** Raft as a subject. `tampering` can plant a bug. */
export const raft = (tampering?: Tampering): Subject => ofProtocol(Raft.raft, tampering)

/** Viewstamped Replication as a subject. `tampering` can plant a bug. */
export const viewstamped = (tampering?: Tampering): Subject => ofProtocol(Viewstamped.viewstamped, tampering)
