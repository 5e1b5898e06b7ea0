/**
 * Waits for the readers of a log after the restart of all nodes.
 *
 * A reader waits for each of its snapshots, and a leader holds a snapshot back while a follower may still be copying the
 * old one. If the follower gets its last slots in another way, the leader notices that only by a timeout. So a reader that
 * waits for a snapshot has that much longer to finish.
 *
 * @module
 */
import { Effect, Option } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import { maxWait } from "../../../protocols/log/transfer.ts"
import type { Stage } from "../Subject.ts"
import type { LogClients } from "./LogClients.ts"
import { boundMs, electionTimeoutMs } from "./Mix.ts"

type Readers = Pick<LogClients, "hasReadAll" | "isCompacting">

const until = (isOver: () => boolean): Effect.Effect<void> =>
  Effect.asVoid(Effect.repeat(Effect.sleep(electionTimeoutMs / 10), { until: isOver }))

const allRead = (readers: Readers, nodes: ReadonlyArray<NodeId>): Effect.Effect<void> =>
  until(() => nodes.every((node) => readers.hasReadAll(node)))

/** Waits until each reader has read everything, or is held up by a snapshot. */
export const awaitReaders = (readers: Readers, nodes: ReadonlyArray<NodeId>): Effect.Effect<void> =>
  Effect.timeoutOrElse(allRead(readers, nodes), {
    duration: boundMs - electionTimeoutMs,
    orElse: () => until(() => nodes.every((node) => readers.hasReadAll(node) || readers.isCompacting(node))),
  })

/** Reports a violation unless the readers that were held up finish too. */
export const checkHeldReaders: (
  readers: Readers,
  nodes: ReadonlyArray<NodeId>,
  stage: Pick<Stage, "violated">,
) => Effect.Effect<void> = Effect.fnUntraced(function* (readers, nodes, { violated }) {
  const held = nodes.filter((node) => !readers.hasReadAll(node) && readers.isCompacting(node))
  const limitMs = maxWait * electionTimeoutMs
  if (held.length === 0 || Option.isSome(yield* Effect.timeoutOption(allRead(readers, held), limitMs))) return
  violated(`the reader at ${held.join(", ")} still waits for a snapshot after another ${limitMs} ms`, "liveness")
})
