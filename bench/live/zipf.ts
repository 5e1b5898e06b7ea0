/**
 * Zipf's distribution: a few keys get most of the calls.
 *
 * @module
 */

/** The exponent that the Yahoo! Cloud Serving Benchmark (YCSB) uses. */
const exponent = 0.99

/** Maps a uniform number from 0 to below 1 to one of so many keys. Key `k` has the weight `1 / (k + 1) ** 0.99`. */
export const zipf = (keys: number): (uniform: number) => number => {
  let total = 0
  const sums = Float64Array.from({ length: keys }, (_, key) => total += (key + 1) ** -exponent)
  return (uniform) => {
    let [low, high] = [0, keys - 1]
    while (low < high) {
      const middle = (low + high) >> 1
      if ((sums[middle] ?? total) > uniform * total) high = middle
      else low = middle + 1
    }
    return low
  }
}
