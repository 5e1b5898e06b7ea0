/**
 * Follows the tables of an actor through its migrations.
 *
 * A mark names its table, and a migration does not rewrite marks. So a table keeps its first name there.
 *
 * @module
 */
import { Predicate, Record, Result, SchemaAST } from "effect"
import type { Migration } from "../../replicated/machine/deploy/Migration.ts"

/** What a step of `Migration.state` does with tables. */
interface Moves {
  readonly inputs: ReadonlyArray<string>
  /** For each table that it returns, the input that this is. */
  readonly sources: Readonly<Record<string, string>>
}

/** Runs a step on stand-ins for its tables. Returns `undefined` unless it only renames and drops them. */
export const movesOf = ({ convert, from: { ast } }: Migration): Moves | undefined => {
  if (!SchemaAST.isObjects(ast)) return undefined
  const inputs = ast.propertySignatures.map(({ name }) => String(name))
  const old = Record.fromIterableWith(inputs, (name) => [name, {}])
  const converted = Result.getOrUndefined(Result.try(() => convert(old)))
  if (!Predicate.isObject(converted)) return undefined
  const sources = Record.filterMap(
    converted,
    (table) => Result.fromNullishOr(inputs.find((name) => old[name] === table), () => undefined),
  )
  return new Set(Object.values(sources)).size === Object.keys(converted).length ? { inputs, sources } : undefined
}

export class Renames {
  /** The names in marks, where they differ from those of the tables. */
  private readonly inMarks = new Map<string, string>()

  constructor(steps: ReadonlyArray<Migration>) {
    for (const step of steps) {
      const moves = movesOf(step)
      if (moves !== undefined) this.follow(step.name, moves)
    }
  }

  /** The name of a table in marks. */
  markOf(table: string): string {
    return this.inMarks.get(table) ?? table
  }

  private follow(step: string, { inputs, sources }: Moves): void {
    const kept = Record.map(sources, (source) => this.markOf(source))
    // A later table with such a name is another one.
    for (const input of inputs) this.inMarks.set(input, `${input} after ${step}`)
    for (const [table, name] of Object.entries(kept)) this.inMarks.set(table, name)
  }
}
