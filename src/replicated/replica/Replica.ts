/**
 * A replica of services. It applies the replicated log, and answers clients.
 *
 * @module
 */
import { Context, Layer } from "effect"
import type { ReplicatedLog } from "../../protocols/ReplicatedLog.ts"
import type { InvalidImage } from "../machine/snapshot/Image.ts"
import { make, type RunningReplica } from "./make.ts"
import type { InvalidReplica, Options } from "./options.ts"

/** The replica of this node. */
export class Replica extends Context.Service<Replica, RunningReplica>()("@synod/synod/replicated/Replica") {
  /**
   * A replica on the node's replicated log. It starts from the latest snapshot, and stops with its scope. A service
   * that the snapshot lacks starts with its initial state. A snapshot that is damaged, or contains a service that this
   * replica lacks, is refused.
   */
  static readonly layer = (options: Options): Layer.Layer<Replica, InvalidReplica | InvalidImage, ReplicatedLog> =>
    Layer.effect(Replica, make(options))
}
