/** The leader offers jobs to the workers one by one, which takes time in a burst. */
import { expect } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, Job } from "@synod/synod"
import { busyFor } from "@synod/synod/testing"
import { inCluster } from "../fixture.ts"

const seen = { checkMs: 0, mails: 0 }

const Costly = Schema.Int.check(Schema.makeFilter(() => void busyFor(seen.checkMs)))
const Export = Job.make("Export", { payload: Costly, concurrency: 1, run: () => Effect.never })
const Mail = Job.make("Mail", { payload: Schema.Null, run: () => Effect.sync(() => void seen.mails++) })

const Mailer = Actor.make("Mailer", { rpcs: RpcGroup.make(Rpc.make("Export"), Rpc.make("Mail")) })
const mailer = Actor.implement(Mailer, {
  uses: [Export, Mail],
  handlers: {
    *Export() {
      for (let number = 0; number < 500; number++) yield* Export.enqueue(number)
      seen.checkMs = 10
    },
    Mail: () => Mail.enqueue(null),
  },
})

inCluster("a job does not wait for its actor's burst of jobs with another name", function* () {
  const client = (yield* Mailer.client)()
  yield* Effect.andThen(client.Export(), client.Mail())
  yield* Effect.sleep("1 second")
  expect(seen.mails).toBe(1)
}, { services: [mailer] })
