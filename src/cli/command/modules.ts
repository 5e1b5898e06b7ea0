/**
 * The modules that do the work of commands. Each loads when its command runs, so a client loads no server, and a node
 * loads no test tool.
 *
 * @module
 */
import { Effect } from "effect"
import { lazy } from "../../internal/lazy.ts"
import { refuseInBundle } from "../self.ts"
import "./packages.ts"

export const ending = lazy<typeof import("./ending.ts")>(() => import("./ending.ts" satisfies string))
export const preflight = lazy<typeof import("../preflight.ts")>(() => import("../preflight.ts" satisfies string))
export const backup = lazy<typeof import("../backup.ts")>(() => import("../backup.ts" satisfies string))
export const backupOnce = lazy<typeof import("../backup/once.ts")>(() => import("../backup/once.ts" satisfies string))
export const resume = lazy<typeof import("../partitions/resume.ts")>(() =>
  import("../partitions/resume.ts" satisfies string)
)
export const follow = lazy<typeof import("../backup/follow.ts")>(() => import("../backup/follow.ts" satisfies string))
export const verify = lazy<typeof import("../backup/verify.ts")>(() => import("../backup/verify.ts" satisfies string))
export const call = lazy<typeof import("../call.ts")>(() => import("../call.ts" satisfies string))
export const chaos = lazy<typeof import("../chaos.ts")>(() => import("../chaos.ts" satisfies string))
export const chaosService = lazy<typeof import("../chaosService.ts")>(() =>
  import("../chaosService.ts" satisfies string)
)
export const chaosLiar = lazy<typeof import("../chaosLiar.ts")>(() => import("../chaosLiar.ts" satisfies string))
export const check = Effect.andThen(
  refuseInBundle("check"),
  lazy<typeof import("../check/check.ts")>(() => import("../check/check.ts" satisfies string)),
)
export const compare = lazy<typeof import("../compare.ts")>(() => import("../compare.ts" satisfies string))
export const dev = Effect.andThen(
  refuseInBundle("dev"),
  lazy<typeof import("../dev/dev.ts")>(() => import("../dev/dev.ts" satisfies string)),
)
export const devNode = lazy<typeof import("../dev/node.ts")>(() => import("../dev/node.ts" satisfies string))
export const explore = lazy<typeof import("../explore.ts")>(() => import("../explore.ts" satisfies string))
export const init = Effect.andThen(
  refuseInBundle("init"),
  lazy<typeof import("../init/init.ts")>(() => import("../init/init.ts" satisfies string)),
)
export const keys = lazy<typeof import("../keys.ts")>(() => import("../keys.ts" satisfies string))
export const lock = Effect.andThen(
  refuseInBundle("lock"),
  lazy<typeof import("../lock.ts")>(() => import("../lock.ts" satisfies string)),
)
export const measure = lazy<typeof import("../measure.ts")>(() => import("../measure.ts" satisfies string))
export const members = lazy<typeof import("../members.ts")>(() => import("../members.ts" satisfies string))
export const messages = lazy<typeof import("../work/messages.ts")>(() => import("../work/messages.ts" satisfies string))
export const accept = lazy<typeof import("../partitions/accept.ts")>(() =>
  import("../partitions/accept.ts" satisfies string)
)
export const split = lazy<typeof import("../partitions/split.ts")>(() =>
  import("../partitions/split.ts" satisfies string)
)
export const queues = lazy<typeof import("../work/queues.ts")>(() => import("../work/queues.ts" satisfies string))
export const restore = lazy<typeof import("../restore.ts")>(() => import("../restore.ts" satisfies string))
export const rows = lazy<typeof import("../rows.ts")>(() => import("../rows.ts" satisfies string))
export const serve = lazy<typeof import("../serve.ts")>(() => import("../serve.ts" satisfies string))
export const simulate = Effect.andThen(
  refuseInBundle("simulate"),
  lazy<typeof import("../simulate.ts")>(() => import("../simulate.ts" satisfies string)),
)
export const start = lazy<typeof import("../start.ts")>(() => import("../start.ts" satisfies string))
export const status = lazy<typeof import("../status.ts")>(() => import("../status.ts" satisfies string))
export const trace = lazy<typeof import("../trace.ts")>(() => import("../trace.ts" satisfies string))
export const transactions = lazy<typeof import("../transactions.ts")>(() =>
  import("../transactions.ts" satisfies string)
)
export const work = lazy<typeof import("../work/Store.ts")>(() => import("../work/Store.ts" satisfies string))
export const workers = lazy<typeof import("../work/workers.ts")>(() => import("../work/workers.ts" satisfies string))
export const workflows = lazy<typeof import("../work/workflows.ts")>(() =>
  import("../work/workflows.ts" satisfies string)
)
export const checkProtocols = lazy<typeof import("../checkProtocols.ts")>(() =>
  import("../checkProtocols.ts" satisfies string)
)
export const protocol = lazy<typeof import("../../protocols/Protocol.ts")>(() =>
  import("../../protocols/Protocol.ts" satisfies string)
)
export const exporting = lazy<typeof import("../files/export.ts")>(() => import("../files/export.ts" satisfies string))
export const importing = lazy<typeof import("../files/import.ts")>(() => import("../files/import.ts" satisfies string))
