/**
 * A cache that is bounded by the length of its values.
 *
 * @module
 */

/** What a value takes besides its text. */
const overhead = 512

/** Keeps the latest values, and at least one. */
export class Recent<A> {
  private readonly kept = new Map<string, { readonly value: A; readonly length: number }>()
  private length = 0
  private readonly most: number

  constructor(most: number) {
    this.most = most
  }

  get(key: string): A | undefined {
    return this.kept.get(key)?.value
  }

  set(key: string, value: A, length: number): void {
    this.delete(key)
    for (const oldest of this.kept.keys()) {
      if (this.length + length <= this.most) break
      this.delete(oldest)
    }
    this.kept.set(key, { value, length: length + overhead })
    this.length += length + overhead
  }

  private delete(key: string): void {
    this.length -= this.kept.get(key)?.length ?? 0
    this.kept.delete(key)
  }
}
