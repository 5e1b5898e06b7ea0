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
  /** Names the message's type, as in `typeof Prepare.Type`. It has no value at run time. */
  readonly Type: A
}

/** The union of these message types. */
export type Of<Kinds extends ReadonlyArray<Kind>> = Kinds[number]["schema"]["Type"]

/** The Schema of each field of a message or a state. */
// Not an interface: an interface is not assignable to the fields of `Schema.Struct`, whose keys may be symbols.
export type Fields = {
  readonly [field: string]: Schema.Codec<unknown, unknown>
}

/** The type of a message with this tag and these fields. */
export type Tagged<Tag extends string, F extends Fields> = { readonly _tag: Tag } & Schema.Struct.Type<F>

/**
 * Defines a message type that is written down as an interface too. The compiler checks the fields against it. An export
 * of a package on JSR needs this form, since it must state its type.
 */
export function make<A extends Any = never>(
  tag: NoInfer<A["_tag"]>,
  fields: NoInfer<{ readonly [K in Exclude<keyof A, "_tag">]-?: Schema.Codec<A[K], unknown> }>,
): Message<A>
/**
 * Defines a message type; name it as in the paper. Its type follows from the fields: `typeof Prepare.Type`.
 *
 * @example
 * ```ts
 * import { Ballot, Message } from "@synod/synod/role"
 *
 * const Prepare = Message.make("Prepare", { ballot: Ballot.Ballot })
 *
 * const prepare: typeof Prepare.Type = Prepare({ ballot: Ballot.zero })
 * ```
 */
export function make<const Tag extends string, F extends Fields>(tag: Tag, fields: F): Message<Tagged<Tag, F>>
export function make(tag: string, fields: Fields): Kind {
  const construct = (values: object): Any => {
    // The tag comes first when the message is stored or sent.
    const message = { _tag: tag, ...values }
    message._tag = tag
    return message
  }
  const schema: Schema.Top = Schema.TaggedStruct(tag, fields)
  return Object.assign(construct, { tag, schema: schema as Schema.Codec<Any, unknown> })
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
