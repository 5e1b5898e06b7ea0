/**
 * Lets a node give wrong answers to its clients, and sign them. It needs no simulation.
 *
 * @module
 */
import { Schema } from "effect"
import type { Keys } from "../../model/Keys.ts"
import type { Request, Response } from "../../replicated/wire/messages.ts"
import { statements } from "../../replicated/wire/signed.ts"

/** One connection of a client to a lying node. */
export interface Misanswering {
  /** Sees a request of the client. */
  readonly asked: (request: Request) => void
  /** What the client gets in place of a response. */
  readonly answer: (response: Response) => Response
}

const nameIn = Schema.decodeSync(Schema.fromJsonString(Schema.Struct({ key: Schema.String, number: Schema.Finite })))

/** `change` takes the JSON of some responses, and returns the same value or another one, as `Liar.answers` does. */
export const misanswering = ({ digest, sign }: Keys, change: (responses: unknown) => unknown): Misanswering => {
  /** By open request: what the signature of its next response covers, given the digest of that. */
  const open = new Map<number, (digest: string) => string>()
  return {
    asked: (request) => {
      let count = 0
      if (request._tag === "Watch") open.set(request.id, (digest) => statements.changes(request, count++, digest))
      if (request._tag !== "Submit") return
      open.set(request.id, (digest) => statements.answers(nameIn(request.bundle.text), digest))
    },
    answer: (response) => {
      const statementOf = open.get(response.id)
      if (response._tag !== "Attested" || statementOf === undefined) return response
      if (response.isLive !== true) open.delete(response.id)
      const text = JSON.stringify(change(JSON.parse(response.text)))
      const statement = statementOf(digest(text))
      return text === response.text ? response : { ...response, text, signature: sign(statement) }
    },
  }
}
