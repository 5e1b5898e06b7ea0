/** The long answers of one client do not keep the calls of others out. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { Transaction } from "../../../src/mod.ts"
import type { ReplicatedLogService } from "../../../src/protocols/ReplicatedLog.ts"
import * as ReplicatedClient from "../../../src/connect/ReplicatedClient.ts"
import { memory } from "../../../src/replicated/client/Transport.ts"
import { standard } from "../../../src/replicated/machine/limits.ts"
import { replicaOn, self, world } from "../fixture.ts"
import { ScriptedClient } from "../ScriptedClient.ts"
import { Texts } from "../texts.ts"

/** It has room for three and a half texts. */
const smallOn = Effect.fnUntraced(function* (log: ReplicatedLogService) {
  const replica = yield* replicaOn(log, { services: [Texts], limits: { ...standard, answersLength: 3.5 * 2 ** 20 } })
  return { replica, client: yield* ReplicatedClient.make([memory(self, replica)]) }
})

const set = (answers: number) => ({ count: 1, answers, publishes: 0 })
const call = (answers: number) => ({ service: "Texts", procedure: "Set", payload: set(answers) })

world("idle sessions whose answers fill the room give way to another", (log) =>
  Effect.gen(function* () {
    const { client, replica } = yield* smallOn(log)
    const idle = new ScriptedClient(replica)
    const [largest, other] = [yield* idle.open, yield* idle.open]
    yield* idle.call(largest, 0, "Texts.Set", set(3))
    yield* idle.call(other, 0, "Texts.Set", set(2))
    expect(yield* client.call(call(0))).toMatchObject({ _tag: "Success" })
    expect([yield* idle.keepAlive(largest), yield* idle.keepAlive(other)]).toMatchObject([
      { _tag: "NoSession" },
      { _tag: "Answered" },
    ])
  }))

world("a client lets the replicas forget a long answer if it makes no further call", (log) =>
  Effect.gen(function* () {
    const { client } = yield* smallOn(log)
    const sessionsAfter = (answers: number) =>
      client.call(call(answers)).pipe(Effect.andThen(Effect.sleep("1 second")), Effect.andThen(client.status))
    expect(yield* sessionsAfter(1)).toMatchObject([{ status: { success: { sessions: 0 } } }])
    expect(yield* sessionsAfter(0)).toMatchObject([{ status: { success: { sessions: 1 } } }])
  }))

world(
  "a call whose answer cannot be kept is rejected, also in a transaction, and changes nothing",
  (log) =>
    Effect.gen(function* () {
      const { client } = yield* smallOn(log)
      const { Count, Set } = yield* Effect.provideService(Texts.client, ReplicatedClient.ReplicatedClient, client)
      const tooLarge = { _tag: "Rejected", code: "TooLarge", problem: expect.stringContaining("at most 3670016") }
      expect(yield* Effect.flip(Set(set(4)))).toMatchObject(tooLarge)
      expect(yield* Effect.flip(Transaction.run(Set(set(4))))).toMatchObject(tooLarge)
      expect(yield* Count()).toBe(0)
    }),
)

world(
  "long answers leave room for the keys of short ones, and their calls still take effect once",
  (log) =>
    Effect.gen(function* () {
      const { client } = yield* smallOn(log)
      const withKey = (idempotencyKey: string, answers: number) => client.call({ ...call(answers), idempotencyKey })
      for (const key of ["first", "second", "first"]) expect((yield* withKey(key, 2))._tag).toBe("Success")
      expect(yield* Effect.flip(withKey("second", 2))).toMatchObject({ _tag: "Rejected", code: "TooLarge" })
      expect((yield* withKey("short", 0))._tag).toBe("Success")
    }),
)
