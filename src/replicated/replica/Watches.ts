/**
 * The watches of clients. Each receives the changes that concern it from an index on, once each and in order.
 *
 * @module
 */
import type { Timers } from "../../internal/time/Timers.ts"
import { Audience, type Watch } from "./Audience.ts"
import type { ChangeHistory, Changes, Indexed } from "../machine/Changes.ts"
import { Changed, ChangesCompacted, Unavailable, Watching } from "../wire/messages.ts"
import type { Position } from "../wire/Position.ts"
import { Rounds } from "./Rounds.ts"

export type { Watch }

/** How often a watch of some topics learns its position, if others caused changes meanwhile. */
const progressMs = 5000

const lacking = "this replica continued from a snapshot and lacks some changes before it; another may have them"

interface Watched {
  history: ChangeHistory
  readonly audience: Audience
}

/** All watches at a replica. */
export class Watches {
  private readonly services = new Map<string, Watched>()
  /** The position that each watch of some topics knows. */
  private readonly known = new Map<Watch, number>()
  private readonly progress: Rounds<Watch>

  constructor(after: Timers["after"]) {
    this.progress = new Rounds(after, progressMs, (watch) => this.informIfBehind(watch))
  }

  get isEmpty(): boolean {
    return Array.from(this.services.values()).every(({ audience }) => audience.isEmpty)
  }

  /**
   * Begins a watch and sends it the changes after a position. Ends it at once if some of them are no longer kept, or if the
   * position is of another history.
   */
  begin(watch: Watch, after: Position | null, history: ChangeHistory): void {
    const position = after ?? history.end
    const isVoid = !history.has(position)
    const kept = isVoid ? undefined : history.since(watch.topics, position.index + 1)
    if (kept === undefined) {
      const { id, onEnd, respond } = watch
      const { epoch, index } = history.end
      respond(ChangesCompacted({ id, first: history.first, isVoid, next: index + 1, epoch }))
      return onEnd()
    }
    const watched = this.services.get(watch.service) ?? { history, audience: new Audience() }
    this.services.set(watch.service, watched)
    watched.audience.add(watch)
    this.send(watch, kept.length === 0 ? history.end : history.at(position.index), kept)
  }

  end(watch: Watch): void {
    this.services.get(watch.service)?.audience.delete(watch)
    this.known.delete(watch)
    this.progress.delete(watch)
  }

  /** Sends the changes of a call to the watches that they concern. */
  changed(service: string, index: number, changes: Changes): void {
    const watched = this.services.get(service)
    if (watched === undefined) return
    const { audience, history } = watched
    const { epoch } = history.end
    for (const [watch, own] of audience.concernedBy(changes, history.topicsAt(index))) {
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
    for (const watch of Array.from(watched.audience)) {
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
    for (const { audience } of this.services.values()) for (const watch of audience) this.refuse(watch, why)
  }

  private refuse(watch: Watch, why: string): void {
    this.end(watch)
    watch.respond(Unavailable({ id: watch.id, why }))
    watch.onEnd()
  }

  /** Sends a watch its position, and the kept changes after it. */
  private send(watch: Watch, position: Position, kept: ReadonlyArray<Indexed>): void {
    const { id, respond, service } = watch
    this.inform(watch, position)
    for (const { changes, epoch, index } of kept) {
      // A slow reader may end its watch here. It continues from this position later.
      if (this.services.get(service)?.audience.has(watch) !== true) return
      respond(Changed({ id, index, epoch, changes }))
      this.note(watch, index)
    }
  }

  /** Tells a watch that it has received everything up to a position. */
  private inform(watch: Watch, { epoch, index }: Position): void {
    watch.respond(Watching({ id: watch.id, next: index + 1, epoch }))
    this.note(watch, index)
  }

  private note(watch: Watch, index: number): void {
    if (watch.topics === undefined) return
    this.known.set(watch, index)
    this.progress.add(watch)
  }

  private informIfBehind(watch: Watch): void {
    const end = this.services.get(watch.service)?.history.end
    if (end !== undefined && end.index > (this.known.get(watch) ?? 0)) this.inform(watch, end)
  }
}
