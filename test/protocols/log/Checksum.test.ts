import { expect, it } from "@effect/vitest"
import { Buffer } from "node:buffer"
import { crc32 } from "node:zlib"
import { Schema } from "effect"
import * as Checksum from "../../../src/protocols/log/Checksum.ts"

const Repeats = Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 5000 }))

it.prop("joins the checksums of two texts to that of both", [Schema.String, Schema.String, Repeats], ([a, b, n]) => {
  const [first, second] = [a.toWellFormed(), `${b.toWellFormed()}é`.repeat(n)]
  expect(Checksum.join(Checksum.of(first), Checksum.of(second))).toEqual({
    crc: crc32(first + second) | 0,
    bytes: Buffer.byteLength(first + second),
  })
})
