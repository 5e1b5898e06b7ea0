/**
 * Matches arriving messages with sent ones. Messages have no number, so they are matched by sender, receiver and
 * content.
 *
 * @module
 */
import type { Schema } from "effect"
import { withoutTwin } from "../model/twin.ts"
import type { Event } from "./Event.ts"
import { textOf } from "./json.ts"
import type { Note } from "./Notes.ts"
import { nodeOf } from "./Trace.ts"

/** A message that was sent, and has neither arrived nor been lost. */
interface Pending {
  readonly id: number
  readonly text: string
}

/** Whether the messages between two places arrive in order, as on a connection, or in any order. */
export type Links = "ordered" | "any"

const tagOf = (message: Schema.Json | undefined): unknown =>
  typeof message === "object" && message !== null && "_tag" in message ? message._tag : undefined

/** The messages on their way from one place to another. */
class Link {
  private pending: Array<Pending & { readonly tag: unknown }> = []
  /** Messages that have arrived or been lost, to recognize duplicates. */
  private readonly over = new Map<string, number>()
  private readonly links: Links

  constructor(links: Links) {
    this.links = links
  }

  sent(id: number, message: Schema.Json): void {
    this.pending.push({ id, text: textOf(message), tag: tagOf(message) })
  }

  /** Matches the oldest pending message with this content. If there is none, it is a duplicate of an earlier one. */
  received(message: Schema.Json): number | undefined {
    const text = textOf(message)
    const index = this.pending.findIndex((sent) => sent.text === text)
    const found = this.take(index)
    if (found === undefined) return this.over.get(text)
    // On an ordered connection, earlier messages would have arrived by now. They were lost with a connection.
    if (this.links === "ordered") this.pending.splice(0, index)
    this.over.set(text, found.id)
    return found.id
  }

  /**
   * Like `received`. But a network reports a lost message in its encoded form, whose content may look different. Then
   * the tag must do.
   */
  lost(message: Schema.Json | undefined): number | undefined {
    if (message === undefined) return undefined
    const text = textOf(message)
    const same = this.pending.findIndex((sent) => sent.text === text)
    const known = this.over.get(text)
    if (same < 0 && known !== undefined) return known
    const found = this.take(same < 0 ? this.pending.findIndex(({ tag }) => tag === tagOf(message)) : same)
    if (found !== undefined) this.over.set(found.text, found.id)
    return found?.id
  }

  private take(index: number): Pending | undefined {
    return index < 0 ? undefined : this.pending.splice(index, 1)[0]
  }
}

/** Matches notes in the order in which they happened. */
export class Ties {
  private readonly links: Links
  private readonly byEnds = new Map<string, Link>()
  private lastId = 0

  constructor(links: Links) {
    this.links = links
  }

  /** Replaces the message in a note by its `id`. Keeps the message itself if it matches none that was sent. */
  tie(note: Note): Event {
    if (note._tag === "Started" && this.links === "ordered") this.forget(note.node)
    if (!("from" in note)) return note
    // Only the network knows which copy of a node gets a message.
    const link = this.link(`${withoutTwin(note.from)} ${withoutTwin(note.to)}`)
    const { message = null, ...rest } = note
    if (rest._tag === "Sent") {
      const id = ++this.lastId
      link.sent(id, message)
      return { ...rest, id, message }
    }
    const id = rest._tag === "Received" ? link.received(message) : link.lost(note.message)
    if (id !== undefined) return { ...rest, id }
    return note.message === undefined ? rest : { ...rest, message }
  }

  /** The connections of a restarted node are new. */
  private forget(node: string): void {
    for (const ends of this.byEnds.keys()) {
      if (ends.split(" ").some((place) => nodeOf(place) === node)) this.byEnds.delete(ends)
    }
  }

  private link(ends: string): Link {
    const known = this.byEnds.get(ends) ?? new Link(this.links)
    this.byEnds.set(ends, known)
    return known
  }
}
