/**
 * The HTTP routes of a node besides its services: its health, its metrics, its console, and those of its author.
 *
 * @module
 */
import { Context, Effect, Exit, Option, Schedule } from "effect"
import { lazy } from "../../internal/lazy.ts"
import * as View from "../../model/View.ts"
import { whyIdle } from "../../partitions/names.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import type { ReplicaService } from "../../replicated/mod.ts"
import type { Mode } from "../../replicated/wire/ownership.ts"
import { blank } from "../../replicated/wire/problem.ts"
import * as ConsoleRoute from "../console/route.ts"
import { NodeIdentity, removal } from "../membership/Members.ts"

/** Effect's format for Prometheus brings all of its HTTP server along. */
const Gauges = lazy<typeof import("../observability/gauges.ts")>(() =>
  import("../observability/gauges.ts" satisfies string)
)

/** Answers a request. `guest` stands for a caller who needed no token, although the node has one. */
export type Handler = (request: Request, guest?: string, address?: string) => Promise<Response>

/** The paths that belong to the node, now or in a later version, with everything below them. */
export const reserved: ReadonlyArray<string> = [
  "/v1",
  "/synod",
  "/health",
  "/ready",
  "/metrics",
  "/docs",
  "/openapi.json",
]

/** Whether a path belongs to the node. Routers ignore case and repeated slashes. */
export const isReserved = (path: string): boolean => reserved.includes(`/${path.split(/\/+/, 2)[1]?.toLowerCase()}`)

/** A route of the node's author. */
export interface OwnRoute {
  /** Whether it needs no token. */
  readonly isOpen: boolean
  readonly handler: (request: Request, address?: string) => Promise<Response>
}

/** Finds the author's route for a request. */
export type OwnRoutes = (method: string, url: URL) => OwnRoute | undefined

/** The routes of this node's author. Default: none. */
export const OwnRoutes: Context.Reference<OwnRoutes> = Context.Reference<OwnRoutes>("@synod/synod/serve/OwnRoutes", {
  defaultValue: () => () => undefined,
})

/** A response with text. It states its length, because the server sends such a body much faster. */
const text = (body: string, status = 200, type = "text/plain; charset=utf-8"): Response => {
  const bytes = new TextEncoder().encode(body)
  return new Response(bytes, { status, headers: { "content-type": type, "content-length": `${bytes.length}` } })
}

/** The answer to a request that names another node, on a route that the port does not forward. */
const notForwarded = (): Response => {
  const detail = `this route is not forwarded: remove the parameter "node", or use that node's own address`
  const problem = blank(421, detail)
  return text(JSON.stringify(problem), problem.status, "application/problem+json")
}

/** How long a node may take to show that it can serve. */
const readyTimeout = "2 seconds"

/** Whether the replica applies the slots below `end` within half a second. After a start, it may have much to replay. */
const reaches = ({ applied = Effect.succeed(Infinity) }: ReplicaService, end: number): Effect.Effect<boolean> =>
  Effect.repeat(Effect.map(applied, (slot) => slot >= end), {
    until: (isThere) => isThere,
    schedule: Schedule.spaced("20 millis"),
    times: 25,
  })

/**
 * A spare or a restored partition serves no client, but the command that changes that may have to pass a balancer. That leads to no other
 * nodes, so it would gain nothing by a 503. It may well lead to both a replaced partition and its successor.
 */
const readinessOf = (mode: Mode = "serving"): Response => {
  if (mode === "serving") return text("ready\n")
  return mode === "replaced"
    ? text(`this partition ${whyIdle[mode]}\n`, 503)
    : text(`ready for an operator only: this partition ${whyIdle[mode]}\n`)
}

/**
 * Answers these paths, and passes all other requests to the author's routes or to `services`.
 *
 * - `/health` is 200 while the node runs.
 * - `/ready` is 200 if a leader and a quorum have just confirmed that the node is up to date, and its program fits its
 *   data. Otherwise it is 503.
 * - `/ready?vote` is also 503 while the node has no vote, so that an update waits for that too.
 * - `/metrics` has the metrics in the format of Prometheus.
 * - `/console` is the console, unless the author has a route there.
 */
export const routes = (
  log: ReplicatedLogService,
  replica: ReplicaService,
  context: Context.Context<never>,
  services: Handler,
): Handler => {
  const run = Effect.runPromiseWith(context)
  const runExit = Effect.runPromiseExitWith(context)
  const ready = Effect.flatMap(Effect.timeout(log.readIndex, readyTimeout), (end) => reaches(replica, end))
  const metrics = Effect.flatMap(Gauges, ({ scrape }) => scrape(replica))
  const members = Context.getOption(context, NodeIdentity)
  const isRemoved = () => Option.exists(members, ({ book, self }) => !View.lists(book.view, self.id))
  const unconfirmed = log.allPropose === true ? "no quorum answers" : "no leader is confirmed"
  const findOwn = Context.get(context, OwnRoutes)
  return async (request, guest, address) => {
    const url = new URL(request.url)
    const { pathname, searchParams } = url
    const named = searchParams.get("node")
    if (named !== null && isReserved(pathname) && !Option.exists(members, ({ self }) => self.id === named)) {
      return notForwarded()
    }
    switch (pathname) {
      case "/health":
        return text("running\n")
      case "/ready": {
        if (isRemoved()) return text(`${removal}\n`, 503)
        const { leader, votes } = await run(log.status)
        if (!votes && Option.isNone(leader)) {
          return text("this node has no vote yet and knows no leader: synod status says why\n", 503)
        }
        if (!votes && searchParams.has("vote")) return text("this node has no vote yet: synod status says why\n", 503)
        const exit = await runExit(ready)
        if (Exit.isFailure(exit)) return text(`${unconfirmed}: synod status says why\n`, 503)
        if (!exit.value) return text("this node is catching up: synod status shows its lag\n", 503)
        if (replica.isUnconfirmed?.()) return text("this node does not serve yet: synod status says why\n", 503)
        return replica.fitsData?.() === false
          ? text("this node's program does not fit its data: synod status says why\n", 503)
          : readinessOf(replica.partitionMode?.())
      }
      case "/metrics":
        return text(await run(metrics), 200, "text/plain; version=0.0.4; charset=utf-8")
      default: {
        const [own, page] = [findOwn(request.method, url), ConsoleRoute.find(request.method, url)]
        if (page === undefined) return own?.handler(request, address) ?? services(request, guest)
        const answer = await own?.handler(request, address)
        // A route for all paths, such as one for files, may have nothing at this one.
        if (answer !== undefined && answer.status !== 404) return answer
        await answer?.body?.cancel()
        return run(page)
      }
    }
  }
}
