/**
 * A client that lets a node pass its calls on, through the node's own client. Calls over HTTP go this way.
 *
 * @module
 */
import { Effect } from "effect"
import { OutcomeUnknown, Unavailable } from "../../../replicated/client/errors.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import { timeoutMs } from "../services/clients.ts"
import type { Stage } from "../Subject.ts"
import type { Deployment } from "./Deployment.ts"

const problem = "the node that was asked is down, or did not answer in time"

/** Keeps to one member until it fails, as a load balancer does. Watches and the status come from `direct`. */
export const forwarding = (
  direct: ReplicatedClientService,
  { members, site }: Deployment,
  { situations }: Stage,
  first: number,
): ReplicatedClientService => {
  let turn = first
  const ask = <A, E, Lost>(use: (own: ReplicatedClientService) => Effect.Effect<A, E>, lost: () => Lost) =>
    Effect.suspend((): Effect.Effect<A, E | Lost | Unavailable> => {
      const node = members()[turn % members().length]
      if (node === undefined) return Effect.die(new Error("a view has no members"))
      let hasArrived = false
      const passOn = ReplicatedClient.use((own) => {
        hasArrived = true
        return Effect.result(use(own))
      })
      return site.on(node)(passOn).pipe(
        Effect.timeout(timeoutMs),
        Effect.mapError(() => hasArrived ? lost() : new Unavailable({ problem })),
        Effect.flatMap(Effect.fromResult),
        Effect.tapError(() => Effect.sync(() => turn++)),
      )
    })
  return {
    ...direct,
    call: (call) =>
      Effect.tap(
        ask((own) => own.call(call), () =>
          new OutcomeUnknown({ service: call.service, procedure: call.procedure, problem })),
        Effect.sync(() =>
          situations.reached("a call that a node passed on")
        ),
      ),
    query: (query, consistency) => ask((own) => own.query(query, consistency), () => new Unavailable({ problem })),
  }
}
