/**
 * Compresses a file in slices. Deno 2.9.6 runs even the asynchronous functions of `node:zlib` on the main thread.
 *
 * @module
 */
import { Buffer } from "node:buffer"
import { buffer } from "node:stream/consumers"
import { constants, createBrotliCompress, createGzip } from "node:zlib"
import { Effect, Fiber } from "effect"
import { rest } from "../../internal/time/rest.ts"

/** The encodings, the preferred one first. */
export const encodings = ["br", "gzip"] as const

export type Encoding = typeof encodings[number]

const sliceBytes = 32_768

/** Without a flush, Brotli would encode megabytes in one step. */
const flushBytes = 8 * sliceBytes

/** Higher qualities take longer for each slice, and gain little. */
const brotli = { params: { [constants.BROTLI_PARAM_QUALITY]: 5 } }

/** Lets the node work between the slices. */
export const compress: (bytes: Uint8Array, encoding: Encoding) => Effect.Effect<Uint8Array> = Effect.fnUntraced(
  function* (bytes, encoding) {
    const stream = encoding === "br" ? createBrotliCompress(brotli) : createGzip()
    const output = yield* Effect.forkChild(Effect.promise(() => buffer(stream)))
    for (let at = 0; at < bytes.length; at += sliceBytes) {
      const slice = Buffer.from(bytes.subarray(at, at + sliceBytes))
      yield* Effect.callback<void>((resume) => void stream.write(slice, () => resume(Effect.void)))
      if ((at + sliceBytes) % flushBytes === 0) {
        yield* Effect.callback<void>((resume) => stream.flush(() => resume(Effect.void)))
      }
      yield* rest
    }
    stream.end()
    return yield* Fiber.join(output)
  },
)
