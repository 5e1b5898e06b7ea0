/**
 * The values of a group as text. The service passes that on without parsing it.
 *
 * @module
 */
import { Effect, type Equivalence, Predicate, Result, Schema } from "effect"
import { enable } from "effect/schema/SchemaJITCompiler"
import { TooLarge, Undecodable } from "../errors.ts"
import { maxMessageLength, maxStateLength } from "../limits.ts"
import type { Definition, Peer, SharedState } from "../Member.ts"

/** How an error names a member. */
export const nameOf = ({ id, name }: Peer): string => `member ${name === "" ? id : name}`

export interface Codec<A> {
  /** Throws if the value does not match the Schema. */
  readonly encode: (value: A) => Result.Result<string, TooLarge>
  readonly decode: (text: string) => Result.Result<A, Undecodable>
}

const codecOf = <A>(
  group: string,
  what: string,
  schema: Schema.Codec<A, unknown>,
  { isExact = false, maxLength = maxMessageLength } = {},
): Codec<A> => {
  const json = Schema.fromJsonString(Schema.toCodecJson(schema))
  for (const { ast } of [json, Schema.flip(json)]) enable(ast)
  const encode = Schema.encodeResult(json)
  const decode = Schema.decodeResult(json, isExact ? { onExcessProperty: "error" } : undefined)
  const mismatch = (cause: Schema.SchemaError) =>
    new TypeError(`this ${what} for the group "${group}" does not match its Schema: ${cause.message}`, { cause })
  return {
    encode: (value) => {
      const text = Result.getOrThrowWith(encode(value), mismatch)
      const { length } = text
      return length <= maxLength
        ? Result.succeed(text)
        : Result.fail(new TooLarge({ group, what, length, most: maxLength }))
    },
    decode: (text) =>
      Result.mapError(decode(text), ({ message }) => new Undecodable({ group, what, problem: message })),
  }
}

/** A definition with its defaults and its codecs. */
export interface Compiled<Name extends string, Message, State, Question, Answer>
  extends Pick<SharedState<State, Message>, "initial" | "apply"> {
  readonly group: Name
  readonly hasState: boolean
  readonly message: Codec<Message>
  readonly state: Codec<State>
  readonly question: Codec<Question>
  readonly answer: Codec<Answer>
  readonly agree: Equivalence.Equivalence<Answer>
}

const stateless: unknown = { schema: Schema.Undefined, initial: undefined, apply: () => undefined }

/** Describes a result of `apply` that is probably a mistake. */
const likelyMistake = (result: unknown): string | undefined => {
  if (result === undefined) return "undefined"
  if (Effect.isEffect(result)) return "an effect"
  return Predicate.isPromise(result) ? "a promise" : undefined
}

export const compile = <Name extends string, Message, State, Question, Answer>(
  group: Name,
  { answer = Schema.Never, message = Schema.Never, question = Schema.Never, state }: Definition<
    Message,
    State,
    Question,
    Answer
  >,
): Compiled<Name, Message, State, Question, Answer> => {
  // Without the option, `State` has its default, which is `undefined`.
  const { apply, initial, schema } = state ?? stateless as SharedState<State, Message>
  const hasState = state !== undefined
  const isState = Schema.is(schema)
  return {
    group,
    hasState,
    initial,
    apply: (old, next, from) => {
      const broken = (fault: string, cause?: unknown) =>
        new Error(
          `"apply" of the group "${group}" ${fault}: it must return a state for every message, and not change the old one`,
          { cause },
        )
      const result = Result.getOrThrowWith(
        Result.try(() => apply(old, next, from)),
        (cause) => broken(`threw on a message from ${nameOf(from)} (${cause})`, cause),
      )
      // To check every state against the Schema would cost as much as the state is large.
      const mistake = likelyMistake(result)
      if (mistake === undefined || isState(result)) return result
      throw broken(`returned ${mistake} for a message from ${nameOf(from)}`)
    },
    // A member that dropped unknown fields would compute another state than the others, and hand that to newcomers.
    message: codecOf<Message>(group, "message", message, { isExact: hasState }),
    state: codecOf(group, "state", schema, { isExact: true, maxLength: maxStateLength }),
    question: codecOf<Question>(group, "question", question),
    answer: codecOf<Answer>(group, "answer", answer),
    agree: Schema.toEquivalence<Answer>(answer),
  }
}
