/**
 * The parts of a call that clients, replicas and the state machine share: who calls, and the outcome. Headers and spans
 * end at the node that receives them.
 *
 * @module
 */
import { Schema } from "effect"
import { CheckedJson } from "../../model/Json.ts"
import { maxNameLength } from "./limits.ts"

/** A name that a program has made. */
export const Name: Schema.String = Schema.String.check(Schema.isMaxLength(maxNameLength))

/** What a request says about its caller. Older programs neither send nor read these fields. */
export const Caller = Schema.Struct({
  /** For middleware, by their names in lower case. */
  headers: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  /** The span in which the caller waits. */
  span: Schema.optional(Schema.Struct({ traceId: Name, spanId: Name, sampled: Schema.Boolean })),
  /**
   * Set by a node for a guest, which is a caller without the node's token. It stands for the guest's network address. The
   * request then reaches only an open service, and counts towards that address's share.
   */
  guest: Schema.optional(Name),
  /** The request concerns the partition that it reaches, and not the whole deployment. A guest cannot say so. */
  isLocal: Schema.optional(Schema.Boolean),
})
export type Caller = typeof Caller.Type

/** A guest that opens a session. `secret` becomes part of the session's name, so that no other guest can guess that. */
export const Guest = Schema.Struct({ address: Name, secret: Name })
export type Guest = typeof Guest.Type

/** The end of the name of a guest's session. */
export const nonceOf = ({ secret }: Guest): string => `guest-${secret}`

/** Whether a session with this name can be that of a guest. */
export const isOfGuest = (session: string): boolean => /^\w{1,16}-guest-\w{1,64}$/.test(session)

/** The kinds of defect: the leader has stopped the run, its answer is too long to be kept, or anything else. */
export const DefectCode = Schema.Literals(["Overrun", "TooLarge", "Thrown"])
export type DefectCode = typeof DefectCode.Type

/**
 * The outcome of a procedure. Values and errors are in the JSON of their Schemas. `isDenial` says that middleware
 * failed, and the handler did not run. A defect has a `value` if its procedure has a Schema for defects. Its `code` is
 * "Overrun", "TooLarge" or "Thrown". Older nodes send none, and neither do those that all run the handlers.
 */
export const Exit = Schema.Union([
  Schema.TaggedStruct("Success", { value: CheckedJson }),
  Schema.TaggedStruct("Failure", { error: CheckedJson, isDenial: Schema.optionalKey(Schema.Boolean) }),
  Schema.TaggedStruct("Died", {
    defect: Schema.String,
    code: Schema.optionalKey(Schema.String),
    value: Schema.optionalKey(CheckedJson),
  }),
])
export type Exit = typeof Exit.Type
