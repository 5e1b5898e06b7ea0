/**
 * Tells which message arrives or is lost on an ordered link. Its content does not say, because a link may hold equal ones.
 *
 * @module
 */
import type { Schema } from "effect"
import { textOf } from "../../trace/json.ts"
import type { MessageSnapshot, Snapshot } from "./Counterexample.ts"

type Ends = Pick<MessageSnapshot, "from" | "to">

const linkOf = ({ from, to }: Ends): string => `${from} ${to}`

/** The messages in each link of one behaviour, each with its id in the trace. */
export class Queues {
  private readonly links = new Map<string, Array<{ readonly id: number; readonly text: string }>>()

  sent(ends: Ends, message: Schema.Json, id: number): void {
    this.links.set(linkOf(ends), [...this.links.get(linkOf(ends)) ?? [], { id, text: textOf(message) }])
  }

  /** The id of a message that arrives, unless it comes from a client. It stays in its link until `settle`. */
  received(ends: Ends, message: Schema.Json): number | undefined {
    return this.links.get(linkOf(ends))?.find(({ text }) => text === textOf(message))?.id
  }

  /** The id of a lost message with this many others ahead of it. */
  lost(ends: Ends, ahead: number): number | undefined {
    return this.links.get(linkOf(ends))?.splice(ahead, 1)[0]?.id
  }

  /** Drops the messages that a step has consumed. A duplicate leaves its copy. */
  settle({ messages }: Snapshot): void {
    for (const [link, queue] of this.links) {
      queue.splice(0, queue.length - messages.filter((message) => linkOf(message) === link).length)
    }
  }
}
