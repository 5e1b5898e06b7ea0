/**
 * What an import must remember, in a temporary database, so that its memory does not grow with the file. SQLite gives that
 * database no name, so it ends with the process. The methods throw if there is no room for it.
 *
 * @module
 */
import { DatabaseSync, type StatementSync } from "node:sqlite"
import { invariant } from "../../internal/invariant.ts"
import type { Key } from "../../model/table/Key.ts"
import type { Bytes } from "./encoding.ts"
import type { Entry } from "./Fault.ts"

/** The bytes of a file, the keys of its rows, and the rows to write. */
export class Scratch {
  private readonly database = new DatabaseSync("")
  private readonly statements = new Map<string, StatementSync>()

  constructor() {
    this.database.exec(`
      PRAGMA journal_mode = OFF;
      PRAGMA cache_size = -32768;
      CREATE TABLE chunks (content BLOB);
      CREATE TABLE batches (content TEXT);
      CREATE TABLE keys (key TEXT PRIMARY KEY, line INTEGER) WITHOUT ROWID;
      BEGIN`)
  }

  /** A pipe can be read only once, and a file may change. */
  addChunk(chunk: Uint8Array): void {
    if (chunk.length > 0) this.statement("INSERT INTO chunks VALUES (?)").run(chunk)
  }

  get bytes(): Bytes {
    const checked = (content: unknown): Uint8Array => {
      invariant(content instanceof Uint8Array, "a chunk has no bytes")
      return content
    }
    return { [Symbol.iterator]: () => this.contentsOf("chunks").map(checked) }
  }

  addBatch(entries: ReadonlyArray<Entry>): void {
    if (entries.length > 0) this.statement("INSERT INTO batches VALUES (?)").run(JSON.stringify(entries))
  }

  get entries(): Iterable<Entry> {
    return this.contentsOf("batches").flatMap((content): ReadonlyArray<Entry> => JSON.parse(String(content)))
  }

  /** The line that has claimed a key of an index, or of the table itself. */
  lineOf(index: string | null, key: Key): number | undefined {
    const found = this.statement("SELECT line FROM keys WHERE key = ?").get(JSON.stringify([index, key]))
    return found && Number(found["line"])
  }

  /** Claims a key for a line. Returns the line that was there first, if any. */
  claim(index: string | null, key: Key, line: number): number | undefined {
    const { changes } = this.statement("INSERT OR IGNORE INTO keys VALUES (?, ?)").run(
      JSON.stringify([index, key]),
      line,
    )
    return changes > 0 ? undefined : this.lineOf(index, key)
  }

  close(): void {
    this.database.close()
  }

  private *contentsOf(table: "chunks" | "batches"): Generator<unknown> {
    const select = this.statement(`SELECT content FROM ${table} WHERE rowid = ?`)
    for (let id = 1, found; (found = select.get(id)) !== undefined; id++) yield found["content"]
  }

  private statement(sql: string): StatementSync {
    let statement = this.statements.get(sql)
    if (statement === undefined) this.statements.set(sql, statement = this.database.prepare(sql))
    return statement
  }
}
