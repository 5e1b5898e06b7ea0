/**
 * The limit of `../run/depth.ts` for a log of commands, whose states have no stored form.
 *
 * Old batches must keep their outcome, so the limit applies only where a proposer asks for it. It does that by a mark at the end of
 * its origin. Older replicas of PBFT would refuse a new field or later rules, and so rule out a rolling upgrade.
 *
 * @module
 */
import { Exit, Result } from "effect"
import { kinds } from "../../../model/storable/collections.ts"
import { isData, isPlain, partOf } from "../../../model/storable/freeze.ts"

/** The origins of older versions have only digits and letters. */
const mark = "+"

/** An origin whose batches have the limit. */
export const withDepthLimit = (origin: string): string => origin + mark

export const hasDepthLimit = (origin: string): boolean => origin.endsWith(mark)

/** Whether the new parts of a decoded value nest at most so deep. It does not look into instances of other people's classes. */
export const newPartsNestAtMost = (now: unknown, before: unknown, levels: number): boolean => {
  if (now === before || typeof now !== "object" || now === null) return true
  if (levels === 0) return false
  const fits = (part: unknown, old?: unknown) => newPartsNestAtMost(part, old, levels - 1)
  if (Array.isArray(now)) return now.every((part, at) => fits(part, partOf(before, at)))
  if (isPlain(now) || isData(now)) return Object.entries(now).every(([name, part]) => fits(part, partOf(before, name)))
  if (Result.isResult(now)) return fits(Result.merge(now))
  if (Exit.isExit(now)) return fits(Exit.isSuccess(now) ? now.value : Exit.findErrorOption(now))
  const kind = kinds.find(({ is }) => is(now))
  return kind === undefined || Iterator.from(kind.news(now, before)).every((part) => fits(part.value, part.before))
}
