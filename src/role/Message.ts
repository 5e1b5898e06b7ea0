/**
 * Messages between roles: tagged plain data with a Schema.
 *
 * @module
 */
import { Predicate, Schema } from "effect"
import { memoize } from "effect/Function"

/** Any message: plain data identified by its tag. */
export interface Any {
  readonly _tag: string
}

/** A message type's tag and Schema, as listed in a role's definition. */
export interface Kind<out A extends Any = Any> {
  readonly tag: A["_tag"]
  readonly schema: Schema.Codec<A, unknown>
}

/** A message type that is also its constructor. */
export interface Message<in out A extends Any> extends Kind<A> {
  /**
   * Makes a message. It does not validate: the compiler checks the fields here, and the Schema checks them at every
   * edge. A `_tag` among the fields is ignored, so another type's message can be spread into them.
   */
  (fields: Omit<A, "_tag">): A
}

/** The union of these message types. */
export type Of<Kinds extends ReadonlyArray<Kind>> = Kinds[number]["schema"]["Type"]

/**
 * Defines a message type; name it as in the paper. Annotate the constant with the message's interface, so that the
 * compiler checks the fields against it.
 *
 * @example
 * ```ts
 * import { Ballot, Message } from "@synod/synod/role"
 *
 * interface Prepare {
 *   readonly _tag: "Prepare"
 *   readonly ballot: Ballot.Ballot
 * }
 * const Prepare: Message.Message<Prepare> = Message.make("Prepare", { ballot: Ballot.Ballot })
 *
 * Prepare({ ballot: Ballot.zero })
 * ```
 */
export const make = <A extends Any>(
  tag: A["_tag"],
  fields: { readonly [K in Exclude<keyof A, "_tag">]-?: Schema.Codec<A[K], unknown> },
): Message<A> => {
  const construct = (values: Omit<A, "_tag">) => {
    // The tag comes first when the message is stored or sent.
    const message = { _tag: tag, ...values }
    message._tag = tag
    // TypeScript cannot see that the tag and the checked fields together make up `A`.
    return message as A
  }
  const schema: Schema.Top = Schema.TaggedStruct(tag, fields)
  return Object.assign(construct, { tag, schema: schema as Schema.Codec<A, unknown> })
}

/**
 * The Schema of a message of any of these types. Compiling its codecs takes as long as the rest of a node's start. So
 * the same list always returns the same Schema: with a constant list, a process compiles it once for all its nodes.
 */
export const union: <const Kinds extends ReadonlyArray<Kind>>(kinds: Kinds) => Schema.Codec<Of<Kinds>, unknown> =
  memoize(<const Kinds extends ReadonlyArray<Kind>>(kinds: Kinds): Schema.Codec<Of<Kinds>, unknown> =>
    Schema.Union(kinds.map((kind) => kind.schema))
  )

/** Whether a message is of this type, by its tag alone. Use it on messages that have passed their Schema. */
export const is = <A extends Any>(kind: Kind<A>, message: unknown): message is A =>
  Predicate.isTagged(message, kind.tag)
