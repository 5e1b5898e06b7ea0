/**
 * Keeps the argument of a call as it was given. The call may wait for its turn, and its caller may reuse the object meanwhile.
 *
 * @module
 */

const isPlain = (value: unknown): value is object =>
  Array.isArray(value) ||
  (typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype)

/** It copies arrays and plain objects, at any depth. Unlike `structuredClone`, it shares all else, and takes proxies. */
export class Kept<A> {
  readonly copy: A
  private readonly given: A
  /** By their originals. */
  private readonly copies = new Map<unknown, object>()

  constructor(given: A) {
    this.given = given
    // It has the same shape.
    this.copy = this.shallowCopyOf(given) as A
    for (const copy of this.copies.values()) {
      for (const [name, part] of Object.entries(copy)) Reflect.set(copy, name, this.shallowCopyOf(part))
    }
  }

  /** The argument itself, since a program may rely on its identity. If it has changed, the copy. */
  get value(): A {
    return this.copies.entries().every(([part, copy]) => this.isSame(Object(part), copy)) ? this.given : this.copy
  }

  private shallowCopyOf(part: unknown): unknown {
    if (!isPlain(part)) return part
    const copy = this.copies.get(part) ?? (Array.isArray(part) ? [...part] : { ...part })
    this.copies.set(part, copy)
    return copy
  }

  private isSame(part: object, copy: object): boolean {
    const fields = Object.entries(part)
    return fields.length === Object.keys(copy).length &&
      fields.every(([name, field]) => Object.is(this.copies.get(field) ?? field, Reflect.get(copy, name)))
  }
}
