/**
 * The watches of one service, and which of them a change concerns.
 *
 * @module
 */
import type { Changes, Link } from "../machine/Changes.ts"
import type { Response } from "../wire/messages.ts"
import { TopicIndex } from "./TopicIndex.ts"
import type { Topics } from "../wire/Topics.ts"

/** A client's watch of a service. */
export interface Watch {
  readonly id: number
  readonly service: string
  /** The topics that the client asked for; `undefined` for all changes of the service. */
  readonly topics: Topics | undefined
  readonly respond: (response: Response) => void
  /** Called when the replica ends the watch. */
  readonly onEnd: () => void
}

/** A watch of some topics. */
export interface TopicWatch extends Watch {
  readonly topics: Topics
}

export const isOfTopics = (watch: Watch): watch is TopicWatch => watch.topics !== undefined

/** The watches of a service. */
export class Audience {
  private readonly watches = new Set<Watch>()
  private readonly ofAll = new Set<Watch>()
  private readonly ofTopics = new TopicIndex<TopicWatch>()

  get isEmpty(): boolean {
    return this.watches.size === 0
  }

  add(watch: Watch): void {
    this.watches.add(watch)
    if (isOfTopics(watch)) this.ofTopics.add(watch)
    else this.ofAll.add(watch)
  }

  delete(watch: Watch): void {
    this.watches.delete(watch)
    if (isOfTopics(watch)) this.ofTopics.delete(watch)
    else this.ofAll.delete(watch)
  }

  has(watch: Watch): boolean {
    return this.watches.has(watch)
  }

  [Symbol.iterator](): Iterator<Watch> {
    return this.watches.values()
  }

  /** Pairs each watch with the changes of a call that concern it. Changes whose topics are unknown concern every watch. */
  *concernedBy(changes: Changes, topics: ReadonlyArray<Link> | undefined): Generator<readonly [Watch, Changes]> {
    const watches = topics === undefined ? this.watches : this.ofAll
    for (const watch of watches) yield [watch, changes]
    if (topics === undefined || this.watches.size === this.ofAll.size) return
    const places = new Map<Watch, Set<number>>()
    for (const { place, topic } of topics) {
      for (const watch of this.ofTopics.askingFor(topic)) {
        places.set(watch, (places.get(watch) ?? new Set()).add(place))
      }
    }
    for (const [watch, own] of places) {
      yield [watch, own.size === changes.length ? changes : changes.filter((_, place) => own.has(place))]
    }
  }
}
