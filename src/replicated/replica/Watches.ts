/**
 * The watches of clients. Each receives the changes that concern it from an index on, once each and in order.
 *
 * @module
 */
import { knobs } from "../../internal/knobs.ts"
import type { Timers } from "../../internal/time/Timers.ts"
import type { ChangeHistory, Changes, Indexed, TopicLink } from "../machine/Changes.ts"
import { Changed, ChangesCompacted, type Response, Unavailable, Watching } from "../wire/messages.ts"
import { include, type Position, type Topics } from "../wire/watches.ts"

/** How often a watch of some topics learns its position, if others caused changes meanwhile. */
const progressMs = 5000

const lacking = "this replica continued from a snapshot and lacks some changes before it; another may have them"

interface Watched {
  history: ChangeHistory
  readonly watchers: WatcherGroup
}

/** All watches at a replica. */
export class Watches {
  private readonly services = new Map<string, Watched>()
  /** The position that each watch of some topics knows. */
  private readonly known = new Map<Watcher, number>()
  private readonly progress: Rounds<Watcher>

  constructor(after: Timers["after"]) {
    this.progress = new Rounds(after, progressMs, (watch) => this.informIfBehind(watch))
  }

  get isEmpty(): boolean {
    return Array.from(this.services.values()).every(({ watchers }) => watchers.isEmpty)
  }

  /**
   * Begins a watch and sends it the changes after a position. Ends it at once if some of them are no longer kept, or if the
   * position is of another history.
   */
  begin(watch: Watcher, after: Position | null, history: ChangeHistory): void {
    const position = after ?? history.end
    const isVoid = !history.has(position)
    const kept = isVoid ? undefined : history.since(watch.topics, position.index + 1)
    if (kept === undefined) {
      const { id, onEnd, respond } = watch
      const { epoch, index } = history.end
      respond(ChangesCompacted({ id, first: history.first, isVoid, next: index + 1, epoch }))
      return onEnd()
    }
    const watched = this.services.get(watch.service) ?? { history, watchers: new WatcherGroup() }
    this.services.set(watch.service, watched)
    watched.watchers.add(watch)
    this.send(watch, kept.length === 0 ? history.end : history.at(position.index), kept)
  }

  end(watch: Watcher): void {
    this.services.get(watch.service)?.watchers.delete(watch)
    this.known.delete(watch)
    this.progress.delete(watch)
  }

  /** Sends the changes of a call to the watches that they concern. */
  changed(service: string, index: number, changes: Changes): void {
    const watched = this.services.get(service)
    if (watched === undefined) return
    const { watchers, history } = watched
    const { epoch } = history.end
    for (const [watch, own] of watchers.concernedBy(changes, history.topicsAt(index))) {
      watch.respond(Changed({ id: watch.id, index, epoch, changes: own }))
      this.note(watch, index)
    }
  }

  /** Continues with a history from a snapshot, which is further than the last one. */
  replaced(service: string, history: ChangeHistory): void {
    const watched = this.services.get(service)
    if (watched === undefined) return
    const { index } = watched.history.end
    watched.history = history
    for (const watch of Array.from(watched.watchers)) {
      const kept = history.since(watch.topics, index + 1)
      if (kept === undefined) this.refuse(watch, lacking)
      else this.send(watch, kept.length === 0 ? history.end : history.at(index), kept)
    }
  }

  /** Ends all watches, so that the clients continue at another replica. */
  stop(why: string): void {
    this.dismiss(why)
    this.progress.stop()
  }

  /** Ends all watches, so that their clients continue at another node. */
  dismiss(why: string): void {
    for (const { watchers } of this.services.values()) for (const watch of watchers) this.refuse(watch, why)
  }

  private refuse(watch: Watcher, why: string): void {
    this.end(watch)
    watch.respond(Unavailable({ id: watch.id, why }))
    watch.onEnd()
  }

  /** Sends a watch its position, and the kept changes after it. */
  private send(watch: Watcher, position: Position, kept: ReadonlyArray<Indexed>): void {
    const { id, respond } = watch
    this.inform(watch, position)
    for (const { changes, epoch, index } of kept) {
      // A slow reader may end its watch here. It continues from this position later.
      if (!this.isOpen(watch)) return
      respond(Changed({ id, index, epoch, changes }))
      this.note(watch, index)
    }
  }

  /** Tells a watch that it has received everything up to a position. */
  private inform(watch: Watcher, { epoch, index }: Position): void {
    watch.respond(Watching({ id: watch.id, next: index + 1, epoch }))
    this.note(watch, index)
  }

  /** A client in this process may end its watch while it gets a response. */
  private isOpen(watch: Watcher): boolean {
    return this.services.get(watch.service)?.watchers.has(watch) === true
  }

  private note(watch: Watcher, index: number): void {
    if (watch.topics === undefined || !this.isOpen(watch)) return
    this.known.set(watch, index)
    this.progress.add(watch)
  }

