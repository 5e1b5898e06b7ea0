/**
 * A module to preload. At each SIGUSR2, the process prints how many functions its main thread has called since the last one,
 * by the URL of their script. V8 counts them for its precise coverage, and optimises no code meanwhile.
 *
 * @module
 */
import { Session } from "node:inspector/promises"
import { isMainThread } from "node:worker_threads"
import { stepClock } from "./steppedClock.ts"

const report = async (session: Session): Promise<void> => {
  const { result } = await session.post("Profiler.takePreciseCoverage")
  const counted: Record<string, number> = {}
  for (const { functions, url } of result.filter(({ url }) => url !== import.meta.url)) {
    for (const { count } of functions.flatMap(({ ranges }) => ranges)) counted[url] = (counted[url] ?? 0) + count
  }
  console.log(JSON.stringify({ counted }))
}

if (isMainThread) {
  stepClock()
  const session = new Session()
  session.connect()
  await session.post("Profiler.enable")
  await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: false })
  Deno.addSignalListener("SIGUSR2", () => report(session))
}
