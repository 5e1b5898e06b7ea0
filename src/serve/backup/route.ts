/**
 * Serves backups on a node's port for clients, and takes snapshots on request.
 *
 * @module
 */
import { type Cause, Clock, Effect, Option, Schedule, Stream } from "effect"
import { invariant } from "../../internal/invariant.ts"
import { rest } from "../../internal/time/rest.ts"
import type { Attachment, RowStores } from "../../model/RowStore.ts"
import { Slot } from "../../model/Slot.ts"
import type { Decided } from "../../protocols/log/Engine.ts"
import type { NodeFailed, NotConfirmed, ReplicatedLogService } from "../../protocols/ReplicatedLog.ts"
import { blank } from "../../replicated/wire/problem.ts"
import { Storage } from "../../storage/Storage.ts"
import { type Captured, encode, maxCaptureMs, type Origin, path, snapshotPath } from "./format.ts"

// ---------------------------------------------------------------------------------------------------------------------
// Takes hold of everything that a running log has decided.

/** How many slots to collect between two rests. */
const slotsAtOnce = 8192

const noSnapshot: Decided["snapshot"] = { end: Slot.make(0), parts: [] }

/** Keeps a checkpoint for as long as a backup may need it, and returns a way to read its parts. */
type Hold = (attachment: Attachment) => (index: number) => string

const held = (log: ReplicatedLogService, hold: Hold | undefined): Effect.Effect<Omit<Captured, "slots">> =>
  Effect.map(log.snapshot, (latest) => {
    if (Option.isNone(latest)) return { snapshot: noSnapshot }
    const { attachment, ...snapshot } = latest.value
    if (attachment === undefined) return { snapshot }
    invariant(hold !== undefined, "a snapshot has a checkpoint, but its disk has no store of rows")
    return { snapshot, attached: { parts: attachment.parts, read: hold(attachment) } }
  })

/** The latest snapshot, and the slots from there up to `end`. It waits until the node has them. */
const upTo = (log: ReplicatedLogService, end: Slot, hold: Hold | undefined): Effect.Effect<Captured, NodeFailed> =>
  Effect.gen(function* () {
    const { snapshot, ...more } = yield* held(log, hold)
    const slots = yield* log.decidedSlots(snapshot.end).pipe(
      Stream.take(Math.max(0, end - snapshot.end)),
      Stream.map(({ commands }) => commands),
      Stream.grouped(slotsAtOnce),
      Stream.tap(({ length }) => length === slotsAtOnce ? rest : Effect.void),
      Stream.flattenIterable,
      Stream.runCollect,
    )
    return { snapshot, slots, ...more }
  }).pipe(
    // A later snapshot has replaced some of the slots meanwhile.
    Effect.catchTag("Compacted", () => upTo(log, end, hold)),
  )

/**
 * A snapshot and the slots after it, with every command that anybody knew to be decided before this call. Both never
 * change, so this copies only references, and the log may go on and compact while they are written out.
 */
export const capture = (log: ReplicatedLogService, hold?: Hold): Effect.Effect<Captured, NotConfirmed | NodeFailed> =>
  Effect.flatMap(log.readIndex, (end) => upTo(log, end, hold))

/** How long a backup waits for a snapshot. With `maxCaptureMs`, it stays below the usual timeout of `synod backup`. */
const maxSnapshotMs = 5000

/**
 * Where the log holds calls, only a snapshot has the same data under any later handlers. If none comes in time, the
 * backup holds calls after all, and `synod restore` says so.
 */
const captureState = Effect.fnUntraced(function* (log: ReplicatedLogService, snapshot: Effect.Effect<number, string>) {
  const captured = yield* Effect.timeout(capture(log), maxCaptureMs)
  if (captured.slots.length === 0) return captured
  const end = captured.snapshot.end + captured.slots.length
  const taken = Effect.repeat(snapshot, { until: (snapshotEnd) => snapshotEnd >= end, schedule: Schedule.spaced(20) })
  return yield* Effect.matchEffect(Effect.timeout(taken, maxSnapshotMs), {
    onSuccess: () => upTo(log, Slot.make(end), undefined),
    onFailure: (error) => {
      const why = typeof error === "string" ? error : `it took more than ${maxSnapshotMs} ms`
      const warning = `this backup needs --same-handlers to be restored, because its snapshot failed: ${why}`
      return Effect.as(Effect.logWarning(warning), captured)
    },
  })
})

