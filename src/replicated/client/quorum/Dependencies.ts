/**
 * What the parts of a quorum share.
 *
 * @module
 */
import type { Effect } from "effect"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Signatories } from "../../wire/Signatories.ts"
import type { ClientKeys } from "./ClientKeys.ts"

/** What the parts of a quorum work with. */
export interface Dependencies {
  readonly signatories: Signatories
  readonly keys: ClientKeys
  /** The name or the id of the cluster, if the user gave one. */
  readonly wanted: string | undefined
  readonly after: Timers["after"]
  /** Starts an effect at once. */
  readonly fork: (effect: Effect.Effect<void>) => void
  /** Called when a node has signed another answer than the one that the client believes. */
  readonly outvoted: (node: NodeId) => void
}
