/** Makes a function to call at each event. It returns false if there were more than `maxPerSecond` within a second. */
export const rateLimiter = (maxPerSecond: number, nowMs: () => number): () => boolean => {
  let count = 0
  let sinceMs = nowMs()
  return () => {
    if (++count <= maxPerSecond) return true
    if (nowMs() - sinceMs < 1000) return false
    count = 1
    sinceMs = nowMs()
    return true
  }
}
