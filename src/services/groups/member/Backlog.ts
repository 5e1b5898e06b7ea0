/**
 * A queue that is bounded by the number of its items and by their total length. It refuses instead of waiting.
 *
 * @module
 */
import { mostWaitingLength } from "../limits.ts"

interface Link<A> {
  readonly item: A
  readonly length: number
  next: Link<A> | undefined
}

export class Backlog<A> {
  private head: Link<A> | undefined
  private tail: Link<A> | undefined
  private size = 0
  private length = 0
  private readonly capacity: number

  constructor(capacity: number) {
    this.capacity = capacity
  }

  get first(): A | undefined {
    return this.head?.item
  }

  /** Returns false if there is no room. */
  add(item: A, length: number): boolean {
    if (this.size >= this.capacity || this.length + length > mostWaitingLength) return false
    const link = { item, length, next: undefined }
    if (this.tail === undefined) this.head = link
    else this.tail.next = link
    this.tail = link
    this.size++
    this.length += length
    return true
  }

  take(): A | undefined {
    const { head } = this
    if (head === undefined) return undefined
    this.head = head.next
    if (this.head === undefined) this.tail = undefined
    this.size--
    this.length -= head.length
    return head.item
  }

  clear(): void {
    this.head = this.tail = undefined
    this.size = this.length = 0
  }
}
