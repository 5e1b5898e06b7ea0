/** A cache that is bounded by the length of its values. It keeps the latest, and at least one. */
export class Recent<A> {
  private readonly kept = new Map<string, { readonly value: A; readonly length: number }>()
  private length = 0
  private readonly capacity: number
  private readonly overhead: number

  /** `overhead` is what a kept value takes besides its length. */
  constructor(capacity: number, overhead = 0) {
    this.capacity = capacity
    this.overhead = overhead
  }

  get isEmpty(): boolean {
    return this.kept.size === 0
  }

  get(key: string): A | undefined {
    return this.kept.get(key)?.value
  }

  /** Without lengths, the capacity is a number of values. */
  set(key: string, value: A, length = 1): void {
    this.delete(key)
    for (const oldest of this.kept.keys()) {
      if (this.length + length <= this.capacity) break
      this.delete(oldest)
    }
    this.kept.set(key, { value, length: length + this.overhead })
    this.length += length + this.overhead
  }

  delete(key: string): void {
    this.length -= this.kept.get(key)?.length ?? 0
    this.kept.delete(key)
  }
}
