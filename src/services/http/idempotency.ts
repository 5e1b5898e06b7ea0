/**
 * Passes the header `Idempotency-Key` on with the call that a request makes. The replicas remember the answers, so the
 * request may be repeated at any node.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import { Unavailable } from "../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { maxKeyLength } from "../../replicated/machine/Remembered.ts"
import type { ReplicaService } from "../../replicated/wire/Connection.ts"

/** The IETF's draft puts the key in quotes, but most clients do not. */
const keyOf = ({ headers }: HttpServerRequest): string | undefined =>
  headers["idempotency-key"]?.replace(/^"(.*)"$/, "$1")

/** The problem with a request's key, and its cure, if it has a wrong one. */
export const problemWithKey = (request: HttpServerRequest): string | undefined => {
  const key = keyOf(request)
  const isRight = key === undefined || (key.length > 0 && key.length <= maxKeyLength)
  return isRight
    ? undefined
    : `the header Idempotency-Key takes 1 to ${maxKeyLength} characters: use a UUID, for example`
}

/** What a replica knows of the versions in its cluster. */
export type Versions = Pick<ReplicaService, "hasOlderMember" | "obstacle">

/** The same client, whose calls have the key of the request that they serve. It refuses a key that a leader might ignore. */
export const keyed = (client: ReplicatedClientService, { obstacle }: Versions): ReplicatedClientService => ({
  ...client,
  call: (procedure) =>
    Effect.flatMap(Effect.serviceOption(HttpServerRequest), (request) => {
      const idempotencyKey = Option.isSome(request) ? keyOf(request.value) : undefined
      if (idempotencyKey === undefined) return client.call(procedure)
      const why = obstacle?.()
      if (why === undefined) return client.call({ ...procedure, idempotencyKey })
      return new Unavailable({ problem: `the cluster cannot take an Idempotency-Key yet: ${why}`, isRefused: true })
    }),
})

/**
 * The same for the endpoints that older versions serve too. Their clients must keep working during an upgrade. So beside
 * an older member, these endpoints ignore the key, as that member does.
 */
export const keyedOnceUpgraded = (client: ReplicatedClientService, versions: Versions): ReplicatedClientService => {
  const withKeys = keyed(client, versions)
  return { ...client, call: (procedure) => (versions.hasOlderMember?.() ? client : withKeys).call(procedure) }
}

/** The header, for the API's description. */
export const parameter = {
  name: "Idempotency-Key",
  in: "header",
  required: false,
  description: "Requests with the same key take effect once within an hour, and get the same answer.",
  schema: { type: "string", minLength: 1, maxLength: maxKeyLength },
}
