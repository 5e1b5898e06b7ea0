/** A node whose version differs from the leader's, as a caller by HTTP meets it. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "../../../src/mod.ts"
import { make } from "../../../src/services/http/mod.ts"
import { alone, requestOf } from "./fixture.ts"

const tillWith = (field: string) =>
  ReplicatedService.make("Till", {
    rpcs: RpcGroup.make(
      Rpc.make("Pay", { payload: { [field]: Schema.Int.check(Schema.makeFilter((amount) => amount > 0)) } }),
    ),
    state: Schema.Int,
    initial: 0,
    handlers: { Pay: (count) => Effect.succeed([count + 1, undefined]) },
  })

const answerTo = Effect.fnUntraced(function* (isDeploying: boolean, path: string, body: unknown) {
  const handle = yield* make({ readyMade: [], own: [tillWith("cents")], replica: { isDeploying: () => isDeploying } })
  const response = yield* Effect.promise(() => handle(requestOf(`POST /v1/services/${path}`, body)))
  return response.ok ? "done" : `${response.status} ${(yield* Effect.promise(() => response.json())).code}`
})

it.live("during a deploy, a payload that only the leader's version takes reaches the leader", () =>
  Effect.gen(function* () {
    expect(yield* answerTo(false, "Till/Pay", { euros: 1 })).toBe("400 BadPayload")
    expect(yield* answerTo(true, "Till/Pay", { euros: 1 })).toBe("done")
    expect(yield* answerTo(true, "Till/Pay", { pounds: 1 })).toBe("400 BadPayload")
  }).pipe(Effect.scoped, Effect.provide(alone([tillWith("euros")]))))

it.live("an unknown service and an unknown procedure have their codes", () =>
  Effect.gen(function* () {
    expect(yield* answerTo(false, "Tell/Pay", {})).toBe("404 NoService")
    expect(yield* answerTo(false, "Till/Play", {})).toBe("404 NoProcedure")
  }).pipe(Effect.scoped, Effect.provide(alone([tillWith("cents")]))))
