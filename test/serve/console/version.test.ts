/** The version of a service's data, by which the console learns of changes. */
import { expect, it } from "@effect/vitest"
import { Deferred, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import type { StateMachine } from "../../../src/replicated/machine/StateMachine.ts"
import { DataVersions } from "../../../src/replicated/replica/reads/DataVersions.ts"
import { make } from "../../../src/services/http/mod.ts"
import { KeyValue } from "../../../src/services/keyvalue/mod.ts"
import { alone } from "../../services/http/fixture.ts"

/** A machine that counts how often its records are looked at. */
const replica = () => {
  const records = new Map<string, object>()
  const machine = { batches: 0, looks: 0, records: { get: (name: string) => (machine.looks++, records.get(name)) } }
  const versions = new DataVersions(machine as unknown as StateMachine)
  const write = (service: string) => {
    machine.batches++
    records.set(service, { data: {} })
    versions.advanced()
  }
  const wait = (after: number) => Effect.forkChild(versions.await("Shop", after), { startImmediately: true })
  return { machine, versions, wait, write }
}

it.effect("a wait outlasts the changes of other services, and ends after 20 seconds with the same version", () =>
  Effect.gen(function* () {
    const { versions, wait, write } = replica()
    write("Shop")
    const version = yield* versions.await("Shop", -1)
    const waiting = yield* wait(version)
    write("Other")
    yield* TestClock.adjust(19_999)
    expect(waiting.pollUnsafe()).toBeUndefined()
    yield* TestClock.adjust(1)
    expect(yield* Fiber.join(waiting)).toBe(version)
  }))

it.effect("a wait that was answered or given up costs nothing more", () =>
  Effect.gen(function* () {
    const { machine, wait, write } = replica()
    const [answered, abandoned] = [yield* wait(0), yield* wait(100)]
    write("Shop")
    expect(yield* Fiber.join(answered)).toBe(1)
    yield* Fiber.interrupt(abandoned)
    machine.looks = 0
    write("Shop")
    expect(machine.looks).toBe(0)
  }))

it.live("a request that is aborted ends its wait", () =>
  Effect.gen(function* () {
    const [began, ended] = [yield* Deferred.make<number>(), yield* Deferred.make<void>()]
    const dataVersion = (_: string, after: number) =>
      Deferred.succeed(began, after).pipe(
        Effect.andThen(Effect.never),
        Effect.ensuring(Deferred.succeed(ended, undefined)),
      )
    const handle = yield* make({ readyMade: [], own: [], replica: { dataVersion } })
    const client = new AbortController()
    const response = handle(new Request("http://synod/v1/tables/KeyValue/version?after=7", { signal: client.signal }))
    expect(yield* Deferred.await(began)).toBe(7)
    client.abort()
    yield* Deferred.await(ended)
    expect((yield* Effect.promise(() => response)).ok).toBe(false)
  }).pipe(Effect.scoped, Effect.provide(alone([KeyValue]))))
