/** Frees 64 MiB in the middle of glibc's heap, and prints what `trimMemory` returns and how many MiB it gives back. */
import process from "node:process"
import { trimMemory } from "../../src/internal/trimMemory.ts"

const blocks = Array.from({ length: 2100 }, () => new Uint8Array(2 ** 15).fill(1))
for (const [at, { buffer }] of blocks.entries()) if (at % 50 > 0) buffer.transfer(0)
const before = process.memoryUsage.rss()
const hasTrimmed = trimMemory()
console.log(JSON.stringify({ hasTrimmed, freedMiB: (before - process.memoryUsage.rss()) / 2 ** 20 }))
