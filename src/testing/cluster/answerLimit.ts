/**
 * Holds the answers of a simulated node to the limit that a deployed one keeps on its WebSockets.
 *
 * @module
 */
import * as JsonLength from "../../model/JsonLength.ts"
import { fitted } from "../../replicated/wire/answers.ts"
import type { Connection, ReplicaService } from "../../replicated/wire/Connection.ts"
import { maxAnswerBytes } from "../../replicated/wire/limits.ts"
import { type Response, Unwatch } from "../../replicated/wire/messages.ts"

const lengthOf = (response: Response): number => {
  if (response._tag === "Changed") return JsonLength.of(response.changes)
  if (response._tag !== "Answered") return 0
  const { exit, part } = response
  return JsonLength.of(exit) + (part === undefined ? 0 : JsonLength.ofAll(part.answers.map((one) => one.exit ?? null)))
}

/** Nearly all responses are short, and making their JSON would slow down every test. */
const mayExceed = (response: Response): boolean => 6 * lengthOf(response) > maxAnswerBytes

/** Connects to a replica. As on a WebSocket, the answer of a call always passes. */
export const connectWithinLimit = (
  connect: ReplicaService["connect"],
  respond: (response: Response) => void,
): Connection => {
  const calls = new Set<number>()
  const unwanted: Array<number> = []
  const connection = connect((response) => {
    if (calls.delete(response.id) || !mayExceed(response)) return respond(response)
    const { refusals, rest } = fitted(response)
    for (const refusal of refusals) {
      respond(refusal)
      unwanted.push(refusal.id)
    }
    if (rest !== undefined) respond(rest[0])
  })
  return {
    request: (request) => {
      // The replica was in the middle of answering these.
      for (const id of unwanted.splice(0)) connection.request(Unwatch({ id }))
      if (request._tag === "Call") calls.add(request.id)
      connection.request(request)
    },
    close: () => connection.close(),
  }
}
