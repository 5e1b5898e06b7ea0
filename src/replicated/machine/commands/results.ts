/**
 * Notices when a node runs a command again after a restart, and gets another result than the first time.
 *
 * @module
 */
import { Schema } from "effect"
import { chain } from "../../../model/hash.ts"
import type { Batch } from "../Batch.ts"
import { ofJson } from "../differences.ts"
import type { Evaluation } from "../Evaluator.ts"
import { UnsupportedEntry } from "../UnsupportedEntry.ts"
import type { CommandEvaluator } from "./CommandEvaluator.ts"
import { essenceOf } from "./Digest.ts"

/** The digests of what a batch has done to each service. Those of states can be compared only under equal Schemas. */
export const BatchResult = Schema.Struct({
  slot: Schema.Natural,
  /** The random seed of the batch stands for its contents. */
  seed: Schema.Int,
  services: Schema.Array(
    Schema.Struct({ name: Schema.String, schemas: Schema.Int, state: Schema.NullOr(Schema.Int), outputs: Schema.Int }),
  ),
})
export type BatchResult = typeof BatchResult.Type

/**
 * Where a node keeps those digests.
 *
 * @internal
 */
export interface ResultLog {
  /** Where an operator finds it. */
  readonly path: string
  /** The result that an earlier run of the node has added. */
  readonly find: (slot: number, seed: number) => BatchResult | undefined
  readonly add: (result: BatchResult) => void
  /** A snapshot has replaced the slots below `end`. */
  readonly dropBefore: (end: number) => void
}

const outputsOf = ({ entries }: Batch, { answers, writeSet }: Evaluation): ReadonlyMap<string, number> => {
  const outputs = new Map<string, number>()
  const add = (service: string, json: unknown) =>
    outputs.set(service, chain(outputs.get(service) ?? 0, ofJson(json, undefined)))
  entries.forEach((entry, at) => {
    const answer = answers[at]
    if (entry._tag === "Call" && answer?._tag === "Answered") add(entry.service, essenceOf(answer.exit))
  })
  for (const { changes, service } of writeSet.published) add(service, changes)
  return outputs
}

/** Records the result of a batch, or throws if the record has another. */
export const check = (
  log: ResultLog,
  slot: number,
  batch: Batch,
  evaluation: Evaluation,
  evaluator: CommandEvaluator,
): void => {
  const outputs = outputsOf(batch, evaluation)
  const services = Array.from(evaluator.services).filter(([, { hasRun }]) => hasRun)
    .map(([name, service]) => ({ ...evaluator.digestOf(service), outputs: outputs.get(name) ?? 0 }))
  const first = log.find(slot, batch.seed)
  if (first === undefined) return services.length === 0 ? undefined : log.add({ slot, seed: batch.seed, services })
  const other = first.services.find(({ name, outputs, schemas, state }) => {
    const now = services.find((service) => service.name === name)
    return outputs !== (now?.outputs ?? 0) || (schemas === now?.schemas && state !== now.state)
  })
  if (other === undefined) return
  throw new UnsupportedEntry({
    problem: `service "${other.name}" gives another result for slot ${slot} than when this node first ran it`,
    cure: "start the node with the version of the service that it had, and see docs/byzantine.md#changing-a-service. " +
      `If that first run was the wrong one, delete ${log.path}`,
  })
}
