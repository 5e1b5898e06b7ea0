/**
 * The migrations of the payloads that wait for one procedure or job.
 *
 * An entry notes which steps there were when it was made, and passes the later ones when it is read. So nothing stored
 * changes, and it does not matter in which outbox, channel or backup the entry has waited.
 *
 * @module
 */
import { Cause, Context, Duration, Exit, Option, Predicate, Record, Schema } from "effect"
import { memoize } from "effect/Function"
import type * as Rpc from "effect/rpc/Rpc"
import { isUnderLimit, realWatchdog } from "../internal/time/timeLimit.ts"
import { ofText } from "../model/hash.ts"
import { sortedTextOf } from "../model/Json.ts"
import * as Storable from "../model/storable/Storable.ts"
import * as Shape from "../replicated/machine/callers/Shape.ts"
import { faultOf } from "../replicated/machine/codec/Codec.ts"
import { EndlessStep, type Step, StepLimits } from "../replicated/machine/codec/StepLimits.ts"
import type { OfPayload } from "../replicated/machine/deploy/Migration.ts"
import { passThrough, problemWithReversal, remainderWithout } from "../replicated/machine/deploy/reversals.ts"
import { defaultTimeLimitMs, TimeLimit } from "../replicated/machine/service/annotations.ts"
import * as Exact from "../replicated/machine/service/Exact.ts"
import * as SchemaCodec from "../runtime/SchemaCodec.ts"

/** Annotates a procedure of an actor with the steps that convert its waiting messages and timers, the oldest first. */
export const Migrations: Context.Reference<ReadonlyArray<OfPayload>> = Context.Reference(
  "@synod/synod/actors/Migrations",
  { defaultValue: (): ReadonlyArray<OfPayload> => [] },
)

type Convert = (payload: Schema.Json) => Schema.Json

export const isFields = (json: Schema.Json | undefined): json is Schema.JsonObject => Predicate.isObject(json)

/** The fields of a payload that a step names, and the others. */
const divided = (payload: Schema.Json, shape: Shape.Shape): readonly [Schema.Json, Schema.JsonObject] => {
  if (!isFields(payload)) return [payload, {}]
  const struct = Shape.structFor(payload, shape)
  if (struct === undefined) return [payload, {}]
  const isNamed = (name: string) => Object.hasOwn(struct.fields, name)
  return [Record.filter(payload, (_, name) => isNamed(name)), Record.filter(payload, (_, name) => !isNamed(name))]
}

const joined = (others: Schema.JsonObject, result: Schema.Json): Schema.Json => {
  const names = Object.keys(others)
  if (names.length === 0) return result
  if (!isFields(result)) throw new Error(`it would lose the fields ${names.join(", ")}; name them in "from"`)
  const isChanged = (part: Schema.Json, name: string) => {
    const converted = Record.get<string, Schema.Json>(result, name)
    return Option.isSome(converted) && sortedTextOf(converted.value) !== sortedTextOf(part)
  }
  const taken = Object.keys(Record.filter(others, isChanged)).at(0)
  if (taken !== undefined) throw new Error(`it would overwrite the field "${taken}"; name that in "from"`)
  return { ...others, ...result }
}

const converterOf = memoize(({ convert, from, to }: OfPayload): Convert => {
  const reader = Exact.make(from)
  const writer = SchemaCodec.make(to)
  const checked = Storable.make(to)
  const shape = Shape.of(Schema.toCodecJson(from).ast)
  return (payload) => {
    const [named, others] = divided(payload, shape)
    const decoded = reader.decode(named)
    if (Exit.isFailure(decoded)) throw Cause.squash(decoded.cause)
    return joined(others, writer.encode(checked(convert(decoded.value))))
  }
})

interface OfText {
  readonly code: string
  readonly waiting: Waiting
}

type Limits = StepLimits<OfText>

/** A step must overrun before its run does. Only then can it count as failed, and be left out with its reversal. */
const limitsWithin = (runMs: number): Limits =>
  new StepLimits<OfText>({
    nameOf: ({ code, waiting: { payload, version } }) =>
      JSON.stringify([code, version, payload.length, ofText(payload)]),
    bytesOf: ({ waiting }) => waiting.payload.length,
  }, runMs / 2)

/** Where every node runs every handler, they have no time limit, and nothing may depend on what one node has stopped. */
const runStep = (limits: Limits, step: OfText & Step<Schema.Json>): Schema.Json => {
  if (!isUnderLimit()) return step.run()
  limits.check(step)
  return limits.run(step, realWatchdog)
}

const applying =
  (limits: Limits, noun: string, waiting: Waiting) => (step: OfPayload, json: Schema.Json): Schema.Json => {
    const code = `the migration "${step.name}"`
    const convert = converterOf(step)
    try {
      return runStep(limits, { code, waiting, run: () => convert(json) })
    } catch (cause) {
      const fault = cause instanceof EndlessStep
        ? cause.message
        : `fails ${code} (${faultOf(cause).replace(/^state/, "its result")})`
      throw new Error(`its ${noun} ${fault}; correct it under the same name`, { cause })
    }
  }

