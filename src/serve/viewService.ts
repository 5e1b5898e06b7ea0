/**
 * Connects the replica of a node to the cluster that runs its view service.
 *
 * @module
 */
import { Effect, Layer, Schema } from "effect"
import type { Network } from "../network/Network.ts"
import { GroupPing, NewView } from "../protocols/primary-backup/messages.ts"
import { relay } from "../protocols/primary-backup/viewSourceLayer.ts"
import { ReplicatedClient } from "../replicated/mod.ts"
import { violated } from "../role/invariant.ts"
import { ViewService } from "../services/view/mod.ts"
import type { Reach } from "./membership/lookUp.ts"
import type { Settings } from "./settings/settings.ts"

const isPing = Schema.is(Schema.Struct({ inView: Schema.Natural, protocol: Schema.String, message: GroupPing.schema }))

/** A replica's message for the view service is a ping, stamped with the view of the cluster. So is the answer. */
const ask = (cluster: string, { Ping }: Effect.Success<typeof ViewService.client>) =>
  Effect.fnUntraced(function* (stamped: unknown) {
    if (!isPing(stamped)) return violated("only pings go to the view service")
    const { backups, groupNumber, missedPings, ping } = stamped.message
    const view = yield* Ping({ group: `${cluster}/${groupNumber}`, ping, backups, missedPings })
    return view.number > ping.view ? { ...stamped, _tag: NewView.tag, message: NewView({ view }) } : undefined
  })

/** The node's network, on which the address of the view service leads to the cluster that the settings name. */
export const layer = ({ cluster, viewService }: Settings, reach: Reach): Layer.Layer<Network, never, Network> =>
  Layer.unwrap(Effect.map(ViewService.client, (client) => relay(ask(cluster, client)))).pipe(
    Layer.provide(ReplicatedClient.layer(viewService.map(reach), { timeout: "2 seconds" })),
  )
