/**
 * Tells which calls are repeats of each other, where no node does.
 *
 * @module
 */
import { Exit, Predicate, PrimaryKey, Result } from "effect"
import { sortedTextOf } from "../../model/Json.ts"
import type { Procedure } from "../../replicated/client/calls.ts"
import { idIn } from "../../replicated/machine/callers/Form.ts"
import { type Values, withoutMarks } from "../../replicated/machine/callers/Provided.ts"
import type { Compiled } from "../../replicated/machine/service/Procedure.ts"

interface Request extends Pick<Procedure, "idempotencyKey" | "payload" | "procedure" | "service"> {
  readonly provided?: Values | undefined
}

const hasPrimaryKey = (payload: unknown): payload is PrimaryKey.PrimaryKey =>
  PrimaryKey.isPrimaryKey(payload) && Predicate.isFunction(payload[PrimaryKey.symbol])

/** The names under which the answer to a request is remembered. A key holds for one procedure and one caller. */
export const keysOfRequest = (
  { procedures, provided: { form } }: Compiled,
  request: Request,
): ReadonlyArray<string> => {
  const { idempotencyKey, payload, procedure, provided = {}, service } = request
  const found = procedures.get(procedure)
  if (found === undefined || found.isReadOnly) return []
  const decoded = found.payload.decode(payload)
  const own = Exit.isSuccess(decoded) ? decoded.value : undefined
  const primary = hasPrimaryKey(own) ? Result.getOrUndefined(Result.try(() => PrimaryKey.value(own))) : undefined
  const values = withoutMarks(provided)
  return Object.entries({ given: idempotencyKey, primary }).flatMap(([kind, text]) =>
    text === undefined ? [] : [sortedTextOf([service, procedure, idIn(values, form.id) ?? values, kind, text])]
  )
}
