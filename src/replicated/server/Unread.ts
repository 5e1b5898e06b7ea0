/**
 * HTTP answers that clients have not read yet.
 *
 * @module
 */

/** Counts unread answers, and finds the slowest readers when there are too many bytes. */
export class Unread<Reader> {
  /** The reader that made progress last is at the end. */
  private readonly left = new Map<Reader, number>()
  private total = 0
  private readonly mostBytes: number

  /** `mostBytes` is the limit for all readers together. */
  constructor(mostBytes = 67_108_864) {
    this.mostBytes = mostBytes
  }

  /**
   * Notes how much a reader has left. Returns the readers to disconnect: those that have read nothing for the longest
   * time.
   */
  note(reader: Reader, bytes: number): ReadonlyArray<Reader> {
    this.total += bytes - (this.left.get(reader) ?? 0)
    this.left.delete(reader)
    if (bytes > 0) this.left.set(reader, bytes)
    const slow: Array<Reader> = []
    let freed = 0
    for (const [other, length] of this.left) {
      if (this.total - freed <= this.mostBytes) break
      if (other === reader) break
      slow.push(other)
      freed += length
    }
    return slow
  }
}
