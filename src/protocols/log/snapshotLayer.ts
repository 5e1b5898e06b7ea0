/**
 * The side of a log that takes the snapshots of its service.
 *
 * @module
 */
import { Duration, Effect } from "effect"
import { longRest } from "../../internal/time/rest.ts"
import type { Slot } from "../../model/Slot.ts"
import * as Text from "../../model/Text.ts"
import type { NodeFailed } from "../../runtime/Node.ts"
import type { CompactOptions, ReplicatedLogService } from "../ReplicatedLog.ts"
import type { Feed } from "./client/Feed.ts"
import type { Receivers } from "./client/Receivers.ts"
import { check, type Snapshot, type SnapshotDraft } from "./client/Snapshot.ts"
import { Draft } from "./Draft.ts"
import type { Compact } from "./messages.ts"

/** A replica that crashes may forget the request. So the node repeats it until the replica has kept the snapshot. */
const compactAgain = Duration.seconds(1)

/** Takes the parts of a snapshot that was made without a draft, with pauses for the replica to write them. */
const fill = Effect.fnUntraced(function* (draft: Draft, [first = "", ...others]: Snapshot["parts"]) {
  draft.begin(first)
  for (const part of others) if (draft.add(part)) yield* longRest
  return draft
})

/** `send` gives a message to the replica of this node. */
export const make = (
  feed: Feed<NodeFailed>,
  receivers: Receivers<NodeFailed>,
  send: (message: Compact) => void,
): Required<Pick<ReplicatedLogService, "compact" | "draft">> => {
  const drafts = new WeakMap<Snapshot, Draft>()
  const keep: (draft: Draft, options?: CompactOptions) => Effect.Effect<void, NodeFailed> = Effect.fnUntraced(
    function* (draft, options) {
      for (const message of draft.repeats()) {
        send(message)
        yield* longRest
      }
      yield* receivers.letFinish(draft.end)
      send(options?.dropsAll === true ? { ...draft.whole, dropsAll: true } : draft.whole)
      yield* Effect.timeoutOrElse(feed.kept(draft.end), { duration: compactAgain, orElse: () => keep(draft, options) })
    },
  )
  return {
    draft: (end: Slot): SnapshotDraft => {
      const draft = new Draft(end, send)
      return {
        add: (part) => void draft.add(part),
        finish: (first, attachment) => {
          draft.begin(first, attachment)
          const snapshot = { end, parts: Text.lazily(draft.parts), ...attachment && { attachment } }
          drafts.set(snapshot, draft)
          return snapshot
        },
      }
    },
    compact: (snapshot, options) =>
      Effect.suspend(() => {
        const draft = drafts.get(snapshot)
        check(draft ?? snapshot, feed.decidedEnd)
        return draft === undefined
          ? Effect.flatMap(fill(new Draft(snapshot.end, send), snapshot.parts), (filled) => keep(filled, options))
          : keep(draft, options)
      }),
  }
}
