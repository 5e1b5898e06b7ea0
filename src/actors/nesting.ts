/**
 * Keeps entries out of an outbox that no handler could decode.
 *
 * @module
 */
import type { Schema } from "effect"
import { nestsAtMost } from "../model/Json.ts"
import { maxNesting } from "./limits.ts"

/** Says that a value nests too deeply; `undefined` if it does not. */
export const problemOfNesting = (what: string, json: Schema.Json): string | undefined =>
  nestsAtMost(json, maxNesting)
    ? undefined
    : `${what} nests deeper than ${maxNesting} levels; make it flatter, or pass it as a string`
