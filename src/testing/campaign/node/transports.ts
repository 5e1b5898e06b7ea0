/**
 * A client that lets a node pass its calls on, through the node's own client. Calls over HTTP go this way.
 *
 * @module
 */
import { Effect } from "effect"
import type { Keys } from "../../../model/Keys.ts"
import { OutcomeUnknown, Unavailable } from "../../../replicated/client/errors.ts"
import { make, ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type { Listener, Transport } from "../../../replicated/client/Transport.ts"
import type { Request } from "../../../replicated/wire/messages.ts"
import { misanswering } from "../../faults/Liar.ts"
import { timeoutMs } from "../services/Workload.ts"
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

// ---------------------------------------------------------------------------------------------------------------------
// A client that sends each query to any member, as one `synod kv get` after another does.

/** Other clients keep to the leader, so only these queries reach nodes that lag or are cut off. */
export const scattering = (own: ReplicatedClientService, { route }: Deployment): ReplicatedClientService => ({
  ...own,
  query: Effect.fnUntraced(function* (query, consistency) {
    const client = yield* make(route().transports, { timeout: timeoutMs })
    return yield* client.query(query, consistency)
  }, Effect.scoped),
})

// ---------------------------------------------------------------------------------------------------------------------
// The way from a client to a deployed node that lies.

/** The responses over this transport are changed, and signed again with the node's keys. */
export const withWrongAnswers = (
  { address, connect }: Transport,
  keys: Keys,
  change: (responses: unknown) => unknown,
): Transport => ({
  address,
  connect: (listener) => {
    const { answer, asked } = misanswering(keys, change)
    const noting = (send: (request: Request) => void) => (request: Request) => {
      asked(request)
      send(request)
    }
    return connect({
      ...listener,
      opened: (node, send, cluster) => listener.opened(node, noting(send), cluster),
      responded: (response) => listener.responded(answer(response)),
    })
  },
})

/** A connection that is open once it has `send`. */
interface Link {
  send?: (request: Request) => void
  close?: () => void
}

/** While the node has a twin, that gets the requests too, and both answer. */
export const withTwin = (node: Transport, twin: Transport): Transport => ({
  address: node.address,
  connect: (listener) => {
    let link: Link | undefined
    const ofTwin = (own: Link): Listener => ({
      opened: (_, send) => own.send = send,
      responded: listener.responded,
      silent: () => {},
      lost: () => link = undefined,
    })
    const toTwin = (request: Request) => {
      if (link !== undefined) return link.send?.(request)
      const own: Link = {}
      link = own
      own.close = twin.connect(ofTwin(own))
    }
    const toBoth = (send: (request: Request) => void) => (request: Request) => {
      send(request)
      toTwin(request)
    }
    const close = node.connect({
      ...listener,
      opened: (name, send, cluster) => listener.opened(name, toBoth(send), cluster),
      lost: (problem) => {
        link?.close?.()
        listener.lost(problem)
      },
    })
    return () => {
      link?.close?.()
      close()
    }
  },
})
