/**
 * Any protocol for consensus as the subject of a campaign.
 *
 * @module
 */
import { majority } from "../../../model/Quorum.ts"
import { nearestSize } from "../../../protocols/Claims.ts"
import type { ConsensusProtocol } from "../../../protocols/consensus/ConsensusProtocol.ts"
import { followsPaxos } from "../paxos/followsPaxos.ts"
import * as Paxos from "../paxos/Watch.ts"
import type { Subject } from "../Subject.ts"
import type { Tampering } from "../Tampering.ts"
import { ConsensusClients, situations } from "./ConsensusClients.ts"
import { ofRoles } from "./ofRoles.ts"

/**
 * A protocol for consensus as a subject. It is judged by what its clients learn. If its roles follow Paxos, their
 * messages and disks are checked too. `tampering` can plant a bug.
 */
export const ofConsensus = (protocol: ConsensusProtocol, tampering?: Tampering): Subject => {
  const size = nearestSize(protocol, 3)
  const isPaxos = followsPaxos(protocol, size, majority(size))
  return ofRoles(protocol, {
    layer: protocol.layer,
    situations: [...isPaxos ? Paxos.situations : [], ...situations],
    clients: (cluster, mix, stage, liars) => new ConsensusClients(cluster, mix, stage, liars.length > 0),
    checks: ({ canLoseDisks, nodes, quorums }, stage, liars) =>
      isPaxos && liars.length === 0 && !canLoseDisks && followsPaxos(protocol, nodes, quorums)
        ? { watchers: [new Paxos.Watch(stage, quorums.phase2)], judged: { "the roles' messages and disks": 1 } }
        : { watchers: [], judged: { "the roles' messages and disks": 0 } },
  }, tampering)
}
