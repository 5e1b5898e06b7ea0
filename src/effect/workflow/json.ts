/**
 * Payloads, results and exits as JSON text.
 *
 * @module
 */
import { Cause, Effect, Exit, Schema } from "effect"
import { memoize } from "effect/Function"
import { Workflow } from "effect/workflow"
import { compiled } from "../../internal/compiled.ts"
import { textOfCause } from "../../internal/messageOf.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { exceeding } from "../../services/LimitExceeded.ts"
import { Embedded } from "../../services/stores/rows.ts"
import { markTooLarge } from "../../services/tooLarge.ts"
import { maxProblemLength, maxValueBytes } from "../limits.ts"

/** Where a value goes: its name for a defect, and the other texts in its call. */
export interface Place {
  readonly what: string
  readonly beside: ReadonlyArray<string | null>
}

/** A value that is too long or does not match its Schema is a defect: the engine's interface has no error for it. */
export interface Json<A> {
  readonly write: (value: A, place: Place) => Effect.Effect<string>
  readonly read: (json: string) => Effect.Effect<A>
}

const embed = Schema.encodeSync(Embedded)
const encoder = new TextEncoder()
const bytesOf = (json: Schema.Json): number => encoder.encode(JSON.stringify(json)).length

const cure = "a call carries at most 1 MiB, so keep the data elsewhere, and pass on where it is"

/** Measures a text as a client and a node would. A short one needs no measuring. */
export const withinLimit = (json: string, { beside, what }: Place): Effect.Effect<string> => {
  if (json.length < maxValueBytes / 8) return Effect.succeed(json)
  const [sent, most] = [embed(json), maxValueBytes - bytesOf(beside)]
  const limit = { what: `the length of ${what}, in bytes of JSON,`, least: 0, most, cure }
  const refusal = exceeding(limit, Math.max(bytesOf(sent), JsonLength.of(sent)))
  return refusal ? Effect.die(markTooLarge(refusal)) : Effect.succeed(json)
}

/** A defect that was read from JSON has the stack of the decoder, which would mislead. */
const framesOfEffect = /\n +at .*node_modules[\\/]effect[\\/].*/g

/** A failure in words, for operators. */
export const describe = (cause: Cause.Cause<unknown>): string =>
  Cause.hasInterruptsOnly(cause)
    ? "it was interrupted"
    : textOfCause(cause).replace(framesOfEffect, "").slice(0, maxProblemLength)

/**
 * Effect hands an engine Schemas without their types. The types of `WorkflowEngine` make each caller provide the services
 * that they need.
 */
const jsonOf = <A>({ ast }: Schema.Top): Json<A> => {
  const text = Schema.fromJsonString(Schema.toCodecJson(Schema.make<Schema.Codec<A, unknown>>(ast)))
  const [encode, decode] = [Schema.encodeEffect(compiled(text)), Schema.decodeEffect(text)]
  return {
    write: (value, place) => Effect.flatMap(Effect.orDie(encode(value)), (json) => withinLimit(json, place)),
    read: (json) => Effect.orDie(decode(json)),
  }
}

const exitsWith = (defect: Schema.Top): Json<Exit.Exit<unknown, unknown>> => {
  const { read, write } = jsonOf<Exit.Exit<unknown, unknown>>(Schema.Exit(Schema.Any, Schema.Any, defect))
  return { read, write: (exit, place) => write(Exit.map(exit, (value) => value ?? null), place) }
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

export const ofWorkflow: (workflow: Workflow.Any) => OfWorkflow = memoize((workflow: Workflow.Any) => ({
  payload: jsonOf(workflow.payloadSchema),
  result: jsonOf(Workflow.Result({ success: workflow.successSchema, error: workflow.errorSchema })),
}))
