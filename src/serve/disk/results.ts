/**
 * The file in which a node keeps the digests of the commands that it has run since its last snapshot, one line per batch.
 *
 * It is written before any answer leaves, but not synced. A power failure may take its last lines, and then only the comparison
 * with other nodes covers those batches.
 *
 * @module
 */
import { closeSync, existsSync, openSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { Effect, Option, Schema, type Scope } from "effect"
import { fileMode } from "../../internal/files.ts"
import { BatchResult, type ResultLog } from "../../replicated/machine/commands/results.ts"

const decode = Schema.decodeOption(Schema.fromJsonString(BatchResult))

const keyOf = (slot: number, seed: number): string => `${slot} ${seed}`

/** Each line begins with its line break, so one that a crash has cut off spoils no other. */
const lineOf = (result: BatchResult): string => `\n${JSON.stringify(result)}`

class ResultFile implements ResultLog {
  readonly path: string
  private readonly results = new Map<string, BatchResult>()
  private file: number | undefined

  constructor(path: string) {
    this.path = path
    for (const line of existsSync(path) ? readFileSync(path, "utf8").split("\n") : []) {
      Option.map(decode(line), (result) => this.results.set(keyOf(result.slot, result.seed), result))
    }
  }

  find(slot: number, seed: number): BatchResult | undefined {
    return this.results.get(keyOf(slot, seed))
  }

  add(result: BatchResult): void {
    this.results.set(keyOf(result.slot, result.seed), result)
    writeFileSync(this.file ??= openSync(this.path, "a", fileMode), lineOf(result))
  }

  dropBefore(end: number): void {
    const { path, results, results: { size } } = this
    for (const [key, { slot }] of results) if (slot < end) results.delete(key)
    if (results.size === size) return
    this.close()
    if (results.size === 0) return rmSync(path, { force: true })
    writeFileSync(`${path}.new`, Array.from(results.values(), lineOf).join(""), { mode: fileMode })
    renameSync(`${path}.new`, path)
  }

  close(): void {
    if (this.file !== undefined) closeSync(this.file)
    this.file = undefined
  }
}

/** Opens the file in a node's directory. It exists only while there is something in it. */
export const open = (directory: string): Effect.Effect<ResultLog, never, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.sync(() => new ResultFile(join(directory, "results"))),
    (file) => Effect.sync(() => file.close()),
  )
