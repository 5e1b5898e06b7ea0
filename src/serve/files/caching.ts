/**
 * How long a browser may keep a file.
 *
 * @module
 */
import { basename, dirname } from "node:path"

/** What bundlers put before the extension: 8 characters of base64url (Vite) or base32 (esbuild), or hexadecimal digits. */
const lastPart = /[.-]([\w-]{8}|[\da-f]{8,64})(?:\.chunk)?\.\w+(?:\.map)?$/

/** People write words, sizes and dates there, as in `Inter-SemiBold.woff2` or `hero-1024x768.png`. */
const handWritten = /^(?:[A-Z]?[a-z]{3}[a-z]*(?![a-z])|[_-]|v?\d+(?:x\d*)?(?!\d))+$|^[a-z_-]+\d*$/

/** People name pictures and documents in any way. Vite puts those that it names into `assets`, and others use hexadecimal digits. */
const mayBeBuilt = (path: string, part: string): boolean =>
  /\.(m?js|css|wasm|map)$/.test(path) || basename(dirname(path)) === "assets" || /^[\da-f]+$/.test(part)

/** Whether the name has a hash of the content. In doubt it has none, which costs a browser only one request. */
export const hasHash = (path: string): boolean => {
  const [, part] = lastPart.exec(basename(path)) ?? []
  return part !== undefined && !handWritten.test(part) && mayBeBuilt(path, part) && !path.endsWith(".html")
}

/** The header `Cache-Control` of a file. A shared cache must not keep what may have depended on the caller's credentials. */
export const cacheControlOf = (path: string, hasCredentials: boolean): string =>
  hasHash(path) ? `${hasCredentials ? "private, " : ""}max-age=31536000, immutable` : "no-cache"
