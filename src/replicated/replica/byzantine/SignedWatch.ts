/**
 * A client's watch at one replica. The replica signs the changes of each turn together.
 *
 * @module
 */
import type { ChangeHistory } from "../../machine/Changes.ts"
import { frameLength } from "../../wire/frames.ts"
import { isLast } from "../../wire/live.ts"
import type * as messages from "../../wire/messages.ts"
import { Attested, statements } from "../../wire/signed.ts"
import type { Watch, Watches } from "../Watches.ts"
import type { NodeKeys } from "./NodeKeys.ts"

/** The parts that a watch works with. */
export interface Dependencies {
  readonly keys: NodeKeys
  readonly watches: Watches
  /** Runs a task at the end of this turn of the event loop. */
  readonly soon: (task: () => void) => void
}

/** A watch from a position on which the nodes have agreed. */
export class SignedWatch {
  /** The length of the request, which it keeps. */
  readonly requestLength: number
  private texts: Array<string> = []
  private length = 0
  private count = 0
  private isOver = false
  private readonly request: messages.Watch
  private readonly watch: Watch
  private readonly respond: (response: Attested) => void
  private readonly with: Dependencies

  constructor(request: messages.Watch, respond: (response: Attested) => void, dependencies: Dependencies) {
    const { id, service, topics } = request
    this.request = request
    this.requestLength = JSON.stringify(request).length
    this.respond = respond
    this.with = dependencies
    this.watch = { id, service, topics, respond: (response) => this.add(response), onEnd: () => {} }
  }

  /** Begins, unless this replica has not come that far yet. Returns whether it has begun. */
  begin(history: ChangeHistory): boolean {
    const index = Math.max(this.request.from ?? history.next, 1) - 1
    if (index >= history.next) return false
    this.with.watches.begin(this.watch, { index }, history)
    return true
  }

  end(): void {
    this.isOver = true
    this.with.watches.end(this.watch)
  }

  private add(response: messages.Response): void {
    const text = JSON.stringify(response)
    this.length += text.length
    if (this.texts.push(text) === 1) this.with.soon(() => this.flush(true))
    if (isLast(response) || this.length >= frameLength) this.flush(!isLast(response))
  }

  private flush(isLive: boolean): void {
    if (this.texts.length === 0 || this.isOver) return
    const { request, with: { keys } } = this
    const text = `[${this.texts.join()}]`
    this.texts = []
    this.length = 0
    const signature = keys.sign(statements.changes(request, this.count++, keys.digest(text)))
    this.respond(Attested({ id: request.id, text, signature, isLive }))
  }
}
