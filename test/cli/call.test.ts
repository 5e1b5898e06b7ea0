/** `synod call`, which knows nothing of the service that it calls. */
import { expect, it } from "@effect/vitest"
import { Effect, Layer, References, Result, type Schema, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import { call } from "../../src/cli/call.ts"
import { Json } from "../../src/cli/output.ts"
import { ReplicatedClient } from "../../src/mod.ts"
import { inbox, room } from "../actors/fixture.ts"
import { deployed } from "../serve/fixture.ts"
import { alone } from "../services/http/fixture.ts"
import { Theatre } from "../services/http/theatre.ts"
import { command } from "./inProcess.ts"
import { freePorts, temporaryDirectory } from "./program.ts"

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

it.live("It calls the actor with the key in --actor, and says so if the key is missing", () =>
  Effect.gen(function* () {
    const [directory, port] = [temporaryDirectory(), freePorts()]
    const settings = { node: "a", members: `a=127.0.0.1:0:${port}`, secret: "a secret that is long enough", directory }
    yield* Layer.build(deployed({ ...settings, disk: "new" }, { services: [room(), inbox()] }))
    const onInbox = (...args: ReadonlyArray<string>) =>
      Effect.promise(() => command("call", "Inbox", ...args, "--nodes", `127.0.0.1:${port}`, "--json"))
    expect(yield* onInbox("Put", '{"text":"a"}', "--actor", "ann")).toMatchObject({ code: 0 })
    expect(yield* onInbox("Put", '{"key":"ann","payload":{"text":"b"}}')).toMatchObject({ code: 0 })
    expect(yield* onInbox("Texts", "--actor", '"ann"')).toMatchObject({ code: 0, out: '["a","b"]' })
    for (const args of [["Put", '{"text":"c"}'], ["Texts"]]) {
      expect(yield* onInbox(...args)).toMatchObject({ code: 1, err: expect.stringMatching(/key \(string\).*--actor/) })
    }
    expect((yield* onInbox("Texts", "--actor", "42")).err).toContain(`--actor '"42"'`)
    expect((yield* onInbox("Put", "{}", "--actor", "ann")).err).toMatch(/does not match its Schema.*text/)
  }).pipe(Effect.provideService(References.MinimumLogLevel, "None")))
