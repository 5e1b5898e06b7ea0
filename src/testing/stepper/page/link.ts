/**
 * Writes a position as the fragment of a link, and reads it back. A part of the page's script.
 *
 * @module
 */
import type { Position } from "../api.ts"

/** The steps come last, so that a link that was cut short has fewer of them than `at` says. */
export const hashOf = ({ at, model, steps }: Position): string =>
  `#${new URLSearchParams({ model, at: String(at), steps: steps.join(".") })}`

/** The position in a fragment; `undefined` if it has none. */
export const positionIn = (hash: string): Position | undefined => {
  const fields = new URLSearchParams(hash.slice(1))
  const [model, at, steps] = [fields.get("model"), fields.get("at") ?? "0", fields.get("steps") ?? ""]
  if (model === null || !/^\d{1,9}$/.test(at)) return undefined
  return { model, at: Number(at), steps: steps === "" ? [] : steps.split(".") }
}
