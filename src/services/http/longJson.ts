/**
 * Encodes a long answer in slices. In one step, that would stop the node for far longer than its handler did.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { Effect, type Schema } from "effect"
import { cut } from "../../internal/cut.ts"
import { knobs } from "../../internal/knobs.ts"
import { rest } from "../../internal/time/rest.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { stepsOf } from "../../replicated/machine/snapshot/json.ts"
import { pieceLength } from "../../replicated/wire/limits.ts"

export const isLong = (json: Schema.Json): boolean => JsonLength.leftAfter(json, knobs.longAnswerLength) < 0

/** The result of `JSON.stringify` as UTF-8. */
export const encode: (json: Schema.Json) => Effect.Effect<Uint8Array> = Effect.fnUntraced(function* (json) {
  const pieces: Array<Uint8Array> = []
  for (const piece of cut(stepsOf(json, pieceLength), pieceLength)) {
    pieces.push(Buffer.from(piece))
    yield* rest
  }
  return Buffer.concat(pieces)
})
