/** Results in a file, one per line, so that an interrupted run can continue. */
import { appendFileSync, existsSync, readFileSync } from "node:fs"
import { Effect, Schema } from "effect"

/** Remembers results by their keys. */
export class Journal<A> {
  readonly #file: string
  readonly #results: Map<string, A>

  constructor(file: string, result: Schema.Codec<A>) {
    const decode = Schema.decodeSync(Schema.fromJsonString(Schema.Tuple([Schema.String, result])))
    const lines = existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : []
    this.#file = file
    this.#results = new Map(lines.map((line) => decode(line)))
  }

  /** The known result for this key, or else that of the effect. */
  remember<E, R>(key: string, effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> {
    return Effect.suspend(() => {
      const known = this.#results.get(key)
      if (known !== undefined) return Effect.succeed(known)
      return Effect.tap(effect, (result) =>
        Effect.sync(() => {
          this.#results.set(key, result)
          appendFileSync(this.#file, `${JSON.stringify([key, result])}\n`)
        }))
    })
  }
}
