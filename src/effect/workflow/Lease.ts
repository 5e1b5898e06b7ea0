/**
 * This process's hold on an execution, and what it knows of the execution's steps.
 *
 * @module
 */
import { Effect, Latch } from "effect"
import type { Interruption } from "../../services/stores/workflow/Execution.ts"
import { type Assignment, type News, type Page, RunLost } from "../../services/stores/workflow/procedures.ts"
import type { Group } from "../../services/stores/workflow/service.ts"
import { insist } from "../calls.ts"

export class Lease {
  readonly group: Group
  readonly ticket: string
  readonly key: string
  readonly id: string
  /** The steps that this process knows of, by name. */
  readonly steps: Map<string, string> = new Map()
  /** Opens when the lease is lost, or when this process gives it up. */
  readonly over: Latch.Latch = Latch.makeUnsafe()
  /** Whether the group no longer counts the execution as this runner's, so that there is nothing to give back. */
  isVoid = false
  /** Whether the runner is stopping. Then activities may finish, but no new ones start. */
  isRetiring = false
  interruption: Interruption
  /** How many events the group has reported. */
  events: number
  /** Called when any of the above has changed. */
  onChange: () => void = () => {}

  constructor(group: Group, { id, key, news, ticket }: Assignment) {
    this.group = group
    this.ticket = ticket
    this.key = key
    this.id = id
    this.interruption = news.interruption
    this.events = news.events
  }

  /** Makes a call through any outage, until the lease is over. */
  call<A, E extends Error>(call: Effect.Effect<A, E>): Effect.Effect<A, RunLost> {
    return Effect.suspend(() =>
      this.over.isOpen() ? new RunLost() : Effect.catch(insist(call, () => !this.over.isOpen()), (error) => {
        if (error instanceof RunLost) this.hear(null)
        return this.over.isOpen() ? new RunLost() : Effect.die(error)
      })
    )
  }

  /** Learns the steps of a page, and of all pages after it. */
  load(first: Page): Effect.Effect<void, RunLost> {
    return Effect.gen({ self: this }, function* () {
      for (let page = first;;) {
        for (const { json, name } of page.steps) this.steps.set(name, json)
        if (!page.hasMore) return
        const last = page.steps.at(-1)
        page = yield* this.call(this.group.ReadSteps({ execution: this.key, ...last && { after: last.name } }))
      }
    })
  }

  /** Asks the group for a step that somebody else may have taken. */
  lookUp(name: string): Effect.Effect<void, RunLost> {
    return Effect.map(this.call(this.group.ReadStep({ execution: this.key, name })), (json) => {
      if (json !== null) this.steps.set(name, json)
    })
  }

  /** Saves a step, so that no later run takes it again. Returns the first step of its name. */
  save(name: string, json: string): Effect.Effect<string, RunLost> {
    // Its caller is uninterruptible, and must not hold up a runner that stops during an outage.
    const lost = Effect.andThen(this.over.await, () => new RunLost())
    return Effect.map(
      Effect.raceFirst(this.call(this.group.Save({ ticket: this.ticket, name, json })), lost),
      ({ earlier, news }) => {
        this.steps.set(name, earlier ?? json)
        this.hear(news)
        return earlier ?? json
      },
    )
  }

  /** Takes the group's answer. `null` means that the lease is lost. Answers may overtake each other. */
  hear(news: News | null): void {
    if (news === null) {
      this.isVoid = true
      return this.end()
    }
    if (news.events <= this.events) return
    this.events = news.events
    this.interruption = news.interruption
    this.onChange()
  }

  retire(): void {
    this.isRetiring = true
    this.onChange()
  }

  end(): void {
    if (this.over.openUnsafe()) this.onChange()
  }
}
