/**
 * Digests of what a service has computed.
 *
 * @module
 */
import { Predicate, type Schema } from "effect"
import { chain } from "../../../model/digest/hash.ts"
import type { Exit } from "../../wire/messages.ts"
import type { ServiceDigest } from "../../wire/Status.ts"
import { ofJson } from "../differences.ts"
import type { Compiled } from "../Procedure.ts"

/**
 * How many runs of each handler count between two checkpoints. A handler whose outputs differ shows that soon, and the
 * digest of the state covers all runs.
 */
const sampledRuns = 32

/** The digest of a state is brought up to date after so many changes, while the processor's cache still has their rows. */
const changesAtOnce = 8

/** The wording of errors and defects may change from version to version. */
export const essenceOf = (exit: Exit): Schema.Json =>
  exit._tag === "Success"
    ? [exit.value]
    : exit._tag === "Failure" && Predicate.hasProperty(exit.error, "_tag") && typeof exit.error._tag === "string"
    ? exit.error._tag
    : exit._tag

/** The digests of one running service. */
export class ServiceDigests {
  /** The state whose digest was taken last. */
  private known: unknown
  private state = 0
  private changes = 0
  private outputs = 0
  private readonly runs = new Map<string | undefined, number>()
  private readonly service: Compiled

  constructor(service: Compiled) {
    this.service = service
  }

  /** Notes a run of a procedure, or of the work that is due (`undefined`). Returns whether its outputs count. */
  samples(procedure: string | undefined): boolean {
    const runs = this.runs.get(procedure) ?? 0
    if (runs === sampledRuns) return false
    this.runs.set(procedure, runs + 1)
    return true
  }

  answered(exit: Exit): void {
    this.outputs = chain(this.outputs, ofJson(essenceOf(exit), undefined))
  }

  changed(changes: ReadonlyArray<Schema.Json>): void {
    this.outputs = chain(this.outputs, ofJson(changes, undefined))
  }

  /** Notes a change of the state. Returns whether its digest should be taken now. It never is until somebody asks for one. */
  isDueAfterChange(): boolean {
    return this.known !== undefined && ++this.changes >= changesAtOnce
  }

  /** The digests, with that of this state if it is frozen. The cost follows the change since the last call. */
  of(state: { readonly frozen: unknown } | undefined): ServiceDigest {
    const { difference, name, schemas } = this.service
    this.state = this.state + difference(state?.frozen, this.known) | 0
    this.known = state?.frozen
    this.changes = 0
    return { name, schemas, state: state === undefined ? null : this.state, outputs: this.outputs }
  }

  /** Begins with the outputs after a checkpoint. */
  checkpointed(): void {
    this.outputs = 0
    this.runs.clear()
  }
}
