/** `synod serve` within this process, on real sockets and a real disk. */
import { expect, it } from "@effect/vitest"
import { Effect, References, Stream } from "effect"
import { serve } from "../../src/cli/serve.ts"
import { KeyValue, WebSocketClient } from "../../src/mod.ts"
import { Members } from "../../src/replicated/mod.ts"
import { temporaryDirectory } from "../storage/sqlite/fixture.ts"
import { platform } from "./inProcess.ts"
import { freePorts } from "./program.ts"

it.live("a node loads a ready-made variant by itself if its disk runs one, or has run one", () =>
  Effect.gen(function* () {
    const [directory, port] = [yield* temporaryDirectory, freePorts()]
    const common = { node: "a", members: `a=127.0.0.1:${port}:${port + 100}`, directory, secret: "x".repeat(32) }
    const client = WebSocketClient.layer({ urls: [`ws://127.0.0.1:${port + 100}`] })
    const whileServing = <A, E, R>(flags: object, use: Effect.Effect<A, E, R>) =>
      Effect.raceFirst(serve({ flags: { ...common, ...flags }, environment: {} }), Effect.provide(use, client))
    const changeTo = (protocol: string) => Stream.runDrain(Members.progress({ _tag: "Protocol", protocol }))
    yield* whileServing({ disk: "new", variants: "all" }, changeTo("primary-backup"))
    yield* whileServing({}, changeTo("raft"))
    const put = Effect.flatMap(KeyValue.client, ({ Put }) => Put({ key: "colour", value: "green" }))
    expect(yield* whileServing({}, put)).toEqual({ revision: 1 })
  }).pipe(Effect.provide(platform), Effect.provideService(References.MinimumLogLevel, "None")))
