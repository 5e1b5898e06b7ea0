/**
 * The watches of clients. Each receives the changes that concern it from an index on, once each and in order.
 *
 * @module
 */
import { knobs } from "../../../internal/knobs.ts"
import type { Timers } from "../../../internal/time/Timers.ts"
import type { ChangeHistory, Changes, Indexed, TopicLink } from "../../machine/Changes.ts"
import { Changed, ChangesCompacted, type Response, Unavailable, Watching } from "../../wire/messages.ts"
import { include, type Position, type Topics } from "../../wire/watches.ts"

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
  private cancelRound: (() => void) | undefined
  private readonly after: Timers["after"]

  constructor(after: Timers["after"]) {
    this.after = after
  }

  get isEmpty(): boolean {
    return Array.from(this.services.values()).every(({ watchers }) => watchers.all.size === 0)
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
    for (const watch of Array.from(watched.watchers.all)) {
      const kept = history.since(watch.topics, index + 1)
      if (kept === undefined) this.refuse(watch, lacking)
      else this.send(watch, kept.length === 0 ? history.end : history.at(index), kept)
    }
  }

  /** Ends all watches, so that the clients continue at another replica. */
  stop(why: string): void {
    this.dismiss(why)
    this.cancelRound?.()
  }

  /** Ends all watches, so that their clients continue at another node. */
  dismiss(why: string): void {
    for (const { watchers } of this.services.values()) for (const watch of watchers.all) this.refuse(watch, why)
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
    return this.services.get(watch.service)?.watchers.all.has(watch) === true
  }

  private note(watch: Watcher, index: number): void {
    if (watch.topics === undefined || !this.isOpen(watch)) return
    this.known.set(watch, index)
    this.cancelRound ??= this.scheduleRound()
  }

  private scheduleRound(): () => void {
    return this.after(progressMs, () => this.informAll(this.known.entries()))
  }

  /** Informs the watches that are behind. It visits a few at a time, so that the node never blocks for long. */
  private informAll(left: Iterator<readonly [Watcher, number]>): void {
    for (let visited = 0; visited < knobs.visitsPerTurn; visited++) {
      const next = left.next()
      if (next.done === true) {
        this.cancelRound = this.known.size === 0 ? undefined : this.scheduleRound()
        return
      }
      const [watch, index] = next.value
      const end = this.services.get(watch.service)?.history.end
      if (end !== undefined && end.index > index) this.inform(watch, end)
    }
    this.cancelRound = this.after(0, () => this.informAll(left))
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
  readonly all = new Set<Watcher>()
  private readonly ofAnyTopic = new Set<Watcher>()
  private readonly ofTopics = new TopicIndex()

  add(watch: Watcher): void {
    this.all.add(watch)
    if (isOfTopics(watch)) this.ofTopics.add(watch)
    else this.ofAnyTopic.add(watch)
  }

  delete(watch: Watcher): void {
    this.all.delete(watch)
    if (isOfTopics(watch)) this.ofTopics.delete(watch)
    else this.ofAnyTopic.delete(watch)
  }

  /** Pairs each watch with the changes of a call that concern it. Changes whose topics are unknown concern every watch. */
  *concernedBy(changes: Changes, topics: ReadonlyArray<TopicLink> | undefined): Generator<readonly [Watcher, Changes]> {
    const watches = topics === undefined ? this.all : this.ofAnyTopic
    for (const watch of watches) yield [watch, changes]
    if (topics === undefined || this.all.size === this.ofAnyTopic.size) return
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

type Groups = Map<string, Set<TopicWatch>>

const addTo = (groups: Groups, name: string, watch: TopicWatch): void => {
  const known = groups.get(name)
  if (known === undefined) groups.set(name, new Set([watch]))
  else known.add(watch)
}

/** A group that becomes empty is dropped. */
const removeFrom = (groups: Groups, name: string, watch: TopicWatch): void => {
  const known = groups.get(name)
  if (known?.delete(watch) === true && known.size === 0) groups.delete(name)
}

/** An index of watches by the topics that they ask for. */
class TopicIndex {
  private readonly single: Groups = new Map()
  /** Ranges by the length of their prefix, then by the prefix itself. A lookup takes one step per length in use. */
  private readonly ranges = new Map<number, Groups>()

  add(watch: TopicWatch): void {
    const { topics } = watch
    if (typeof topics === "string") return addTo(this.single, topics, watch)
    const { prefix = "" } = topics
    const known = this.ranges.get(prefix.length) ?? new Map()
    addTo(known, prefix, watch)
    this.ranges.set(prefix.length, known)
  }

  delete(watch: TopicWatch): void {
    const { topics } = watch
    if (typeof topics === "string") return removeFrom(this.single, topics, watch)
    const { prefix = "" } = topics
    const known = this.ranges.get(prefix.length)
    if (known === undefined) return
    removeFrom(known, prefix, watch)
    if (known.size === 0) this.ranges.delete(prefix.length)
  }

  /** Each watch that asks for this topic, once. */
  *askingFor(topic: string): Generator<TopicWatch> {
    yield* this.single.get(topic) ?? []
    for (const [length, byPrefix] of this.ranges) {
      if (length > topic.length) continue
      for (const watch of byPrefix.get(topic.slice(0, length)) ?? []) if (include(watch.topics, topic)) yield watch
    }
  }
}
