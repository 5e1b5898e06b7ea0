/**
 * Sets of small numbers.
 *
 * @module
 */
import { at } from "../../../internal/rows/Ints.ts"

/** A set of numbers below a bound, stored 32 to a word. */
export class Bits {
  readonly words: Int32Array
  /** All numbers in the words before this one are in the set. */
  private full = 0
  /** No number in this word or a later one is in the set. */
  private clear = 0

  constructor(bound: number) {
    this.words = new Int32Array((bound + 31) >> 5)
  }

  has(number: number): boolean {
    return (at(this.words, number >> 5) & (1 << (number & 31))) !== 0
  }

  add(number: number): void {
    const word = number >> 5
    this.words[word] = at(this.words, word) | (1 << (number & 31))
    this.clear = Math.max(this.clear, word + 1)
    while (this.full < this.words.length && at(this.words, this.full) === -1) this.full++
  }

  delete(number: number): void {
    const word = number >> 5
    this.words[word] = at(this.words, word) & ~(1 << (number & 31))
    this.full = Math.min(this.full, word)
    while (this.clear > 0 && at(this.words, this.clear - 1) === 0) this.clear--
  }

  /** Writes integers that identify this set among those with the same bound. An interval from 0 needs only a few. */
  write(into: Int32Array, start: number): number {
    into[start] = this.full
    into[start + 1] = this.clear
    let end = start + 2
    for (let word = this.full; word < this.clear; word++) into[end++] = at(this.words, word)
    return end
  }

  /** The largest number of integers that `write` may write. */
  get width(): number {
    return this.words.length + 2
  }
}
