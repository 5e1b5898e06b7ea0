/**
 * The ratio of two sides over several rounds, and whether it differs from 1 by more than the noise.
 *
 * @module
 */
import { mean } from "../../src/testing/compare/report/Report.ts"
import type { Sides } from "./Sides.ts"

/** The two-sided 99 % quantiles of Student's t distribution, for 1 to 9 degrees of freedom. */
const quantiles = [63.657, 9.925, 5.841, 4.604, 4.032, 3.707, 3.499, 3.355, 3.250]

/** The most rounds that `compare` can judge. */
export const maxRounds: number = quantiles.length + 1

/** The figure of each side, and the tree's divided by the commit's. All three are geometric means of the rounds. */
export interface Comparison extends Sides<number> {
  readonly ratio: number
  /** The 99 % confidence interval of the ratio. A single round has none. */
  readonly spread: { readonly from: number; readonly to: number } | undefined
}

const geometricMean = (figures: ReadonlyArray<number>): number => Math.exp(mean(figures.map(Math.log)))

/** Compares positive figures round by round, so a round in which the machine slows both sides adds no spread. */
export const compare = (rounds: ReadonlyArray<Sides<number>>): Comparison => {
  const logs = rounds.map(({ commit, tree }) => Math.log(tree / commit))
  const centre = mean(logs)
  const freedom = rounds.length - 1
  const quantile = quantiles[freedom - 1]
  const standardError = Math.sqrt(mean(logs.map((log) => (log - centre) ** 2)) / freedom)
  return {
    tree: geometricMean(rounds.map(({ tree }) => tree)),
    commit: geometricMean(rounds.map(({ commit }) => commit)),
    ratio: Math.exp(centre),
    spread: quantile === undefined
      ? undefined
      : { from: Math.exp(centre - quantile * standardError), to: Math.exp(centre + quantile * standardError) },
  }
}

/** The direction in which a figure is better. */
export type Better = "higher" | "lower"

/** How the tree stands beside the commit. */
export type Verdict = "BETTER" | "WORSE" | "within noise" | "noise unknown"

/** The tree is better or worse only if the whole spread lies on one side of 1. */
export const verdictOf = ({ ratio, spread }: Comparison, better: Better): Verdict => {
  if (spread === undefined) return "noise unknown"
  if (spread.from <= 1 && 1 <= spread.to) return "within noise"
  return (ratio > 1 ? "higher" : "lower") === better ? "BETTER" : "WORSE"
}
