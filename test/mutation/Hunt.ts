/** Simulates days with a mutant turned on, until one of them fails. */
import { join } from "node:path"
import { Console, Effect, Schema } from "effect"
import { home } from "../support/copyProject.ts"
import { keyOf, type Mutant } from "./instrument.ts"
import { Journal } from "./Journal.ts"
import { Answer, type Day, formatDay } from "./messages.ts"
import { none } from "./probe.ts"
import { byPromise, Find, type Original } from "./promise.ts"
import type { Workers } from "./workers.ts"

/** A day with a mutant. */
const Try = Schema.Struct({
  mutant: Schema.Int,
  day: Schema.String,
  fate: Schema.Literals(["found", "hung", "crashed", "survived"]),
  detail: Schema.String,
  cpuMs: Schema.Int,
})
type Try = typeof Try.Type

/** What came of a mutant. It is `unreached` if it changes no value on any day. */
export interface Outcome {
  readonly fate: Try["fate"] | "unreached"
  /** How many days were simulated. */
  readonly days: number
  readonly detail: string
  readonly cpuMs: number
}

const reaching = ({ id }: Mutant, originals: ReadonlyArray<Original>): ReadonlyArray<Original> =>
  originals.filter(({ changes, whileLoading }) => changes.has(id) || whileLoading.includes(id))

/** The days that have been simulated in a copy of the project. It simulates none of them twice. */
export class Hunt {
  readonly #workers: Workers
  readonly #answers: Journal<readonly [day: string, Answer]>
  readonly #tries: Journal<Try>
  /** All copies share these, since they only decide the order of days. */
  readonly #finds = new Journal(join(home, "finds.jsonl"), Find)

  constructor(directory: string, workers: Workers) {
    this.#workers = workers
    this.#answers = new Journal(join(directory, "days.jsonl"), Schema.Tuple([Schema.String, Answer]))
    this.#tries = new Journal(join(directory, "tries.jsonl"), Try)
  }

  /** Simulates these days without a mutant. Leaves out those that fail even so, and names them. */
  readonly originals = Effect.fnUntraced({ self: this }, function* (this: Hunt, days: ReadonlyArray<Day>) {
    const { live, size } = this.#workers
    const known = new Map(this.#answers.entries)
    const originalOf = Effect.fnUntraced({ self: this }, function* (this: Hunt, day: Day) {
      const name = formatDay(day)
      const answer = known.get(name) ?? (yield* live({ day, mutant: none }))
      if (!known.has(name)) this.#answers.add([name, answer])
      if (answer.violation === null) return [{ ...answer, changes: new Map(answer.changes), day, name }]
      yield* Console.error(`simulate ${name} fails without a mutant, and is left out: ${answer.violation}`)
      return []
    })
    const originals: ReadonlyArray<Original> = (yield* Effect.forEach(days, originalOf, { concurrency: size })).flat()
    return originals
  })

  /** What has come of a mutant on these days so far. */
  outcome(mutant: Mutant, originals: ReadonlyArray<Original>): Outcome {
    const tries = this.#triesOf(mutant, originals)
    const last = tries.find(({ fate }) => fate !== "survived")
    return {
      fate: last?.fate ?? (reaching(mutant, originals).length === 0 ? "unreached" : "survived"),
      days: tries.length,
      detail: last === undefined ? "" : `${last.day}: ${last.detail}`,
      cpuMs: tries.reduce((sum, { cpuMs }) => sum + cpuMs, 0),
    }
  }

  /**
   * Simulates more of the days on which the mutant changes a value, until one fails or it has had `maxDays`. Days are
   * deterministic, so it would pass all others.
   */
  pursue(mutant: Mutant, originals: ReadonlyArray<Original>, maxDays: number) {
    return Effect.scoped(Effect.gen({ self: this }, function* () {
      const tried = new Set(this.#triesOf(mutant, originals).map(({ day }) => day))
      const untried = reaching(mutant, originals).filter(({ name }) => !tried.has(name))
      if (tried.size >= maxDays) return
      const actsEarly = untried.some(({ whileLoading }) => whileLoading.includes(mutant.id))
      const live = actsEarly ? yield* this.#workers.startFor(mutant.id) : this.#workers.live
      for (const { calls, day, name } of byPromise(mutant, untried, this.#finds.entries)) {
        const result = yield* Effect.match(live({ day, mutant: mutant.id, original: { calls } }), {
          onFailure: ({ fate, message }) => ({ fate, detail: message, cpuMs: 0 }),
          onSuccess: ({ cpuMs, violation }) =>
            ({ fate: violation === null ? "survived" : "found", detail: violation ?? "", cpuMs }) as const,
        })
        this.#tries.add({ mutant: mutant.id, day: name, ...result })
        if (result.fate !== "survived") return this.#finds.add({ mutant: keyOf(mutant), day: name, after: tried.size })
        if (tried.add(name).size >= maxDays) return
      }
    }))
  }

  #triesOf({ id }: Mutant, originals: ReadonlyArray<Original>): ReadonlyArray<Try> {
    return this.#tries.entries.filter(({ day, mutant }) => mutant === id && originals.some(({ name }) => name === day))
  }
}
