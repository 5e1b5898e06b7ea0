/**
 * Tells whether the answer to a live query has changed, without keeping the answer.
 *
 * @module
 */
import { Sha256 } from "../../../internal/hashes.ts"
import { cut } from "../../machine/snapshot/json.ts"

/** A shorter text stands for itself. */
const hashLength = 64

/** A long text is hashed faster in parts, whose bytes stay in the processor's cache. */
const partLength = 32_768
const partsPerStep = 32

function* hashing(text: string): Generator<void, string> {
  const hash = new Sha256()
  let count = 0
  for (const part of text.length > partLength ? cut([text], partLength) : [text]) {
    hash.add(part)
    if (++count % partsPerStep === 0) yield
  }
  return hash.hex()
}

/** Hashing a huge text takes as long as making it. So that goes on in steps, unless a comparison needs it sooner. */
export class Digest {
  private readonly length: number
  private hash: string | Generator<void, string>

  /** `later` runs a step after other work has had a turn. */
  constructor(text: string, later: (step: () => void) => void) {
    this.length = text.length
    this.hash = text.length < hashLength ? text : hashing(text)
    const proceed = () => {
      if (!this.step()) later(proceed)
    }
    proceed()
  }

  equals(other: Digest): boolean {
    if (this === other) return true
    if (this.length !== other.length) return false
    while (!this.step() || !other.step());
    return this.hash === other.hash
  }

  /** Returns whether the hash is complete. */
  private step(): boolean {
    if (typeof this.hash === "string") return true
    const { done = false, value } = this.hash.next()
    if (typeof value === "string") this.hash = value
    return done
  }
}
