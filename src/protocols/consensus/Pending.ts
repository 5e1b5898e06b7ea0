/**
 * Requests that wait for a decision.
 *
 * @module
 */
import type { Schema } from "effect"

/** A request for the chosen value. */
export interface Request {
  /** Sends the request, or sends it again. */
  readonly ask: () => void
  readonly answer: (value: Schema.Json) => void
}

/** Calls back once after `delayMs`, unless the returned function is called first. */
export type After = (delayMs: number, callback: () => void) => () => void

/** How often to repeat a request until it is answered. A role that has crashed no longer knows who was waiting. */
const askAgainMs = 1000

/** The waiting requests by instance. While there are any, a single timer repeats them all. */
export class Pending {
  readonly #requests = new Map<string, Set<Request>>()
  readonly #after: After
  #disarm: (() => void) | undefined

  constructor(after: After) {
    this.#after = after
  }

  add(instance: string, request: Request): void {
    const others = this.#requests.get(instance) ?? new Set()
    this.#requests.set(instance, others.add(request))
    this.#disarm ??= this.#after(askAgainMs, () => this.#askAgain())
  }

  drop(instance: string, request: Request): void {
    const others = this.#requests.get(instance)
    if (others?.delete(request) && others.size === 0) this.#requests.delete(instance)
  }

  answer(instance: string, value: Schema.Json): void {
    const answered = this.#requests.get(instance) ?? []
    this.#requests.delete(instance)
    for (const { answer } of answered) answer(value)
  }

  /** Stops repeating requests. */
  stop(): void {
    this.#disarm?.()
  }

  #askAgain(): void {
    this.#disarm = undefined
    if (this.#requests.size === 0) return
    for (const requests of this.#requests.values()) for (const { ask } of requests) ask()
    this.#disarm = this.#after(askAgainMs, () => this.#askAgain())
  }
}
