/** The requests for its log that a node refuses. test/cli/backup has those that it answers. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import * as MemoryLog from "../../../src/protocols/log/client/memory.ts"
import { route } from "../../../src/serve/backup/following.ts"
import { origin } from "./fixture.ts"

const byzantine = { faulty: 1, suspect: () => Effect.void, isSnapshotDue: () => false, dissent: () => undefined }

it.effect.each([
  { method: "GET", query: "archive=a&from=0", status: 200 },
  { method: "GET", query: "archive=a&from=0", status: 403, more: { byzantine } },
  { method: "GET", query: "archive=a&from=-1", status: 400 },
  { method: "POST", query: "archive=%22&from=0&untilMs=0&gaps=0", status: 400 },
  { method: "PUT", query: "archive=a&from=0", status: 405 },
])("$method $query gets $status", ({ method, more, query, status }) =>
  Effect.gen(function* () {
    const log = { ...yield* MemoryLog.make(origin.node), ...more }
    const handler = yield* route(log, () => origin.cluster, () => expect.unreachable())
    const request = new Request(`http://localhost/v1/backup/log?${query}`, { method })
    expect((yield* Effect.promise(() => handler(request))).status).toBe(status)
  }))
