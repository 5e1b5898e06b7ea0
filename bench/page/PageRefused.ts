/**
 * The reason why results cannot go on the page of benchmarks.
 *
 * @module
 */
import { Schema } from "effect"

/** Results cannot go on the page. Nothing was written. */
export class PageRefused extends Schema.TaggedError<PageRefused>()("PageRefused", {
  problem: Schema.String,
  cure: Schema.String,
}) {
  override get message(): string {
    return `${this.problem}: ${this.cure}`
  }
}

/** The command that measures a suite for the page. */
export const commandOf = (suite: string): string => `deno task bench ${suite} --json bench/results/${suite}.json`

/** The refusal of results from which the page shows nothing. */
export const noPlaceFor = (suite: string): PageRefused =>
  new PageRefused({
    problem: `the page has no place for "${suite}"`,
    cure: "choose its sections in bench/page/contents.ts",
  })
