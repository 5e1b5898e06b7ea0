/**
 * The values of a group as text. The service passes that on without parsing it.
 *
 * @module
 */
import { Effect, type Equivalence, Result, Schema } from "effect"
import type { Definition, SharedState } from "../Definition.ts"
import { TooLarge, Undecodable } from "../errors.ts"
import { mostLength, mostStateLength } from "../limits.ts"

export interface Codec<A> {
  /** A value that does not match the Schema is a defect. */
  readonly encode: (value: A) => Effect.Effect<string, TooLarge>
  readonly decode: (text: string) => Result.Result<A, Undecodable>
}

const codecOf = <A>(group: string, what: string, schema: Schema.Codec<A, unknown>, most = mostLength): Codec<A> => {
  const json = Schema.fromJsonString(Schema.toCodecJson(schema))
  const [encode, decode] = [Schema.encodeEffect(json), Schema.decodeResult(json)]
  return {
    encode: (value) =>
      Effect.filterOrFail(
        Effect.orDie(encode(value)),
        ({ length }) => length <= most,
        ({ length }) => new TooLarge({ group, what, length, most }),
      ),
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
  return {
    group,
    hasState: state !== undefined,
    initial,
    apply,
    message: codecOf<Message>(group, "message", message),
    state: codecOf(group, "state", schema, mostStateLength),
    question: codecOf<Question>(group, "question", question),
    answer: codecOf<Answer>(group, "answer", answer),
    agree: Schema.toEquivalence<Answer>(answer),
  }
}
