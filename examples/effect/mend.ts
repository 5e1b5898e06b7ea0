/** Retries the orders that have failed, and deletes the mails that were given up a week ago. */
import { Config, Console, Duration, Effect } from "effect"
import * as Synod from "@synod/synod/effect"

const mend = Effect.gen(function* () {
  const workflows = yield* Synod.Workflows.client
  const { executions } = yield* workflows.List({ workflow: "Order", state: "failed", limit: 100 })
  for (const { id, lastError, workflow } of executions) {
    yield* Console.log(`retrying ${id} after: ${lastError}`)
    yield* workflows.Retry({ workflow, id })
  }

  const queues = yield* Synod.Queues.client
  const old = { queue: "mails", state: "failed", olderThanMs: Duration.toMillis("7 days") } as const
  yield* Effect.repeat(queues.Purge(old), { while: ({ hasMore }) => hasMore })
})

const nodes = Effect.runSync(
  Config.withDefault(Config.String("SYNOD_NODES"), "localhost:7201,localhost:7202,localhost:7203"),
)
const urls = nodes.split(",").map((node) => `ws://${node}`)

await Effect.runPromise(Effect.provide(mend, Synod.Group.layerClient({ urls })))
