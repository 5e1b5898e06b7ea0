/**
 * Receives the events of a run while the cluster is broken.
 *
 * @module
 */
import type { NodeId } from "../../model/NodeId.ts"

/** Receives the events of a run as they happen. */
export interface RunReporter {
  /** Something happened that is allowed. */
  readonly happened: (line: string) => void
  /** Something happened that must not. */
  readonly violated: (violation: string) => void
  /** A node became the leader in this ballot. */
  readonly elected: (node: NodeId, ballot: string) => void
}
