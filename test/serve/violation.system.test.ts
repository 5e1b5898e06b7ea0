/** A deployed node whose protocol violates an invariant. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Context, Deferred, Effect, FileSystem, Layer, References } from "effect"
import { KeyValue, ReplicatedClient } from "../../src/mod.ts"
import { LogProtocol } from "../../src/protocols/log/mod.ts"
import { makeReplica, typed } from "../../src/protocols/raft/layer.ts"
import { invariant } from "../../src/role/mod.ts"
import { type Server, Version } from "../../src/serve/mod.ts"
import { meddling } from "../protocols/log/meddle.ts"
import { deployed } from "./fixture.ts"
import { founder, machines, simulate } from "./simulated.ts"

/** Raft with an invariant that the word "green" violates. */
const pickyRaft = (onViolation = () => {}) => {
  const picky = meddling(makeReplica)((handle, state, stimulus, context) => {
    const isGreen = JSON.stringify(stimulus).includes("green")
    if (isGreen) onViolation()
    invariant(!isGreen, "a colour was proposed")
    return handle(state, stimulus, context)
  })
  return LogProtocol.make({ ...typed, name: "picky", makeReplica: picky })
}

it.live("A node stops at the first violation, and names the invariant and the cure, but none of its data", () =>
  Effect.gen(function* () {
    let violations = 0
    const protocols = [pickyRaft(() => violations++)]
    const directory = yield* (yield* FileSystem.FileSystem).makeTempDirectoryScoped()
    const settings = {
      node: "a",
      members: "a=127.0.0.1:0:0",
      secret: "x".repeat(32),
      disk: "new",
      protocol: "picky",
      directory,
    }
    const failure = yield* Deferred.make<Server.ServerFailed>()
    const onFailure = (error: Server.ServerFailed) => Effect.asVoid(Deferred.succeed(failure, error))
    const client = Context.get(yield* Layer.build(deployed(settings, { protocols, onFailure })), ReplicatedClient)
    const store = yield* Effect.provideService(KeyValue.client, ReplicatedClient, client)
    yield* Effect.forkScoped(store.Put({ key: "colour", value: "green" }))

    const { message } = yield* Deferred.await(failure)
    expect(message).toMatch(
      /node "a" stopped: \w+@a violated an invariant on the message Propose: a colour was proposed\./,
    )
    expect(message).toContain("replace the node")
    expect(message).not.toContain("green")
    expect(violations).toBe(1)
  }).pipe(Effect.provide(NodeFileSystem.layer), Effect.provideService(References.MinimumLogLevel, "None")))

it.effect("A node does not start again after a violation, until it runs another version", () =>
  simulate(Effect.gen(function* () {
    const picky = { protocols: [pickyRaft()], settings: { protocol: "picky" } }
    const programs = { a: founder("a", "a", picky) }
    const { failures, has, put, restart } = yield* machines(programs)
    yield* put("a", "before")
    yield* Effect.andThen(Effect.ignore(put("a", "colour", "green")), Effect.sleep("1 second"))
    expect(failures.get("a")).toContain("a colour was proposed")

    failures.clear()
    yield* restart("a")
    expect(failures.get("a")).toMatch(/must not run on its disk.*a colour was proposed.*--disk replaced/)
    expect(failures.get("a")).toMatch(/a corrected program, in place of [\d.]+ \(build [\da-f]{12}\)/)

    failures.clear()
    programs.a = founder("a", "a", { ...picky, references: Context.make(Version, "corrected") })
    yield* restart("a")
    expect([failures.size, yield* has("a", "before")]).toEqual([0, true])
  })))
