/**
 * Growing arrays of 32-bit integers.
 *
 * @module
 */

/**
 * The integer at an index that the caller knows to be within the array. The hottest loops write `ints[index] ?? 0`
 * instead, because V8 checks an imported function before each call.
 */
// The compiler types every indexed read as possibly undefined. Checking here would slow the innermost loop.
export const at = (ints: Int32Array, index: number): number => ints[index] as number

/** The same integers with room for at least `length`. The array may be a new one. */
export const withRoom = (ints: Int32Array<ArrayBuffer>, length: number): Int32Array<ArrayBuffer> => {
  if (length <= ints.length) return ints
  let capacity = ints.length
  while (capacity < length) capacity = capacity < 1 << 26 ? capacity * 2 : capacity + (1 << 26)
  // Not `transfer`: once any buffer is detached, V8 checks for that at every access to every typed array.
  const larger = new Int32Array(capacity)
  larger.set(ints)
  return larger
}
