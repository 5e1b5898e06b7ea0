/**
 * Takes the digests of what a batch of commands has done. Notices when a node runs the batch again after a restart, and gets
 * another result than the first time.
 *
 * @module
 */
import { Schema } from "effect"
import { chain, ofText } from "../../../model/hash.ts"
import type { Exit } from "../../wire/messages.ts"
import type { Batch } from "../Batch.ts"
import { ofJson } from "../stored/differences.ts"
import type { Evaluation } from "../Evaluator.ts"
import { UnsupportedEntry } from "../log/UnsupportedEntry.ts"
import type { CommandEvaluator } from "./CommandEvaluator.ts"
import { essenceOf, withError } from "./Digest.ts"

const OfService = Schema.Struct({
  name: Schema.String,
  stateSchema: Schema.Int,
  state: Schema.NullOr(Schema.Int),
  /** Whether the batch has replaced the state. */
  isWritten: Schema.Boolean,
  /** Of the change to the state, with byte arrays and classes that `state` leaves out. Older versions have none. */
  change: Schema.optionalKey(Schema.Int),
  outputs: Schema.Int,
  /** Of its errors with their fields, since `outputs` has only their tags. Older versions have none. */
  errors: Schema.optionalKey(Schema.Int),
})
type OfService = typeof OfService.Type

/** The digests of what a batch has done to each service that has been used. */
export const BatchResult = Schema.Struct({
  slot: Schema.Natural,
  /** The random seed of the batch stands for its contents. */
  seed: Schema.Int,
  services: Schema.Array(OfService),
})
export type BatchResult = typeof BatchResult.Type

/**
 * Where a node keeps the results of the batches since its last snapshot.
 *
 * @internal
 */
export interface ResultLog {
  /** Where an operator finds it. */
  readonly path: string
  /** The result that an earlier run of the node has added. */
  readonly find: (slot: number, seed: number) => BatchResult | undefined
  readonly add: (result: BatchResult) => void
  /** Makes the added results survive a power failure. A log in memory lacks it. */
  readonly sync?: () => void
  /** A snapshot has replaced the slots below `end`. */
  readonly dropBefore: (end: number) => void
}

/** The digests of some answers and changes. */
interface Outputs {
  readonly outputs: number
  readonly errors: number
}

const none: Outputs = { outputs: 0, errors: 0 }

const outputsOf = ({ entries }: Batch, { answers, writeSet }: Evaluation): ReadonlyMap<string, Outputs> => {
  const all = new Map<string, Outputs>()
  const add = (service: string, json: unknown, exit?: Exit) => {
    const { errors, outputs } = all.get(service) ?? none
    all.set(service, {
      outputs: chain(outputs, ofJson(json, undefined)),
      errors: exit ? withError(errors, exit) : errors,
    })
  }
  entries.forEach((entry, at) => {
    const answer = answers[at]
    if (entry._tag === "Call" && answer?._tag === "Answered") add(entry.service, essenceOf(answer.exit), answer.exit)
  })
  for (const { changes, service } of writeSet.published) add(service, changes)
  return all
}

const resultsOf = (batch: Batch, evaluation: Evaluation, by: CommandEvaluator): ReadonlyArray<Required<OfService>> => {
  const outputs = outputsOf(batch, evaluation)
  return Array.from(by.services).filter(([, { hasRun }]) => hasRun).map(([name, service]) => ({
    name,
    stateSchema: service.service.commands.stateSchema,
    state: by.digestOf(service).state,
    isWritten: by.wasWritten(service),
    change: by.changeOf(service),
    ...outputs.get(name) ?? none,
  }))
}

/** The digest of all that a batch has done. Replicas can compare it, whichever snapshot they have started from. */
export interface BatchDigest {
  readonly digest: number
  /** Without the fields of errors, as in the votes of older versions. */
  readonly byTags: number
}

/** A sum, since programs may list their services in any order. */
const sumOf = (digests: ReadonlyArray<number>): number => digests.reduce((sum, digest) => sum + digest | 0, 0)

/** Covers a batch's answers, its changes, and the states that it has touched; `undefined` if it has none of those. */
export const digestOf = (batch: Batch, evaluation: Evaluation, by: CommandEvaluator): BatchDigest | undefined => {
  const touched = resultsOf(batch, evaluation, by).filter(({ change, outputs }) => change !== 0 || outputs !== 0)
  const late = evaluation.late.flatMap(([, answer]) => answer._tag === "Answered" ? [answer.exit] : [])
  if (touched.length + late.length === 0) return undefined
  const byTags = sumOf([
    ...touched.map(({ change, name, outputs, state }) => [state ?? 0, change, outputs].reduce(chain, ofText(name))),
    ...late.map((exit) => ofJson(essenceOf(exit), undefined)),
  ])
  return { byTags, digest: sumOf([byTags, late.reduce(withError, 0), ...touched.map(({ errors }) => errors)]) }
}

const differs = "gives another result"

/**
 * Another Schema may give the same data another digest, for example by a default, and so hide a changed handler. That is
 * refused if either run of the batch has written to the state, unless the log is about to go over to write sets.
 */
const faultOf = (first: OfService, now: OfService | undefined, keepsCommands: boolean): string | undefined => {
  if (now === undefined) return first.isWritten || first.outputs !== 0 ? differs : undefined
  if (first.outputs !== now.outputs || (first.errors ?? now.errors) !== now.errors) return differs
  if (first.state === now.state && (first.change ?? now.change) === now.change) return undefined
  if (first.stateSchema === now.stateSchema) return differs
  const isRefused = keepsCommands && (first.isWritten || now.isWritten)
  return isRefused ? "has another Schema for its state, and may give another result" : undefined
}

/** How to deploy a version that must not run the commands in the log. */
export const snapshotFirst =
  "stop the clients, run `synod snapshot` on all nodes while they have the old version, and then restart them together " +
  "with the new one (docs/byzantine.md#changing-a-service, or docs/many-leaders.md#changing-a-handler)"

const refusal = ({ path }: ResultLog, slot: number, service: string, fault: string): UnsupportedEntry =>
  new UnsupportedEntry({
    problem: `service "${service}" ${fault} for slot ${slot} than when this node first ran it`,
    cure: `start the node with the version of the service that it had. To deploy this one, ${snapshotFirst}. ` +
      `But if a quorum of the others first ran that slot with this version, the first run here was the wrong one: delete ${path}. ` +
      "In any other case, that changes data that was acknowledged",
  })

/** Records the result of a batch, or throws if the record has another. `keepsCommands`: the log never gets write sets. */
export const check = (
  log: ResultLog,
  slot: number,
  batch: Batch,
  evaluation: Evaluation,
  evaluator: CommandEvaluator,
  keepsCommands: boolean,
): void => {
  const services = resultsOf(batch, evaluation, evaluator)
  const first = log.find(slot, batch.seed)
  if (first === undefined) return services.length === 0 ? undefined : log.add({ slot, seed: batch.seed, services })
  for (const recorded of first.services) {
    const fault = faultOf(recorded, services.find(({ name }) => name === recorded.name), keepsCommands)
    if (fault !== undefined) throw refusal(log, slot, recorded.name, fault)
    // The record lacks a service that the first run had never used.
    const used = evaluator.writtenFrom(recorded.name).find((used) => !first.services.some(({ name }) => name === used))
    if (used !== undefined) throw refusal(log, slot, used, differs)
  }
}
