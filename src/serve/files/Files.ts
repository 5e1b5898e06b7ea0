/**
 * Gives the files that an author's routes answer with, as those of `HttpStaticServer`, cache headers and compression. A
 * file is compressed at its first request, and then kept in memory.
 *
 * @module
 */
import { createHash } from "node:crypto"
import { Effect, FileSystem, Option, Semaphore } from "effect"
import { type HttpBody, uint8Array } from "effect/http/HttpBody"
import * as HttpMiddleware from "effect/http/HttpMiddleware"
import { HttpPlatform } from "effect/http/HttpPlatform"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import { Recent } from "../../internal/Recent.ts"
import { maxCompressedFileBytes, maxCompressedFilesBytes, maxHashedPageBytes } from "../limits.ts"
import { cacheControlOf } from "./caching.ts"
import { compress, type Encoding, encodings } from "./compression.ts"

type Response = HttpServerResponse.HttpServerResponse

/** One version of a file. */
interface File {
  readonly path: string
  readonly etag: string
}

/** Makes a function that returns the compressed bytes of a file. It compresses one file at a time. */
const makeCache = Effect.gen(function* () {
  const { readFile } = yield* FileSystem.FileSystem
  const kept = new Recent<Uint8Array>(maxCompressedFilesBytes)
  const turn = yield* Semaphore.make(1)
  return ({ etag, path }: File, encoding: Encoding) => {
    const key = `${encoding} ${etag} ${path}`
    const fill = Effect.gen(function* () {
      const bytes = kept.get(key) ?? (yield* compress(yield* readFile(path), encoding))
      kept.set(key, bytes, bytes.length)
      return bytes
    })
    const found = kept.get(key)
    return found === undefined ? turn.withPermit(Effect.uninterruptible(fill)) : Effect.succeed(found)
  }
})

const hasCredentials = ({ headers }: HttpServerRequest): boolean => "authorization" in headers || "cookie" in headers

const negotiate = HttpMiddleware.compression({ algorithms: encodings })

/** Makes the `platform` for routes, and `compress`, which their responses must pass. */
export const makeFiles = Effect.gen(function* () {
  const plain = yield* HttpPlatform
  const { readFile } = yield* FileSystem.FileSystem
  const compressed = yield* makeCache
  const files = new WeakMap<HttpBody, File>()

  /** Two builds of a page have the same length, and in a reproducible image the same date. */
  const etagOfPage = (path: string) =>
    Effect.map(readFile(path), (bytes) => `W/"${createHash("sha256").update(bytes).digest("base64url")}"`)

  const fileResponse: typeof plain.fileResponse = Effect.fnUntraced(function* (path, options) {
    const response = yield* plain.fileResponse(path, options)
    const length = Number(response.headers["content-length"])
    const isPart = options?.offset !== undefined || options?.bytesToRead !== undefined
    const isPage = !isPart && path.endsWith(".html") && length <= maxHashedPageBytes
    const etag = isPage ? yield* etagOfPage(path) : response.headers["etag"]
    if (etag === undefined) return response
    if (!isPart && length <= maxCompressedFileBytes) files.set(response.body, { path, etag })
    const request = yield* Effect.serviceOption(HttpServerRequest)
    const cacheControl = cacheControlOf(path, Option.exists(request, hasCredentials))
    return HttpServerResponse.setHeaders(response, {
      etag,
      "cache-control": response.headers["cache-control"] ?? cacheControl,
      vary: response.headers["vary"] ?? "Accept-Encoding",
    })
  })

  const encode = (file: File) => (response: Response, algorithm: string): Effect.Effect<Response> => {
    const encoding = algorithm === "br" ? "br" : "gzip"
    const { headers } = response
    return Effect.match(compressed(file, encoding), {
      // A deploy may have removed the file meanwhile.
      onFailure: () => response,
      onSuccess: (bytes) =>
        response.pipe(
          HttpServerResponse.setBody(uint8Array(bytes, headers["content-type"])),
          HttpServerResponse.setHeader("content-encoding", encoding),
        ),
    })
  }

  return {
    platform: HttpPlatform.of({ ...plain, fileResponse }),
    compress: (response: Response): Effect.Effect<Response, never, HttpServerRequest> => {
      const file = files.get(response.body)
      if (file === undefined) return Effect.succeed(response)
      const compression = { algorithms: new Set(encodings), compressResponse: encode(file) }
      return Effect.provideService(negotiate(Effect.succeed(response)), HttpPlatform, { ...plain, compression })
    },
  }
})
