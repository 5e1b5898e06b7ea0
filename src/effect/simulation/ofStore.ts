/**
 * The service of a store as a subject.
 *
 * @module
 */
import { ofService, type ServiceOptions, type Subject } from "../../testing/campaign/mod.ts"
import { multiPaxos } from "../../protocols/multipaxos/layer.ts"
import type { ReplicatedService } from "../../replicated/mod.ts"

/** Some days limit the messages of the log to 400 characters. One message of Effect Cluster is longer than that. */
const protocol: typeof multiPaxos = {
  ...multiPaxos,
  layer: (options) => multiPaxos.layer({ ...options, pace: { ...options.pace, maxMessageLength: 2 ** 21 } }),
}

/** Like `ofService`, on a log that takes messages of the default length. */
export const ofStore = (service: ReplicatedService.Any, options: ServiceOptions): Subject => ({
  ...ofService(service, { ...options, protocol }),
  name: ofService(service, options).name,
})