/** Converts the part of some JSON that these fields lead to. */
export const within = (json: Schema.Json, [field, ...rest]: ReadonlyArray<string>, convert: Convert): Schema.Json => {
  if (field === undefined) return convert(json)
  if (!isFields(json)) throw new Error(`a stored payload lacks its field "${field}"`)
  // JSON leaves out the payload of a procedure that has none.
  return { ...json, [field]: within(json[field] ?? null, rest, convert) }
}

const problemWith = (steps: ReadonlyArray<OfPayload>): string | undefined => {
  if (!Array.isArray(steps)) return "its migrations are not an array"
  for (const [at, step] of steps.entries()) {
    if (step?._tag !== "OfPayload") return `its migration number ${at + 1} does not come from Migration.payload`
    const { convert, from, name, to }: OfPayload = step
    if (!Schema.isSchema(from) || !Schema.isSchema(to) || typeof convert !== "function") {
      return `its migration "${name}" needs the Schemas "from" and "to", and the function "convert"`
    }
    const earlier = steps.slice(0, at)
    if (earlier.some((other) => other.name === name)) return `two migrations are named "${name}"; rename the new one`
    const problem = problemWithReversal(step, earlier)
    if (problem !== undefined) return problem
  }
  return undefined
}

/** Throws if these are no steps for a payload. `owner` is their procedure or job, in words. */
export const check = (owner: string, steps: ReadonlyArray<OfPayload>): void => {
  const problem = problemWith(steps)
  if (problem !== undefined) throw new TypeError(`${owner}: ${problem}`)
}

/** A payload as it waits. `version` stands for the steps that its sender knew. */
export interface Waiting {
  readonly payload: string
  readonly version?: number | undefined
}

/** A digest of the names of some steps, in their order. Stored entries have it. */
const versionOf = (steps: ReadonlyArray<OfPayload>): number | undefined =>
  steps.length === 0 ? undefined : ofText(JSON.stringify(steps.map(({ name }) => name))) >>> 0

const unknownSteps = "has had a migration that this version lacks, or lists in another order; " +
  "deploy a version whose list begins with the earlier steps"

/** Where the steps apply. */
interface Target {
  /** The fields that lead to the value in the JSON of an entry. */
  readonly path?: ReadonlyArray<string>
  /** What faults call the value. */
  readonly noun?: string
  readonly limits?: Limits
}

/** Brings what waits into this version's form. */
export interface Reading {
  readonly read: (waiting: Waiting) => Schema.Json
  readonly pendingFor: (waiting: Waiting) => ReadonlyArray<string>
}

/** The steps for a payload. */
export class PayloadMigrations implements Reading {
  private readonly steps: ReadonlyArray<OfPayload>
  private readonly path: ReadonlyArray<string>
  private readonly noun: string
  /** The version after each number of steps. */
  private readonly versions: ReadonlyArray<number | undefined>
  private readonly limits: Limits

  constructor(
    steps: ReadonlyArray<OfPayload>,
    { limits = limitsWithin(defaultTimeLimitMs), noun = "payload", path = [] }: Target = {},
  ) {
    this.noun = noun
    this.limits = limits
    this.steps = steps
    this.path = path
    this.versions = Array.from({ length: steps.length + 1 }, (_, count) => versionOf(steps.slice(0, count)))
  }

  /** What a new entry notes. */
  get stamp(): { readonly version?: number } {
    const version = this.versions.at(-1)
    return version === undefined ? {} : { version }
  }

  /** The steps for the results of this job. Each comes with the job's payload. */
  get ofResults(): PayloadMigrations {
    return new PayloadMigrations(this.steps, { path: ["payload", "payload"], limits: this.limits })
  }

  /** The names of the steps that a payload has yet to pass; none if a version with other steps has made it. */
  pendingFor({ version }: Pick<Waiting, "version">): ReadonlyArray<string> {
    const passed = this.versions.indexOf(version)
    return passed < 0 ? [] : this.steps.slice(passed).map(({ name }) => name)
  }

  /** The JSON of a payload in this version's form. Throws if a step fails, or if a version with other steps has made it. */
  read(waiting: Waiting): Schema.Json {
    const { payload, version } = waiting
    const { noun, path, steps } = this
    const passed = this.versions.indexOf(version)
    if (passed === steps.length) return JSON.parse(payload)
    if (passed < 0) throw new Error(`its ${noun} ${unknownSteps}`)
    const apply = applying(this.limits, noun, waiting)
    return within(JSON.parse(payload), path, (json) => passThrough(steps.slice(passed), json, apply, remainderWithout))
  }
}

/** The steps of the messages for a procedure. */
export const migrationsOf: (rpc: Rpc.Any) => PayloadMigrations = memoize(({ annotations }: Rpc.Any) => {
  const limitMs = Duration.toMillis(Context.get(annotations, TimeLimit))
  return new PayloadMigrations(Context.get(annotations, Migrations), {
    path: ["payload"],
    limits: limitsWithin(limitMs),
  })
})
