/** A node whose program lacks a protocol that its disk or its cluster needs. */
import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { PrimaryBackup } from "@synod/synod/protocols"
import { Members } from "../../src/replicated/mod.ts"
import { founder, machines, simulate } from "./simulated.ts"

const knowing = (node: string) => founder(node, "abc", { protocols: [PrimaryBackup.primaryBackup] })
const changeTo = (protocol: string) => Stream.runDrain(Members.progress({ _tag: "Protocol", protocol }))

it.effect("a node names the protocol that its disk runs, or has run before", () =>
  simulate(Effect.gen(function* () {
    const programs = { a: knowing("a"), b: knowing("b"), c: knowing("c") }
    const { client, failures, restart } = yield* machines(programs)
    for (const [protocol, verb] of [["primary-backup", "runs"], ["raft", "has run"]] as const) {
      yield* Effect.andThen(Effect.provide(changeTo(protocol), client("abc")), Effect.sleep("1 second"))
      programs.c = founder("c")
      yield* restart("c")
      expect(failures.get("c")).toContain(`${verb} "primary-backup", which this program does not know. For node c`)
      programs.c = knowing("c")
      yield* restart("c")
    }
  })))

it.effect("a refused change names the node that lacks the protocol, whichever node is asked", () =>
  simulate(Effect.gen(function* () {
    const { client, on } = yield* machines({ a: knowing("a"), b: knowing("b"), c: founder("c") })
    for (const node of "abc") {
      const { message } = yield* Effect.flip(on(node)(changeTo("primary-backup")))
      expect(message).toContain("c cannot run primary-backup")
    }
    const { message } = yield* Effect.flip(Effect.provide(changeTo("ratf"), client("abc")))
    expect(message).toContain("Did you mean raft?")
  })))
