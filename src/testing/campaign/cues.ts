/**
 * The cues that a protocol with many leaders never gives.
 *
 * @module
 */
import { Effect } from "effect"
import { majority } from "../../model/Quorum.ts"
import { allPropose } from "../../protocols/Claims.ts"
import { readsAndWrites } from "../../protocols/generic/relations.ts"
import { settle } from "../../protocols/log/settings.ts"
import type { AnyProtocol } from "../../protocols/Protocol.ts"
import { defaultTimeouts } from "../../protocols/Timeouts.ts"
import type { Role } from "../../role/Role.ts"
import type { Cue } from "../faults/Fault.ts"

const absentIn = (roles: ReadonlyArray<Role>): ReadonlyArray<Cue> =>
  roles.some(({ fields }) => "mode" in fields) ? ["is elected"] : ["is elected", "changes its mode"]

/** Empty for any other protocol, so that its seeds keep their faults. */
export const absentCuesOf = (protocol: AnyProtocol | undefined, size: number): ReadonlyArray<Cue> => {
  if (protocol?.kind === "generic") {
    return absentIn(protocol.makeRoles({ size, quorums: majority(size), patience: defaultTimeouts, ...readsAndWrites }))
  }
  if (protocol?.kind !== "log" || !allPropose(protocol)) return []
  return absentIn([protocol.makeReplica(Effect.runSync(settle(majority(size))))])
}