  private informIfBehind(watch: Watcher): void {
    const end = this.services.get(watch.service)?.history.end
    if (end !== undefined && end.index > (this.known.get(watch) ?? 0)) this.inform(watch, end)
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The watches of one service, and which of them a change concerns.

/** A client's watch of a service. */
export interface Watcher {
  readonly id: number
  readonly service: string
  /** The topics that the client asked for; `undefined` for all changes of the service. */
  readonly topics: Topics | undefined
  readonly respond: (response: Response) => void
  /** Called when the replica ends the watch. */
  readonly onEnd: () => void
}

interface TopicWatch extends Watcher {
  readonly topics: Topics
}

const isOfTopics = (watch: Watcher): watch is TopicWatch => watch.topics !== undefined

/** The watches of a service. */
class WatcherGroup {
  private readonly watches = new Set<Watcher>()
  private readonly ofAll = new Set<Watcher>()
  private readonly ofTopics = new TopicIndex<TopicWatch>()

  get isEmpty(): boolean {
    return this.watches.size === 0
  }

  add(watch: Watcher): void {
    this.watches.add(watch)
    if (isOfTopics(watch)) this.ofTopics.add(watch)
    else this.ofAll.add(watch)
  }

  delete(watch: Watcher): void {
    this.watches.delete(watch)
    if (isOfTopics(watch)) this.ofTopics.delete(watch)
    else this.ofAll.delete(watch)
  }

  has(watch: Watcher): boolean {
    return this.watches.has(watch)
  }

  [Symbol.iterator](): Iterator<Watcher> {
    return this.watches.values()
  }

  /** Pairs each watch with the changes of a call that concern it. Changes whose topics are unknown concern every watch. */
  *concernedBy(changes: Changes, topics: ReadonlyArray<TopicLink> | undefined): Generator<readonly [Watcher, Changes]> {
    const watches = topics === undefined ? this.watches : this.ofAll
    for (const watch of watches) yield [watch, changes]
    if (topics === undefined || this.watches.size === this.ofAll.size) return
    const places = new Map<Watcher, Set<number>>()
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

// ---------------------------------------------------------------------------------------------------------------------
// Finds the watches that ask for a topic. A lookup costs as much as it finds, however many watches there are.

/** Something that asks for topics. */
interface Interested {
  readonly topics: Topics
}

type Groups<A> = Map<string, Set<A>>

const addTo = <A>(groups: Groups<A>, name: string, value: A): void => {
  const known = groups.get(name)
  if (known === undefined) groups.set(name, new Set([value]))
  else known.add(value)
}

/** A group that becomes empty is dropped. */
const removeFrom = <A>(groups: Groups<A>, name: string, value: A): void => {
  const known = groups.get(name)
  if (known?.delete(value) === true && known.size === 0) groups.delete(name)
}

/** An index of values by the topics that they ask for. */
class TopicIndex<A extends Interested> {
  private readonly single: Groups<A> = new Map()
  /** Ranges by the length of their prefix, then by the prefix itself. A lookup takes one step per length in use. */
  private readonly ranges = new Map<number, Groups<A>>()

  add(value: A): void {
    const { topics } = value
    if (typeof topics === "string") return addTo(this.single, topics, value)
    const { prefix = "" } = topics
    const known = this.ranges.get(prefix.length) ?? new Map()
    addTo(known, prefix, value)
    this.ranges.set(prefix.length, known)
  }

  delete(value: A): void {
    const { topics } = value
    if (typeof topics === "string") return removeFrom(this.single, topics, value)
    const { prefix = "" } = topics
    const known = this.ranges.get(prefix.length)
    if (known === undefined) return
    removeFrom(known, prefix, value)
    if (known.size === 0) this.ranges.delete(prefix.length)
  }

  /** Each value that asks for this topic, once. */
  *askingFor(topic: string): Generator<A> {
    yield* this.single.get(topic) ?? []
    for (const [length, byPrefix] of this.ranges) {
      if (length > topic.length) continue
      for (const value of byPrefix.get(topic.slice(0, length)) ?? []) if (include(value.topics, topic)) yield value
    }
  }
}

/** Visits its members in rounds, with a pause after each. It visits a few at a time, so that the node never blocks for long. */
class Rounds<A> {
  private readonly members = new Set<A>()
  private readonly after: Timers["after"]
  private readonly pauseMs: number
  private readonly visit: (member: A) => void
  private cancel: (() => void) | undefined

  constructor(after: Timers["after"], pauseMs: number, visit: (member: A) => void) {
    this.after = after
    this.pauseMs = pauseMs
    this.visit = visit
  }

  add(member: A): void {
    this.members.add(member)
    this.cancel ??= this.pause()
  }

  delete(member: A): void {
    this.members.delete(member)
  }

  stop(): void {
    this.members.clear()
    this.cancel?.()
  }

  private pause(): () => void {
    return this.after(this.pauseMs, () => this.go(this.members.values()))
  }

  private go(left: Iterator<A>): void {
    for (let visited = 0; visited < knobs.visitsPerTurn; visited++) {
      const { done, value } = left.next()
      if (done === true) {
        this.cancel = this.members.size === 0 ? undefined : this.pause()
        return
      }
      this.visit(value)
    }
    this.cancel = this.after(0, () => this.go(left))
  }
}
