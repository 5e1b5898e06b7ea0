/**
 * Computes SHA-256, for folders whose code must be pure.
 *
 * @module
 */
import { createHash } from "node:crypto"

/** The SHA-256 of the joined parts in UTF-8, as hexadecimal digits. */
export const sha256 = (parts: Iterable<string>): string => {
  const hash = createHash("sha256")
  for (const part of parts) hash.update(part)
  return hash.digest("hex")
}
