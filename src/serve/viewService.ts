/**
 * Connects the replica of a node to the cluster that runs its view service, and tells whether that answers.
 *
 * @module
 */
import { Effect, Layer, Schedule, Schema, type Scope } from "effect"
import type { Contact } from "../model/View.ts"
import type { Network } from "../network/Network.ts"
import { GroupPing, NewView } from "../protocols/primary-backup/messages.ts"
import { relay } from "../protocols/primary-backup/viewSourceLayer.ts"
import { ReplicatedClient } from "../replicated/mod.ts"
import { violated } from "../role/invariant.ts"
import { ViewService } from "../services/view/mod.ts"
import { askStatus } from "./membership/askStatus.ts"
import type { Reach } from "./membership/lookUp.ts"
import type { Settings } from "./settings/settings.ts"

const isPing = Schema.is(Schema.Struct({ inView: Schema.Natural, protocol: Schema.String, message: GroupPing.schema }))

/** A node's connection to its view service. */
export interface Connection {
  /** The node's network, on which the address of the view service leads to the cluster that the settings name. */
  readonly network: Layer.Layer<never, never, Network>
  /** What is wrong with the service, with the cure; `undefined` if it answers. */
  readonly warning: Effect.Effect<string | undefined>
}

/** The warning of a node begins with this while the service is silent. */
const silent = "gets no answer from the view service"

const forgotten =
  'the view service does not know this group, so it cannot fail over. If the setting "viewService" is right, the service ' +
  "has lost its disks: run synod protocol primary-backup, and then change back"

/** Connects. A node that does not ping the service asks it once per second, so that a wrong address shows early. */
export const connect: (settings: Settings, reach: Reach) => Effect.Effect<Connection, never, Scope.Scope> = Effect
  .fnUntraced(function* ({ cluster, viewService }, reach) {
    if (viewService.length === 0) return { network: Layer.empty, warning: Effect.undefined }
    const client = yield* Layer.build(ReplicatedClient.layer(viewService.map(reach), { timeout: "2 seconds" }))
    const { Get, Ping } = yield* Effect.provideContext(ViewService.client, client)
    const silence = (why: string) =>
      `${silent} at ${viewService.join(",")} (${why}). Start that service, or correct the setting "viewService"`
    let warning: string | undefined = silence("none has come yet")
    let hasPinged = false

    const noted = <A, E extends Error & { readonly _tag: string }>(call: Effect.Effect<A, E>) =>
      call.pipe(
        Effect.mapError((error) => {
          warning = error._tag === "UnknownView"
            ? forgotten
            : silence("problem" in error ? `${error.problem}` : error.message)
          return new Error(warning)
        }),
        Effect.tap(Effect.sync(() => warning = undefined)),
      )

    /** A replica's message for the view service is a ping, stamped with the view of the cluster. So is the answer. */
    const ask = Effect.fnUntraced(function* (stamped: unknown) {
      if (!isPing(stamped)) return violated("only pings go to the view service")
      const { backups, groupNumber, missedPings, ping } = stamped.message
      hasPinged = true
      const view = yield* noted(Ping({ group: `${cluster}/${groupNumber}`, ping, backups, missedPings }))
      return view.number > ping.view ? { ...stamped, _tag: NewView.tag, message: NewView({ view }) } : undefined
    })

    const probe = Effect.suspend(() => {
      const isDue = !hasPinged
      hasPinged = false
      return isDue ? Effect.ignore(noted(Get({ group: cluster }))) : Effect.void
    })
    yield* Effect.forkScoped(Effect.repeat(probe, Schedule.spaced("1 second")))
    const isLast = (stamped: unknown) => isPing(stamped) && stamped.message.ping.leaves === true
    return { network: relay(ask, isLast), warning: Effect.sync(() => warning) }
  })

/** Asks these members whether they reach the view service. Returns the first obstacle; `undefined` if all do. */
export const obstacleAmong = (members: ReadonlyArray<Contact>, reach: Reach): Effect.Effect<string | undefined> =>
  Effect.map(
    Effect.forEach(members, (member) =>
      Effect.match(askStatus(member, reach), {
        onFailure: (problem) =>
          `${member.node} does not say whether it reaches the view service: it is silent at its port for clients (${problem})`,
        onSuccess: ({ warnings }) => {
          const warning = warnings.find((warning) => warning.startsWith(silent))
          return warning && `${member.node} ${warning}`
        },
      }), { concurrency: "unbounded" }),
    (obstacles) => obstacles.find((obstacle) => obstacle !== undefined),
  )
