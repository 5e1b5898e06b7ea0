/**
 * Process groups as the subject of a campaign.
 *
 * @module
 */
import type { ReplicatedClientService } from "../../../../replicated/client/ReplicatedClientService.ts"
import type * as ReplicatedService from "../../../../replicated/ReplicatedService.ts"
import { ProcessGroups } from "../../../../services/groups/service/ProcessGroups.ts"
import type { Subject } from "../../Subject.ts"
import { ofService } from "../subject.ts"
import { Crowd, situations } from "./Crowd.ts"

/** How far clock rates may differ. Coordinators still take turns then, because a process relies on only 0.9 of its lease. */
const maxDrift = 0.02

/** Ordered multicast as a subject. `bug` can plant a bug in the service, or between a process and its client. */
export const multicast = (
  bug: {
    readonly service?: ReplicatedService.Any
    readonly client?: (client: ReplicatedClientService) => ReplicatedClientService
  } = {},
): Subject => ({
  ...ofService(bug.service ?? ProcessGroups, {
    situations,
    maxDrift,
    workload: (stage) => {
      const crowd = new Crowd(stage, bug.client ?? ((same) => same))
      return { act: () => crowd.act, look: () => crowd.look, verdict: () => crowd.verdict() }
    },
  }),
  name: "multicast",
})
