/**
 * Keeps a change of unique indexes from changing the outcome of old entries. Each batch names the unique indexes of its
 * proposer. A replica with other ones stops before it would differ.
 *
 * @module
 */
import { Array as Arr, type Schema, type SchemaAST } from "effect"
import { definitionOf } from "../../model/table/Definition.ts"
import type { IndexDefinition } from "../../model/table/Index.ts"
import type { Batch, IndexName } from "./Batch.ts"
import { reachableFrom } from "./parts.ts"
import * as Rules from "./Rules.ts"

/** The unique indexes of all tables in a state, also of tables within rows. */
export const uniqueIndexesIn = ({ ast }: Schema.Constraint): ReadonlyArray<IndexDefinition> => {
  const rowOf = (part: SchemaAST.AST) => Arr.fromNullishOr(definitionOf(part)?.row)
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

const seeManual = "(docs/tables.md#change-a-table)"

/** The unique indexes of a state machine, compared with those of its latest batch. */
export class UniqueIndexes {
  /** The names for new batches. */
  readonly names: ReadonlyArray<IndexName>
  private readonly own: ReadonlyArray<Owned>
  /** The indexes that only this replica has, and those that only the proposer has. */
  private added: ReadonlyArray<Owned> = []
  private lacking: ReadonlyArray<IndexName> = []
  /** The added indexes that the latest handler can reach, and how many rows they had refused before it ran. */
  private watched: ReadonlyArray<Owned & { readonly refusals: number }> = []

  constructor(services: ReadonlyArray<{ readonly name: string; readonly unique: ReadonlyArray<IndexDefinition> }>) {
    this.own = services.flatMap(({ name, unique }) => unique.map((index) => ({ service: name, index })))
    this.names = this.own.map(({ index, service }) => [service, index.name])
  }

  /** Begins a batch. One that names nothing is from a version without tables, or else it is trusted. */
  enter({ rules = Rules.first, unique = rules < Rules.withTables ? [] : this.names }: Batch): void {
    const surplus = (service: string, index: string) =>
      count(this.names, service, index) - count(unique, service, index)
    this.added = this.own.filter(({ index, service }) => surplus(service, index.name) > 0)
    this.lacking = unique.filter(([service, index]) => surplus(service, index) < 0)
    this.watched = []
  }

  /** Call it before a handler of a service runs. It may call the services in `reach`. */
  watch(name: string, reach: ReadonlyArray<{ readonly service: { readonly name: string } }>): void {
    if (this.added.length === 0 || this.conflict !== undefined) return
    this.watched = this.added
      .filter(({ service }) => service === name || reach.some((used) => used.service.name === service))
      .map((owned) => ({ ...owned, refusals: owned.index.refusals }))
  }

  /** Says which index has refused a row in this batch that the proposer accepted, if any. */
  get conflict(): string | undefined {
    const found = this.watched.find(({ index, refusals }) => index.refusals !== refusals)
    return found &&
      `the unique index "${found.index.name}" of service "${found.service}" refuses a row of an entry that was ` +
        `written without that index. A new unique index must leave such rows out ${seeManual}`
  }

  /** Why this replica cannot tell whether the proposer refused a call to a service; `undefined` if it can. */
  lackOf(name: string): string | undefined {
    const found = this.lacking.find(([service]) => service === name)
    return found &&
      `an entry calls service "${name}" with the unique index "${found[1]}", which this node lacks. A unique index ` +
        `must stay, but it can leave new rows out ${seeManual}`
  }
}
