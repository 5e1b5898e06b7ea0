import { describe, expect, it } from "@effect/vitest"
import { Clock, Context, Effect, Exit, Fiber, Layer, Scope } from "effect"
import { ProcessGroup } from "../../../src/mod.ts"
import * as LocalReplica from "../LocalReplica.ts"
import { Chat, later, member, start, test, Text } from "./fixture.ts"

const process = Effect.map(Effect.context<ProcessGroup.Process>(), Context.omit(Scope.Scope))
const failureOf = Effect.flip<unknown, ProcessGroup.JoinError | ProcessGroup.AskError, never>

describe("After closing", () => {
  test("a layer, every call of its members fails without the advice to join again, and so does a join", function* () {
    const scope = yield* Scope.make()
    const a = yield* Scope.provide(start(), scope)
    const context = yield* a.run(process)
    const enlist = Effect.provideContext(Text.enlist(), context)
    const { askAll, lost, send, state, view } = yield* enlist
    yield* Scope.close(scope, Exit.void)
    for (const call of [lost, state, view, send(""), askAll("")]) {
      expect((yield* failureOf(call)).message).toMatch(/is closed: keep the layer and its client open/)
    }
    expect(yield* Effect.flip(enlist)).toMatchObject({ _tag: "Unavailable", problem: "ProcessGroup.layer is closed" })
  })

  test("a layer, a join that was waiting for its lease fails", function* () {
    const scope = yield* Scope.make()
    const a = yield* Scope.provide(start(), scope)
    const context = yield* a.run(process)
    yield* a.speaks.close
    const joining = yield* later(Effect.flip(Effect.scoped(Effect.provideContext(Chat.enlist(), context))))
    yield* Effect.andThen(Scope.close(scope, Exit.void), a.speaks.open)
    expect((yield* Fiber.join(joining)).message).toContain("is closed")
  })

  it.effect("a client, its members fail in the same way, and so does a join", () =>
    Effect.scoped(Effect.gen(function* () {
      const scope = yield* Effect.scope
      const [context, { lost }] = yield* LocalReplica.run([ProcessGroup.service], () =>
        Effect.gen(function* () {
          const context = yield* Layer.buildWithScope(ProcessGroup.layer(), scope)
          return [context, yield* Chat.enlist().pipe(Effect.provideContext(context), Scope.provide(scope))] as const
        }))
      expect((yield* Effect.flip(lost)).message).toContain("its client is closed: keep the layer and its client open")
      expect((yield* Effect.flip(Effect.provideContext(Chat.enlist(), context)))._tag).toBe("Unavailable")
    })))

  test("a scope, a join in it fails and leaves no member behind", function* () {
    const a = yield* start()
    yield* a.leave
    expect((yield* Effect.flip(a.run(Chat.enlist()))).message).toContain("its scope is closed")
    expect(yield* Effect.delay(Chat.members, 10)).toEqual([])
  })

  test("a scope in an outage, the program goes on within a second, and the member leaves later", function* () {
    const a = yield* member(Chat.enlist())
    yield* Effect.andThen(a.speaks.close, a.leave)
    expect(yield* Clock.currentTimeMillis).toBe(1000)
    yield* a.speaks.open
    expect(yield* Effect.delay(Chat.members, 10)).toEqual([])
  })
})
