/**
 * Runs a node of this program with one version of the depot, for `chaos`.
 *
 * @module
 */
import process from "node:process"
import { Effect } from "effect"
import { depot } from "../testing/builtin/deploys/Depot.ts"
import { Extensions } from "./Extensions.ts"
import { serve } from "./serve.ts"

/** Runs the node that the environment describes. */
export const serveDepot = Effect.fnUntraced(function* (version: number) {
  const own = yield* Extensions
  const services = [...own.services, depot(version)]
  return yield* Effect.provideService(serve({ flags: {}, environment: process.env }), Extensions, { ...own, services })
})
