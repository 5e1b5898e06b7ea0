/** `synod messages` over several partitions. */
import { expect } from "@effect/vitest"
import { Effect, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { Json } from "../../src/cli/output.ts"
import * as Messages from "../../src/cli/work/messages.ts"
import type { StoreCall } from "../../src/cli/work/Store.ts"
import { Account, accounts, at, crashAll, first, fourth, inCluster } from "./fixture.ts"

const said = (command: StoreCall<void>) =>
  Effect.gen(function* () {
    const error = yield* Effect.match(command, { onSuccess: () => [], onFailure: ({ message }) => [message] })
    return [...(yield* TestConsole.logLines).map((line) => JSON.parse(`${line}`)), ...error]
  }).pipe(Effect.provideService(Json, true), Effect.provide([Stdio.layerTest({}), TestConsole.layer], { local: true }))

inCluster("synod messages reaches all partitions, and names one that is missing", function* () {
  const [account, list] = [yield* Account.client, said(Messages.list(undefined, false, 9))]
  for (const to of [first, fourth]) yield* account(first).Tell({ to, text: "bad" })
  yield* Effect.sleep("1 second")
  const [near, far] = yield* list
  expect([near.receiver.key, far.receiver.key]).toEqual([first, fourth])
  expect(yield* said(Messages.retryAll("Account"))).toEqual([{ retried: 2 }])
  expect(yield* said(Messages.discard(undefined, far.id))).toEqual([{ discarded: 1 }])
  yield* at(1, crashAll)
  expect(yield* list).toMatchObject([{ id: near.id }, expect.stringContaining("partition 1: ")])
  expect(yield* said(Messages.purge("Account", JSON.stringify(first), true))).toEqual([
    { discarded: 1 },
    expect.stringMatching(/purge again later: partition 1: /),
  ])
}, { partitions: 2, services: [accounts(Account, { diesAt: "bad" })] })
