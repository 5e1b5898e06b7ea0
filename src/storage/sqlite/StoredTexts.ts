/**
 * The long texts that depend on rows of one log.
 *
 * A text may outlive its entry: a backup, for example, can still be reading a snapshot that a later one has replaced. So
 * before a row goes, its text returns to memory if anything still refers to it. That is rare, because compacted rows stay
 * until the log has grown again.
 *
 * @module
 */
import { LongText, type Source } from "../../model/Text.ts"

interface Held {
  readonly text: WeakRef<LongText>
  readonly source: Source
}

/** The texts by the positions of their rows. */
export class StoredTexts {
  private readonly held = new Map<number, Held>()

  /** The text of a row. It is the same object for as long as anything refers to it. */
  at(position: number, source: Source): LongText {
    const known = this.held.get(position)?.text.deref()
    if (known !== undefined) return known
    const text = new LongText(source)
    this.hold(position, text, source)
    return text
  }

  /** Lets a text depend on the row that it has just been written to. */
  hold(position: number, text: LongText, source: Source): void {
    this.held.set(position, { text: new WeakRef(text), source })
    text.moveTo(source)
  }

  /** Call this before a row is replaced or deleted. */
  release(position: number): void {
    const held = this.held.get(position)
    held?.text.deref()?.leave(held.source)
    this.held.delete(position)
  }

  /** Call this before the rows [from, to) are deleted. */
  releaseAll(from: number, to: number): void {
    for (const position of this.held.keys()) if (position >= from && position < to) this.release(position)
  }
}
