/**
 * The machine on which the bench runs.
 *
 * @module
 */
import { Effect } from "effect"
import effectPackage from "effect/package.json" with { type: "json" }
import { arch, cpus, platform, release, totalmem } from "node:os"
import process from "node:process"
import type { Machine } from "./Report.ts"

/** Asks the system. It needs `--allow-sys=cpus,osRelease,systemMemoryInfo`. */
export const machine: Effect.Effect<Machine> = Effect.sync(() => {
  const processors = cpus()
  const { deno, node, v8 } = process.versions
  return {
    cpu: processors[0]?.model ?? "unknown",
    cores: processors.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30 * 10) / 10,
    os: `${platform()} ${release()} ${arch()}`,
    ...deno === undefined ? { node } : { deno },
    v8,
    effect: effectPackage.version,
  }
})

/** The machine on one line. */
export const describe = (machine: Machine): string =>
  `${machine.cpu}, ${machine.cores} cores, ${machine.memoryGiB} GiB, ${machine.os}; ` +
  `${
    machine.deno === undefined ? `Node ${machine.node}` : `Deno ${machine.deno}`
  }, V8 ${machine.v8}, Effect ${machine.effect}`
