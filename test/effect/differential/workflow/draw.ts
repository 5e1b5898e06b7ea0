/** Draws programs. Durations are many seconds long and drawn to the millisecond, so two instants rarely come close. */
import { Effect, Random } from "effect"
import type { Activity, Execution, Intervention, Outcome, Step } from "./Program.ts"

/** Where a step stands. A finalizer or an activity gets only the steps that people write there. */
type Place = "workflow" | "activity" | "finalizer"

const deferreds = ["x", "y"] as const

class Drawing {
  readonly #random: Random.Random
  #names = 0

  constructor(random: Random.Random) {
    this.#random = random
  }

  execution(depth: number, start: Execution["start"]): Execution {
    const suspendsOnFailure = this.#happens(0.2)
    const atMs = () => this.#between(500, this.#oneOf(30_000, 100_000, 200_000))
    const possible: ReadonlyArray<readonly [chance: number, Intervention]> = [
      [0.2, { kind: "interrupt", atMs: atMs() }],
      // Under `SuspendOnFailure`, Effect's engine would end the execution twice, and so compensate twice.
      [suspendsOnFailure ? 0 : 0.12, { kind: "interruptUnsafe", atMs: atMs() }],
      [suspendsOnFailure ? 0.8 : 0.1, { kind: "resume", atMs: atMs() }],
      ...deferreds.map((deferred) =>
        [0.8, { kind: "complete", deferred, outcome: this.#outcome(), atMs: atMs() }] as const
      ),
    ]
    const interventions = possible.filter(([chance]) => this.#happens(chance)).map(([, one]) => one)
    const name = this.#name()
    return { kind: "execution", name, start, suspendsOnFailure, interventions, parts: this.#steps(1, 3, depth) }
  }

  #steps(least: number, most: number, depth: number, place: Place = "workflow"): ReadonlyArray<Step> {
    const draw = () =>
      place === "workflow" && depth > 0 && this.#happens(0.6) ? this.#branch(depth - 1) : this.#leaf(place)
    return Array.from({ length: this.#between(least, most) }, draw)
  }

  #branch(depth: number): Step {
    const kind = this.#oneOf(
      ...["execution", "execution", "parallel", "parallel", "race", "durable race", "timeout"] as const,
      ...["sequence", "catch", "on error", "into"] as const,
    )
    if (kind === "execution") return this.execution(depth, this.#oneOf("awaited", "awaited", "discarded", "detached"))
    const name = this.#name()
    switch (kind) {
      case "parallel":
      case "race":
      case "durable race":
      case "sequence":
        return { kind, name, parts: this.#steps(2, this.#oneOf(2, 2, 3), depth) }
      case "timeout":
        return { kind, name, ms: this.#between(1000, 40_000), parts: this.#steps(1, 2, depth) }
      case "into":
        return { kind, name, deferred: this.#oneOf(...deferreds), parts: this.#steps(1, 2, depth) }
      default:
        return { kind, name, parts: this.#steps(1, 2, depth) }
    }
  }

  #leaf(place: Place): Step {
    const anywhere = ["activity", "activity", "activity", "short sleep", "complete"] as const
    const suspending = ["long sleep", "await"] as const
    const kind = this.#oneOf(
      ...anywhere,
      ...place === "finalizer" ? [] : suspending,
      ...place === "workflow" ? ["compensated", "compensated", ...suspending, ...anywhere, "end"] as const : [],
    )
    const [name, deferred] = [this.#name(), this.#oneOf(...deferreds)]
    switch (kind) {
      case "activity":
        return this.#activity(name, place)
      case "short sleep":
        return { kind: "sleep", name, ms: this.#shortMs(), parts: [] }
      case "long sleep":
        return { kind: "sleep", name, ms: this.#longMs(), parts: [] }
      case "await":
        return { kind, name, deferred, parts: [] }
      case "complete":
        return { kind, name, deferred, outcome: this.#outcome(), parts: [] }
      case "compensated":
        return { kind, name, ms: this.#workMs(), parts: this.#steps(1, 2, 0, "finalizer") }
      case "end":
        return { kind: this.#oneOf("fail", "fail", "die"), name, parts: [] }
    }
  }

  #activity(name: string, place: Place): Activity {
    const parts = place === "workflow" && this.#happens(0.15) ? this.#steps(1, 1, 0, "activity") : []
    const plain: Activity = { kind: "activity", name, ms: this.#workMs(), failures: 0, outcome: this.#outcome(), parts }
    if (this.#happens(0.7)) return plain
    const [failures, times] = [this.#between(1, 2), this.#between(1, 2)]
    const delayMs = place === "workflow" && this.#happens(0.3) ? this.#longMs() : this.#workMs()
    return { ...plain, failures, retry: this.#happens(0.4) ? { times } : { times, delayMs } }
  }

  #workMs = () => this.#between(1000, 20_000)
  /** Effect keeps a sleep of up to a minute in memory. */
  #shortMs = () => this.#between(1000, 60_000)
  #longMs = () => this.#between(60_001, 90_000)
  #outcome = (): Outcome => this.#happens(0.8) ? "succeeds" : this.#oneOf("fails", "fails", "dies")
  #name = () => `s${this.#names++}`
  #happens = (chance: number) => this.#random.nextDoubleUnsafe() < chance
  #between = (least: number, most: number) => least + Math.floor(this.#random.nextDoubleUnsafe() * (most - least + 1))
  #oneOf = <const A>(...choices: readonly [A, ...Array<A>]): A => choices[this.#between(0, choices.length - 1)]!
}

/** The program of a seed. */
export const draw = (seed: number): Execution =>
  Effect.runSync(Random.withSeed(Random.Random.useSync((random) => new Drawing(random).execution(2, "awaited")), seed))