// ---------------------------------------------------------------------------------------------------------------------
// The routes.

export type Handler = (request: Request, guest?: string) => Promise<Response>

export const problem = (status: number, detail: string, headers: Readonly<Record<string, string>>): Response =>
  Response.json(blank(status, detail), {
    status,
    headers: { "content-type": "application/problem+json", ...headers },
  })

export const unavailable = (detail: string): Response => problem(503, detail, { "retry-after": "1" })

/** The answer where nodes may lie. */
export const notTrusted = (): Response => {
  const why = "a backup would trust the node that makes it, and the nodes of this cluster may lie"
  return problem(403, `${why}: stop all nodes, and copy their directories (docs/byzantine.md)`, {})
}

const headers = { "content-type": "application/octet-stream", "cache-control": "no-store" }

/** Holds checkpoints until a request is over. */
const holdUntil = (signal: AbortSignal, rows: RowStores): Hold => ({ name }) => {
  signal.throwIfAborted()
  signal.addEventListener("abort", rows.hold(name))
  return (index) => {
    signal.throwIfAborted()
    return rows.part(name, index)
  }
}

const respond = Effect.fnUntraced(
  function* (
    captured: Effect.Effect<Captured, NotConfirmed | NodeFailed | Cause.TimeoutError>,
    origin: Effect.Effect<Omit<Origin, "time">>,
  ) {
    const startMs = Math.floor(yield* Clock.currentTimeMillis)
    const decided = yield* captured
    const captureMs = Math.max(0, Math.ceil(yield* Clock.currentTimeMillis) - startMs)
    const chunks = encode({ ...yield* origin, time: new Date(startMs).toISOString(), captureMs }, decided)
    const body = Stream.fromIteratorSucceed(chunks, 1).pipe(Stream.tap(() => rest))
    return new Response(yield* Stream.toReadableStreamEffect(body), { headers })
  },
  Effect.catch((error) =>
    Effect.succeed(unavailable(
      error._tag === "NodeFailed" ? "this node has failed" : "no quorum confirms that this node is up to date",
    ))
  ),
)

const takeSnapshot = (snapshot: Effect.Effect<number, string>): Effect.Effect<Response> =>
  Effect.match(snapshot, {
    onSuccess: (snapshotEnd) => Response.json({ snapshotEnd }),
    onFailure: (why) => problem(500, `the snapshot cannot be written: ${why}`, {}),
  })

/**
 * Answers `POST /v1/snapshot` once a snapshot of all that the node has applied is on its disk.
 *
 * Answers `GET /v1/backup` with a backup, no faster than the client reads it. All other requests go to `others`.
 *
 * A node sends one backup at a time, because each can keep a snapshot in memory that the log has dropped.
 */
export const route: (
  log: ReplicatedLogService,
  origin: Effect.Effect<Omit<Origin, "time">>,
  others: Handler,
  snapshot?: Effect.Effect<number, string>,
) => Effect.Effect<Handler> = Effect.fnUntraced(function* (log, origin, others, snapshot) {
  const run = Effect.runPromiseWith(yield* Effect.context<never>())
  const rows = Option.getOrUndefined(yield* Effect.serviceOption(Storage))?.rows
  /** The signal of the latest request. It aborts when the response is sent, or its client has left. */
  let sending = AbortSignal.abort()
  return async (request, guest) => {
    const { method, signal, url } = request
    const { pathname } = new URL(url)
    if (pathname === snapshotPath && snapshot !== undefined) {
      if (method === "POST") return await run(takeSnapshot(snapshot), { signal })
      return problem(405, `ask for a snapshot with POST ${snapshotPath}`, { allow: "POST" })
    }
    if (pathname !== path) return await others(request, guest)
    if (log.byzantine !== undefined) return notTrusted()
    if (method !== "GET") return problem(405, `ask for a backup with GET ${path}`, { allow: "GET" })
    if (!sending.aborted) return unavailable("this node is sending another backup")
    sending = signal
    const captured = log.allPropose && snapshot !== undefined
      ? captureState(log, snapshot)
      : Effect.timeout(capture(log, rows && holdUntil(signal, rows)), maxCaptureMs)
    return await run(respond(captured, origin), { signal })
  }
})
