/**
 * Keeps a change of unique indexes from changing the outcome of old entries. Each batch names the unique indexes of its
 * proposer. A replica with other ones stops before it would differ.
 *
 * An empty node could not replay the entries from before a change. So the first batch that names other indexes makes every
 * replica replace its whole log with a snapshot.
 *
 * @module
 */
import { Array as Arr, type Schema, type SchemaAST } from "effect"
import { definitionOf, type DuplicateKey, type IndexDefinition } from "../../../model/table/Definition.ts"
import type { Head, IndexName } from "../Batch.ts"
import * as ClusterVersion from "../log/ClusterVersion.ts"
import { UnsupportedEntry } from "../log/UnsupportedEntry.ts"
import { reachableFrom } from "../service/schemaParts.ts"

/** The unique indexes of all tables in a state, also of tables within rows. */
export const uniqueIndexesIn = ({ ast }: Schema.Constraint): ReadonlyArray<IndexDefinition> => {
  const rowOf = (part: SchemaAST.AST) => definitionOf(part)?.row
  const definitions = new Set(reachableFrom(ast, rowOf).map(definitionOf))
  return Array.from(definitions).flatMap((table) => table === undefined ? [] : table.indexes).filter(isUnique)
}

const isUnique = ({ isUnique }: IndexDefinition): boolean => isUnique

/** Tables can move within a state, so only the name identifies an index. Several tables may use the same one. */
const count = (all: ReadonlyArray<IndexName>, service: string, index: string): number =>
  all.filter((name) => name[0] === service && name[1] === index).length

interface Owned {
  readonly service: string
  readonly index: IndexDefinition
}

const areSame = Arr.makeEquivalence<IndexName>((a, b) => a[0] === b[0] && a[1] === b[1])

const seeManual = "(docs/byzantine.md#changing-a-service)"

/** The cure if a unique index refuses a row of a snapshot or of an old entry. */
export const cureOfOldRow =
  "it does not help if that row was deleted later. If the other nodes serve with this version, " +
  "and the protocol can replace a disk, " +
  "start this node on an empty directory, with --disk replaced or --join. Otherwise start it with the version before, " +
  `and let the index leave old rows out ${seeManual}`

/** The unique indexes of a state machine, compared with those of its latest batch. */
export class UniqueIndexes {
  /** The names for new batches. */
  readonly names: ReadonlyArray<IndexName>
  /** The names in the latest batch, and whether the batch before it had other ones. */
  latest: ReadonlyArray<IndexName> = []
  hasChanged = false
  private readonly own: ReadonlyArray<Owned>
  /** The indexes that only this replica has, and those that only the proposer has. */
  private added: ReadonlyArray<Owned> = []
  private lacking: ReadonlyArray<IndexName> = []
  /** The added indexes that the latest handler can reach, and their latest refusals before it ran. */
  private watched: ReadonlyArray<Owned & { readonly before: DuplicateKey | undefined }> = []

  constructor(services: ReadonlyArray<{ readonly name: string; readonly unique: ReadonlyArray<IndexDefinition> }>) {
    this.own = services.flatMap(({ name, unique }) => unique.map((index) => ({ service: name, index })))
    this.names = this.own.map(({ index, service }) => [service, index.name])
  }

  /** Whether the latest batch names the indexes of this replica. */
  get areInLog(): boolean {
    return areSame(this.latest, this.names)
  }

  /** Begins a batch. One that names nothing is from a version without tables, or else it is trusted. */
  enter({ rules = ClusterVersion.first, unique = rules < ClusterVersion.withTables ? [] : this.names }: Head): void {
    if (unique.length + this.names.length + this.latest.length === 0 && !this.hasChanged) return
    const surplus = (service: string, index: string) =>
      count(this.names, service, index) - count(unique, service, index)
    this.added = this.own.filter(({ index, service }) => surplus(service, index.name) > 0)
    this.lacking = unique.filter(([service, index]) => surplus(service, index) < 0)
    this.watched = []
    this.hasChanged = !areSame(this.latest, unique)
    this.latest = unique
  }

  /** Call it before a handler of a service runs. It may call the services in `reach`. */
  watch(name: string, reach: ReadonlyArray<{ readonly service: { readonly name: string } }>): void {
    if (this.added.length === 0 || this.conflict !== undefined) return
    this.watched = this.added
      .filter(({ service }) => service === name || reach.some((used) => used.service.name === service))
      .map((owned) => ({ ...owned, before: owned.index.refusal }))
  }

  /** Says which index has refused a row in this batch that the proposer accepted, if any. */
  get conflict(): UnsupportedEntry | undefined {
    const found = this.watched.find(({ before, index }) => index.refusal !== before)
    return found && new UnsupportedEntry({
      problem:
        `the unique index "${found.index.name}" of service "${found.service}" refuses a row of an entry that was ` +
        `written without that index: another row has the key ${JSON.stringify(found.index.refusal?.key)}`,
      cure: cureOfOldRow,
    })
  }

  /** Why this replica cannot tell whether the proposer refused a call to a service; `undefined` if it can. */
  lackOf(name: string): UnsupportedEntry | undefined {
    const found = this.lacking.find(([service]) => service === name)
    return found && new UnsupportedEntry({
      problem: `an entry calls service "${name}" with the unique index "${found[1]}", which this node lacks`,
      cure:
        `start this node with a version that has the index. To drop an index, let it leave new rows out ${seeManual}`,
    })
  }
}
