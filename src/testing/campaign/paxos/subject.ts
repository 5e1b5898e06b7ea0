/**
 * Paxos as the subject of a campaign.
 *
 * @module
 */
import * as Paxos from "../../../protocols/paxos/layer.ts"
import { ofConsensus } from "../consensus/subject.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"

/** Paxos as a subject. `tampering` can plant a bug. */
export const paxos = (tampering?: Tampering): Subject => ofConsensus(Paxos.paxos, tampering)
