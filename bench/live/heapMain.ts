/**
 * The program `synod`. For each line on standard input, it also prints the sizes of its memory, and collects garbage.
 *
 * @module
 */
import { readFileSync } from "node:fs"
import { Session } from "node:inspector/promises"
import process from "node:process"
import { getHeapSpaceStatistics } from "node:v8"
import { main } from "../../src/cli/program.ts"
import type { Sizes } from "./memorySection.ts"

const sumOf = (figure: "physical_space_size" | "space_used_size", names: RegExp): number =>
  getHeapSpaceStatistics().reduce((sum, space) => sum + (names.test(space.space_name) ? space[figure] : 0), 0)

const [young, old, code] = [/^new_/, /^(old|large_object)_/, /^(code|trusted)_/]

const collect = async (): Promise<void> => {
  const session = new Session()
  session.connect()
  await session.post("HeapProfiler.collectGarbage")
  session.disconnect()
}

process.stdin.on("data", async () => {
  const status = readFileSync("/proc/self/status", "utf8")
  const bytesOf = (name: string) => 1024 * Number(new RegExp(`^${name}:\\s+(\\d+)`, "m").exec(status)?.[1])
  const before = {
    resident: bytesOf("VmRSS"),
    files: bytesOf("RssFile"),
    young: sumOf("physical_space_size", young),
    old: sumOf("physical_space_size", old),
    code: sumOf("physical_space_size", code),
  }
  await collect()
  console.log(JSON.stringify({ ...before, live: sumOf("space_used_size", old) } satisfies Sizes))
})

main()
