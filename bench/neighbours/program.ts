/**
 * The actors of the simulated days of neighbours, on a real node.
 *
 * @module
 */
import { Effect } from "effect"
import { main } from "@synod/synod/cli"
import { servicesOn } from "../../src/testing/builtin/neighbours/program.ts"

const spin = (ms: number): void => {
  for (const untilMs = performance.now() + ms; performance.now() < untilMs;);
}

/** A promise that fails, and that the worker has forgotten to await. */
const forget = Effect.sync(() => void Promise.reject(new Error("nobody awaits this promise")))

main({ services: servicesOn({ spin, endProcess: Effect.andThen(forget, Effect.sleep("1 second")) }) })
