/**
 * Replaces members of the host that a program may have frozen.
 *
 * @module
 */

/** Wraps an assignment, which does nothing once its property has proved read-only. `Reflect.set` is slow in code that every batch runs. */
export const unlessReadOnly = <A>(assign: (value: A) => void): (value: A) => void => {
  let isWritable = true
  return (value) => {
    try {
      if (isWritable) assign(value)
    } catch {
      isWritable = false
    }
  }
}
