/** `synod call`, which knows nothing of the service that it calls. */
import { expect, it } from "@effect/vitest"
import { Effect, Result, type Schema, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { call } from "../../src/cli/call.ts"
import { Json } from "../../src/cli/output.ts"
import { ReplicatedClient } from "../../src/mod.ts"
import { alone } from "../services/http/fixture.ts"
import { Theatre } from "../services/http/theatre.ts"
import { command } from "./inProcess.ts"

/** The exit code or the error, and what was printed. */
const synod = (procedure: string, payload: Schema.Json = null, idempotencyKey?: string) =>
  call({ service: "Theatre", procedure, payload, idempotencyKey }).pipe(
    Effect.catch(({ message }) => Effect.succeed(message)),
    Effect.flatMap((code) => Effect.map(TestConsole.logLines, (lines) => [code, ...lines])),
    Effect.provideService(Json, true),
    Effect.provide([Stdio.layerTest({}), TestConsole.layer], { local: true }),
  )

it.live("It finds out whether a procedure only reads, and prints its result or its typed error", () =>
  Effect.gen(function* () {
    const ada = { seat: "4A", guest: "Ada" }
    expect(yield* synod("Book", ada)).toEqual([0, "null"])
    expect(yield* synod("Seated")).toEqual([0, JSON.stringify([ada])])
    expect(yield* synod("Book", ada)).toEqual([2, `{"_tag":"SeatTaken","by":"Ada"}`])
    expect(yield* synod("Book", { seat: "4A" })).toEqual([
      expect.stringMatching(/does not match its Schema[^]*guest/),
    ])
    for (const _ of [1, 2]) expect(yield* synod("Donate", { cents: "5" }, "key")).toEqual([0, `"5"`])
    expect(yield* synod("Cook")).toEqual([expect.stringContaining(`"Cook"`)])
    expect(yield* synod("Burn")).toEqual([expect.stringContaining("Theatre.Burn died at the replicas")])
  }).pipe(Effect.provide(alone([Theatre]))))

it.live("It sends no call with a key while a node would ignore the key", () =>
  Effect.gen(function* () {
    const client = yield* ReplicatedClient
    const status = Effect.map(client.status, (nodes) =>
      nodes.map((node) => ({ ...node, status: Result.map(node.status, (status) => ({ ...status, rules: 1 })) })))
    const said = yield* Effect.provideService(synod("Donate", { cents: "5" }, "key"), ReplicatedClient, {
      ...client,
      status,
    })
    expect(said).toEqual([expect.stringContaining("too old for --idempotency-key")])
    expect(yield* synod("Donate", { cents: "1" })).toEqual([0, `"1"`])
  }).pipe(Effect.provide(alone([Theatre]))))

it("A payload that is not JSON is refused with an example", async () => {
  const { code, err } = await command("call", "Theatre", "Book", "{seat:4A}", "--nodes", "127.0.0.1:1")
  expect([code, err]).toEqual([1, expect.stringContaining("JSON in single quotes")])
})
