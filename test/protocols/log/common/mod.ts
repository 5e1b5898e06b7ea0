/**
 * What the common parts of logs promise beyond the conformance suite: exact delays, limits, errors, leases and pre-votes.
 * The tests run for the protocol that `machines.ts` names.
 */
import "./catchUp.ts"
import "./compaction.ts"
import "./handover.ts"
import "./layer.ts"
import "./lease.ts"
import "./lostDisk.ts"
import "./partial.ts"
import "./readIndex.ts"
import "./replacedDisk.ts"
import "./slowLink.ts"
import "./suspicion.ts"
