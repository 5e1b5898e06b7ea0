/** Results in a file, one per line, so that an interrupted run can continue. */
import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { Schema } from "effect"

/** A list that only grows. */
export class Journal<A> {
  readonly #file: string
  readonly #entries: Array<A>

  constructor(file: string, entry: Schema.Codec<A>) {
    const decode = Schema.decodeSync(Schema.fromJsonString(entry))
    const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : []
    this.#file = file
    this.#entries = lines.map((line) => decode(line))
  }

  get entries(): ReadonlyArray<A> {
    return this.#entries
  }

  add(entry: A): void {
    this.#entries.push(entry)
    appendFileSync(this.#file, `${JSON.stringify(entry)}\n`)
  }
}
