/**
 * Serves the log to `synod backup --follow`, and shows in the node's metrics how far each archive has come. A node that
 * nobody follows does no work here.
 *
 * @module
 */
import { Cause, Clock, Effect, FiberMap, Metric, Option, Schema, type Scope, Stream } from "effect"
import { messageOf } from "../../internal/messageOf.ts"
import { monotonicMs } from "../../internal/time/monotonicMs.ts"
import type { Identity } from "../../model/Identity.ts"
import * as JsonLength from "../../model/JsonLength.ts"
import { Slot } from "../../model/Slot.ts"
import type { ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { maxArchives, maxArchiveSilenceMs, maxBacklogIn, MaxMemoryBytes } from "../limits.ts"
import { Backlog, lengthOf } from "./Backlog.ts"
import { checksumOf, type Confirmation, logPath, type Page, Position, Progress } from "./pages.ts"
import { type Handler, notTrusted, problem, unavailable } from "./route.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The archives that follow this node.

interface Archive {
  readonly backlog: Backlog
  progress: Progress
  /** By the monotonic clock. */
  heardMs: number
}

const gauges = {
  lag: Metric.gauge("synod_backup_lag_seconds", { description: "the age of the latest moment that an archive holds" }),
  gaps: Metric.gauge("synod_backup_gaps", { description: "gaps in the time that an archive covers" }),
}

/** Keeps the gauges of an archive current until it has been silent for too long. So the lag of a dead follower grows. */
const observe = Effect.fnUntraced(function* (known: Archive) {
  const [clock, { archive }] = [yield* Clock.Clock, known.progress]
  const [lag, gaps] = [Metric.withAttributes(gauges.lag, { archive }), Metric.withAttributes(gauges.gaps, { archive })]
  yield* Effect.addFinalizer(() => Effect.andThen(Metric.remove(lag), Metric.remove(gaps)))
  while (monotonicMs(clock) - known.heardMs < maxArchiveSilenceMs) {
    yield* Metric.update(lag, Math.max(0, clock.currentTimeMillisUnsafe() - known.progress.untilMs) / 1000)
    yield* Metric.update(gaps, known.progress.gaps)
    yield* Effect.sleep("1 second")
  }
}, Effect.scoped)

/** Fills the backlog of an archive. If that fails, its gauges go on, and its pages come from the log alone. */
const keepSlots = ({ backlog, progress: { archive } }: Archive, log: ReplicatedLogService): Effect.Effect<never> =>
  backlog.follow(log).pipe(
    Effect.catchCause((cause) =>
      Cause.hasInterruptsOnly(cause)
        ? Effect.interrupt
        : Effect.logError(`this node keeps no more slots for archive ${archive}: ${messageOf(Cause.squash(cause))}`)
    ),
    Effect.andThen(Effect.never),
  )

const makeArchives = Effect.fnUntraced(function* (log: ReplicatedLogService) {
  /** The one that was heard last comes last. */
  const archives = new Map<string, Archive>()
  const [clock, fibers] = [yield* Clock.Clock, yield* FiberMap.make<string>()]
  const maxLength = maxBacklogIn(yield* MaxMemoryBytes)
  const note = Effect.fnUntraced(function* (progress: Progress) {
    const [id, heard] = [progress.archive, { progress, heardMs: monotonicMs(clock) }]
    const archive = Object.assign(archives.get(id) ?? { backlog: new Backlog(maxLength) }, heard)
    // The slot before shows whether the archive has the same history.
    archive.backlog.dropBefore(progress.from - 1)
    archives.delete(id)
    archives.set(id, archive)
    const serve = Effect.raceFirst(keepSlots(archive, log), observe(archive))
    yield* FiberMap.run(fibers, id, Effect.ensuring(serve, Effect.sync(() => archives.delete(id))), {
      onlyIfMissing: true,
    })
    for (const oldest of [...archives.keys()].slice(0, -maxArchives)) yield* FiberMap.remove(fibers, oldest)
  }, Effect.uninterruptible)
  return { note, backlogOf: (id: string) => archives.get(id)?.backlog }
})

// ---------------------------------------------------------------------------------------------------------------------
// Pages of the log.

/** A page is encoded in one step. */
const [pageSlots, pageLength] = [4096, 2 ** 21]

/** Asks a quorum how far the log goes, and waits until this node has all of that. */
const confirm: (log: ReplicatedLogService) => Effect.Effect<Confirmation | null> = Effect.fnUntraced(
  function* (log) {
    const timeMs = Math.floor(yield* Clock.currentTimeMillis)
    const end = yield* log.readIndex
    if (end > 0) {
      yield* Effect.catchTag(Stream.runHead(log.decidedSlots(Slot.make(end - 1))), "Compacted", () => Effect.void)
    }
    return { end, timeMs }
  },
  Effect.timeout("1 second"),
  Effect.orElseSucceed(() => null),
)

/** At most `count` of the slots that are decided by now; `null` if the first one is gone. */
const slotsOf = Effect.fnUntraced(
  function* (log: ReplicatedLogService, backlog: Backlog | undefined, from: number, count: number) {
    const { decided } = yield* log.status
    return backlog?.slice(from, from + count) ?? (yield* log.decidedSlots(Slot.make(from)).pipe(
      Stream.take(Math.max(0, Math.min(count, decided - from))),
      Stream.map(({ commands }) => commands),
      Stream.runCollect,
      Effect.catchTag("Compacted", () => Effect.succeed(null)),
    ))
  },
)

const pageAt = Effect.fnUntraced(function* (log: ReplicatedLogService, backlog: Backlog | undefined, from: Slot) {
  const confirmed = yield* confirm(log)
  const before = from === 0 ? undefined : (yield* slotsOf(log, backlog, from - 1, 1))?.[0]
  const slots = yield* slotsOf(log, backlog, from, pageSlots)
  return {
    confirmed,
    sentMs: Math.floor(yield* Clock.currentTimeMillis),
    before: before === undefined ? null : checksumOf(before),
    slots: slots && slots.slice(0, JsonLength.fitting(slots, lengthOf, pageLength)),
  } satisfies Omit<Page, "cluster">
})

// ---------------------------------------------------------------------------------------------------------------------
// The route.

/** A node's answers to the requests of `pages.ts`. */
export const make = Effect.fnUntraced(function* (log: ReplicatedLogService, identity: () => Identity) {
  const { backlogOf, note } = yield* makeArchives(log)
  return {
    page: ({ archive, from }: Position) =>
      Effect.map(pageAt(log, backlogOf(archive), from), (page): Page => ({ cluster: identity(), ...page })),
    note: (progress: Progress) =>
      Effect.map(Effect.andThen(note(progress), log.status), ({ decided }) => ({ decided })),
  }
})

const answering =
  <A>(query: Schema.Codec<A, unknown>, answer: (asked: A) => Effect.Effect<unknown, unknown>) =>
  (url: URL): Effect.Effect<Response> =>
    Option.match(Schema.decodeUnknownOption(Schema.toCodecStringTree(query))(Object.fromEntries(url.searchParams)), {
      onNone: () => Effect.succeed(problem(400, "the query is invalid: this route is for synod backup --follow", {})),
      onSome: (asked) =>
        Effect.match(answer(asked), {
          onSuccess: (body) => Response.json(body, { headers: { "cache-control": "no-store" } }),
          onFailure: () => unavailable("this node has failed"),
        }),
    })

/** Serves those answers by HTTP. All other requests go to `others`. */
export const route: (
  log: ReplicatedLogService,
  identity: () => Identity,
  others: Handler,
) => Effect.Effect<Handler, never, Scope.Scope> = Effect.fnUntraced(function* (log, identity, others) {
  const run = Effect.runPromiseWith(yield* Effect.context<never>())
  const { note, page } = yield* make(log, identity)
  const [get, post] = [answering(Position, page), answering(Progress, note)]
  const respond = (method: string, url: URL): Effect.Effect<Response> => {
    if (log.byzantine !== undefined) return Effect.sync(notTrusted)
    if (method === "GET" || method === "POST") return (method === "GET" ? get : post)(url)
    return Effect.succeed(problem(405, "this route is for synod backup --follow", { allow: "GET, POST" }))
  }
  return (request, guest) => {
    const url = request.url.includes(logPath) ? new URL(request.url) : undefined
    return url?.pathname === logPath
      ? run(respond(request.method, url), { signal: request.signal })
      : others(request, guest)
  }
})
