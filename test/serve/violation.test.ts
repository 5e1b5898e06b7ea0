/** A deployed node whose protocol violates an invariant. */
import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { expect, it } from "@effect/vitest"
import { Context, Deferred, Effect, FileSystem, Layer, References } from "effect"
import { KeyValue, ReplicatedClient } from "../../src/mod.ts"
import { LogProtocol } from "../../src/protocols/log/mod.ts"
import { makeReplica, raft } from "../../src/protocols/raft/mod.ts"
import { rulesOf } from "../../src/protocols/raft/rules.ts"
import { invariant } from "../../src/role/mod.ts"
import type { Server } from "../../src/serve/mod.ts"
import { meddling } from "../protocols/log/meddle.ts"
import { deployed } from "./fixture.ts"

it.live("A node stops at the first violation, and names the invariant and the cure, but none of its data", () =>
  Effect.gen(function* () {
    let violations = 0
    const picky = meddling(makeReplica)((handle, state, stimulus, situation) => {
      const isGreen = JSON.stringify(stimulus).includes("green")
      if (isGreen) violations++
      invariant(!isGreen, "a colour was proposed")
      return handle(state, stimulus, situation)
    })
    const protocols = [LogProtocol.make({ ...raft, name: "picky", rulesOf, makeReplica: picky })]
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
