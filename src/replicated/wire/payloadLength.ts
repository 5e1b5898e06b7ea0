/**
 * Measures a payload once for the server and the replica, which both need its length.
 *
 * @module
 */
import type { Schema } from "effect"
import { memoizeLast } from "../../internal/memoizeLast.ts"
import * as JsonLength from "../../model/JsonLength.ts"

/** The `JsonLength` of a request's payload. */
export const payloadLength: (request: { readonly payload: Schema.Json }) => number = memoizeLast(({ payload }) =>
  JsonLength.of(payload)
)
