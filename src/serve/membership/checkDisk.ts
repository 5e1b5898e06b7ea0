/**
 * Refuses to start a node on a disk whose record forbids that.
 *
 * @module
 */
import { Effect } from "effect"
import type { SqliteDiskService } from "../../storage/sqlite/mod.ts"
import { InvalidSetting } from "../settings/load.ts"
import type { Settings } from "../settings/settings.ts"
import { Version } from "../version.ts"
import { DiskRetired } from "./MembershipRecord.ts"

/**
 * A violated invariant bars only the version that violated it. A bug can stop all nodes although their disks are sound,
 * and a corrected program must be able to go on from them.
 */
export const checkDisk = Effect.fnUntraced(
  function* ({ directory, node, protocol }: Settings, disk: SqliteDiskService) {
    const recorded = yield* disk.membership
    if (recorded === undefined) return
    const { conflict, isRestored, members, violation } = recorded
    if (conflict !== undefined) return yield* new DiskRetired({ problem: conflict })
    if (recorded.protocol !== undefined && recorded.protocol !== protocol) {
      const problem =
        `the disk in "${directory}" belongs to a cluster that runs ${recorded.protocol}, which cannot change ` +
        `its protocol: start the node with ${recorded.protocol}`
      return yield* new InvalidSetting({ setting: "protocol", problem })
    }
    if (violation !== undefined && violation.version === (yield* Version)) {
      const problem =
        `${violation.problem}. Keep the directory for a bug report, and start ${node} on an empty one with ` +
        `--disk replaced. If most nodes have stopped, start them with another version than ${violation.version} ` +
        "(docs/divergence.md)"
      return yield* new DiskRetired({ problem })
    }
    if (isRestored && members.length === 0 && (yield* disk.isReplaced)) {
      const problem =
        `the restore into "${directory}" did not finish: remove that directory, and run synod restore again`
      return yield* new InvalidSetting({ setting: "directory", problem })
    }
  },
)
