/**
 * Paxos as the subject of a campaign.
 *
 * @module
 */
import * as Paxos from "../../../protocols/paxos/layer.ts"
import { ofConsensus } from "../consensus/subject.ts"
import type { Subject, Tampering } from "../Subject.ts"

/** Paxos as a subject. `tampering` can plant a bug. */
export const paxos = (tampering?: Tampering): Subject => ofConsensus(Paxos.paxos, tampering)
