/**
 * Passes the header `Idempotency-Key` on with the call that a request makes. The replicas remember the answers, so the
 * request may be repeated at any node.
 *
 * @module
 */
import { Effect, Option } from "effect"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import type { Procedure } from "../../replicated/client/calls.ts"
import { Unavailable } from "../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../replicated/client/ReplicatedClientService.ts"
import { maxIdempotencyKeyLength } from "../../replicated/machine/limits.ts"
import type { ReplicaService } from "../../replicated/wire/Connection.ts"
import type { HeaderFields } from "../../replicated/wire/http.ts"

/** The IETF's draft puts the key in quotes, but most clients do not. */
const keyOf = (headers: HeaderFields): string | undefined => headers["idempotency-key"]?.replace(/^"(.*)"$/, "$1")

/** The problem with a request's key, and its cure, if it has a wrong one. */
export const problemWithKey = (headers: HeaderFields): string | undefined => {
  const key = keyOf(headers)
  const isRight = key === undefined || (key.length > 0 && key.length <= maxIdempotencyKeyLength)
  return isRight
    ? undefined
    : `the header Idempotency-Key takes 1 to ${maxIdempotencyKeyLength} characters: use a UUID, for example`
}

/** What a replica knows of the versions in its cluster. */
export type Versions = Pick<ReplicaService, "hasOlderMember" | "isDeploying" | "obstacle">

/** Makes a call with the key in these headers. It refuses a key that a leader might ignore. */
export const callWithKey = (
  client: ReplicatedClientService,
  { obstacle }: Versions,
  procedure: Procedure,
  headers: HeaderFields,
): ReturnType<ReplicatedClientService["call"]> => {
  const idempotencyKey = keyOf(headers)
  if (idempotencyKey === undefined) return client.call(procedure)
  const why = obstacle?.()
  if (why === undefined) return client.call({ ...procedure, idempotencyKey })
  return new Unavailable({ problem: `the cluster cannot take an Idempotency-Key yet: ${why}`, isRefused: true })
}

/**
 * Wraps a client so that its calls have the key of the request that they serve. It is for the endpoints that older
 * versions serve too, whose clients must keep working during an upgrade. So beside an older member it ignores the key,
 * as that member does.
 */
export const keyedOnceUpgraded = (client: ReplicatedClientService, versions: Versions): ReplicatedClientService => ({
  ...client,
  call: (procedure) =>
    Effect.flatMap(
      Effect.serviceOption(HttpServerRequest),
      (request) =>
        Option.isNone(request) || versions.hasOlderMember?.() === true
          ? client.call(procedure)
          : callWithKey(client, versions, procedure, request.value.headers),
    ),
})

/** The header, for the API's description. */
export const parameter = {
  name: "Idempotency-Key",
  in: "header",
  required: false,
  description: "Requests with the same key take effect once within an hour, and get the same answer.",
  schema: { type: "string", minLength: 1, maxLength: maxIdempotencyKeyLength },
}
