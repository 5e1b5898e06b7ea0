import { expect, it } from "@effect/vitest"
import CRC32 from "crc-32"
import { Schema } from "effect"
import { crc32OfBytes } from "../../src/internal/hashes.ts"

it.prop("the runtime's checksum equals the one that a web page computes", [Schema.String, Schema.String], (texts) => {
  const parts = [...texts, ""].map((text) => new TextEncoder().encode(text))
  expect(parts.reduce((sum, part) => crc32OfBytes(part, sum), 0))
    .toBe(parts.reduce((sum, part) => CRC32.buf(part, sum), 0))
})
