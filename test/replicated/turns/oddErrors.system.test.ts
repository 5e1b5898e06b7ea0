import { expect, it } from "@effect/vitest"
import { Data, Effect, References, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { Actor, ReadOnly } from "@synod/synod"
import { TestCluster } from "@synod/synod/testing"

class ApiError extends Data.TaggedError("ApiError")<{ readonly message: never }> {}

const fail = (): never => {
  throw new Error("no response")
}

const revoked = () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  return proxy
}

/** Each value, and a part of the defect that a caller gets for it. */
const errors: Record<string, readonly [() => unknown, string]> = {
  "a list as its message": [() => Object.assign(new Error(), { message: ["name is empty"] }), "name is empty"],
  "an object as its message": [() => Object.assign(new Error(), { message: { code: "E42" } }), "E42"],
  "no message": [() => Object.assign(new Error(), { message: undefined }), "undefined"],
  "null as its message": [() => new ApiError({ message: null as never }), "null"],
  "a message that throws": [() => Object.defineProperty(new Error(), "message", { get: fail }), "cannot be printed"],
  "a name that throws": [() => Object.defineProperty(new Error("odd"), "name", { get: fail }), "odd"],
  "a cause that throws": [() => Object.defineProperty(new Error("odd"), "cause", { get: fail }), "odd"],
  "no prototype": [() => Object.assign(Object.create(null), { code: "E42" }), "E42"],
  "a revoked proxy around it": [revoked, ""],
}

const payload = { kind: Schema.String, how: Schema.String }

const Shop = Actor.make("Shop", {
  key: Schema.String,
  rpcs: RpcGroup.make(
    Rpc.make("Write", { payload }),
    Rpc.make("Read", { payload }).annotate(ReadOnly, true),
    Rpc.make("Later", { payload }),
    Rpc.make("Count", { success: Schema.Int }),
  ),
})

const raise = ({ how, kind }: { kind: string; how: string }) => {
  const error = errors[kind]![0]()
  if (how === "throw") throw error
  return how === "die" ? Effect.die(error) : Effect.fail(error as never)
}

const server = Actor.implement(Shop, {
  state: Schema.Int,
  initial: 0,
  handlers: {
    Write: raise,
    Read: raise,
    Later: (each, shop) =>
      Effect.all([
        Shop.send(`${each.how} by message`).Write(each),
        shop.timer(each.how, { after: "10 millis" }).Write(each),
        Shop.send("healthy").Count(),
      ], { discard: true }),
    Count: (_, shop) => shop.update((count) => count + 1),
  },
})

const defectOf = (call: Effect.Effect<unknown, unknown>) =>
  Effect.catchDefect(Effect.as(call, "no defect"), (defect) => Effect.succeed(`died: ${defect}`))

for (const [kind, [, text]] of Object.entries(errors)) {
  it.effect(`an error with ${kind} costs only the run that raises it`, () =>
    Effect.gen(function* () {
      const at = yield* Shop.client
      for (const how of ["throw", "die", "fail"]) {
        const expected = expect.stringMatching(how === "fail" ? "^died: " : `^died: [^]*${text}`)
        expect(yield* defectOf(at("odd").Write({ kind, how }))).toEqual(expected)
        expect(yield* defectOf(at("odd").Read({ kind, how }))).toEqual(expected)
        yield* at("odd").Later({ kind, how })
      }
      yield* Effect.sleep("1 second")
      expect(yield* at("healthy").Count()).toBe(4)
    }).pipe(
      Effect.provide(TestCluster.layer({ services: [server] })),
      Effect.provideService(References.MinimumLogLevel, "None"),
    ))
}
