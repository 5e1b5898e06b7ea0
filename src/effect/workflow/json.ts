/**
 * Payloads, results and exits as JSON text.
 *
 * @module
 */
import { Cause, Effect, Exit, Schema } from "effect"
import { Workflow } from "effect/workflow"
import * as JsonLength from "../../model/JsonLength.ts"
import { exceeding } from "../../services/LimitExceeded.ts"
import { Embedded } from "../../services/stores/Embedded.ts"

/** A value that is too long or does not match its Schema is a defect: the engine's interface has no error for it. */
export interface Json<A> {
  /** `what` names the value, for the defect. */
  readonly write: (value: A, what: string) => Effect.Effect<string>
  readonly read: (json: string) => Effect.Effect<A>
}

/** The limit of a call, less the room for its other fields. */
const most = 2 ** 20 - 256

const embed = Schema.encodeSync(Embedded)

/** Measures a text as a node would. One of half the limit needs no measuring. */
const withinLimit = (json: string, what: string): Effect.Effect<string> => {
  const cure = "a call carries at most 1 MiB, so keep the data elsewhere, and pass on where it is"
  const refusal = json.length > most / 2 &&
    exceeding(
      { what: `the length of ${what}, in characters of JSON,`, least: 0, most, cure },
      JsonLength.of(embed(json)),
    )
  return refusal ? Effect.die(refusal) : Effect.succeed(json)
}

/** A failure in words, for operators. */
export const describe = (cause: Cause.Cause<unknown>): string =>
  Cause.hasInterruptsOnly(cause) ? "it was interrupted" : Cause.pretty(cause).slice(0, 2000)

/**
 * Effect hands an engine Schemas without their types. The types of `WorkflowEngine` make each caller provide the services
 * that they need.
 */
const jsonOf = <A>({ ast }: Schema.Top): Json<A> => {
  const text = Schema.fromJsonString(Schema.toCodecJson(Schema.make<Schema.Codec<A, unknown>>(ast)))
  const [encode, decode] = [Schema.encodeEffect(text), Schema.decodeEffect(text)]
  return {
    write: (value, what) => Effect.flatMap(Effect.orDie(encode(value)), (json) => withinLimit(json, what)),
    read: (json) => Effect.orDie(decode(json)),
  }
}

const exitsWith = (defect: Schema.Top): Json<Exit.Exit<unknown, unknown>> => {
  const { read, write } = jsonOf<Exit.Exit<unknown, unknown>>(Schema.Exit(Schema.Any, Schema.Any, defect))
  return { read, write: (exit, what) => write(Exit.map(exit, (value) => value ?? null), what) }
}

/** The exits of activities. Effect has encoded their values and errors. */
export const ofActivities = exitsWith(Schema.Defect())

/** The exits of deferreds. Effect has encoded their defects too. */
export const ofDeferreds = exitsWith(Schema.Any)

/** The JSON of one workflow. */
export interface OfWorkflow {
  readonly payload: Json<object>
  readonly result: Json<Workflow.Result<unknown, unknown>>
}

const compiled = new WeakMap<Workflow.Any, OfWorkflow>()

export const ofWorkflow = (workflow: Workflow.Any): OfWorkflow => {
  const json: OfWorkflow = compiled.get(workflow) ?? {
    payload: jsonOf(workflow.payloadSchema),
    result: jsonOf(Workflow.Result({ success: workflow.successSchema, error: workflow.errorSchema })),
  }
  compiled.set(workflow, json)
  return json
}
