/** Runs functions under a limit, after it has made read-only most of what a limit replaces. */
import process from "node:process"
import { Option, Result } from "effect"
import { within } from "../../../src/internal/time/timeLimit.ts"

const [{ console }, { exit }] = [globalThis, process]
Object.defineProperty(globalThis, "console", { get: () => console })
Object.defineProperty(process, "exit", { get: () => exit })
Object.freeze(Deno)

const endless = () => {
  while (true);
}

console.log(JSON.stringify({
  results: [1, 2].map((value) => Option.getOrNull(within(10_000, () => value))),
  isStopped: Option.isNone(within(20, endless)),
  guardsClose: Result.isFailure(Result.try(() => within(10_000, () => close()))),
}))
