/** A program that simulates a planted bug: disks that report a sync too early. */
import { multiPaxos } from "../../../src/testing/campaign/mod.ts"
import { main } from "../../../src/cli/mod.ts"
import { hasty } from "../../support/tampering.ts"

/** Multi-Paxos on disks that report a sync too early. */
export const hastyMultiPaxos = multiPaxos(hasty)

if (import.meta.main) main({ subjects: [hastyMultiPaxos] })
