/**
 * Checks whether all nodes hold the same data.
 *
 * @module
 */
import { Effect } from "effect"
import type { InvalidUrls } from "../../replicated/client/mod.ts"
import { type Entry, KeyValue } from "../../services/keyvalue/mod.ts"
import { type Connect, timeout, type Verdict } from "./Load.ts"

/** How long the last node may take to catch up. */
const catchUpTimeout = "20 seconds"

/** How often to compare the nodes. */
const interval = "200 millis"

/** Everything that one node holds under a prefix, as a single text. If the node does not answer, returns the error. */
const heldBy = (connect: Connect, url: string, prefix: string) =>
  Effect.gen(function* () {
    const { Range } = yield* KeyValue.stale
    const texts: Array<string> = []
    let from: string | null = prefix
    while (from !== null) {
      const { value }: { readonly value: { readonly entries: ReadonlyArray<Entry>; readonly next: string | null } } =
        yield* Range({ prefix, from })
      texts.push(...value.entries.map((entry) => JSON.stringify(entry)))
      from = value.next
    }
    return texts.join("\n")
  }).pipe(
    Effect.provide(connect([url], timeout)),
    Effect.catchTag(["LimitExceeded", "Rejected", "TokenRefused", "Unavailable"], ({ message }) =>
      Effect.succeed(`${url}: ${message}`)),
  )

/** Waits until all nodes hold the same data under a prefix. Returns `false` if that takes too long. */
export const agree = (
  connect: Connect,
  urls: ReadonlyArray<string>,
  prefix: string,
): Effect.Effect<boolean, InvalidUrls> => {
  const isSame = Effect.map(
    Effect.forEach(urls, (url) => heldBy(connect, url, prefix)),
    (held) => new Set(held).size === 1,
  )
  return Effect.repeat(Effect.delay(isSame, interval), { until: (isSame) => isSame }).pipe(
    Effect.timeoutOrElse({ duration: catchUpTimeout, orElse: () => Effect.succeed(false) }),
  )
}

/** The verdict on the result of `agree`. */
export const sameData = (isSame: boolean): Verdict =>
  isSame
    ? { holds: ["all nodes hold the same data"], violations: [], undecided: [] }
    : { holds: [], violations: ["the nodes hold different data, although nobody writes any more"], undecided: [] }
