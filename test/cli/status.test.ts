/** What `synod status` and `synod members` say about deployed nodes after an operator's changes and accidents. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, type Layer, Stdio } from "effect"
import { TestConsole } from "effect/testing"
import * as Members from "../../src/cli/members.ts"
import { status } from "../../src/cli/status.ts"
import { atClientPort } from "../../src/replicated/client/Discovery.ts"
import { ReplicatedClient } from "../../src/replicated/mod.ts"
import * as Site from "../../src/testing/cluster/Site.ts"
import { founder, id, ids, machines, simulate } from "../serve/simulated.ts"

/** Runs a command, and returns all that it prints, with any error last. */
const output = <E extends Error>(
  command: Effect.Effect<unknown, E, ReplicatedClient | Stdio.Stdio>,
  client: Layer.Layer<ReplicatedClient>,
) =>
  Effect.gen(function* () {
    const error = yield* Effect.match(command, { onSuccess: () => [], onFailure: ({ message }) => [message] })
    return [...yield* TestConsole.logLines, ...yield* TestConsole.errorLines, ...error].join("\n")
  }).pipe(Effect.provide([client, Stdio.layerTest({}), TestConsole.layer]))

const three = Effect.suspend(() => machines({ a: founder("a"), b: founder("b"), c: founder("c") }))

/** Founder c loses its disk before b has started. Only a has heard from both, so b and c wait for each other. */
const stuckFounders = Effect.gen(function* () {
  const programs: Parameters<typeof machines>[0] = { a: founder("a"), b: undefined, c: founder("c") }
  const cluster = yield* machines(programs)
  yield* cluster.site.loseDisk(id("c"))
  programs["b"] = founder("b")
  yield* Effect.forEach("cb", cluster.restart)
  return cluster
})

describe("synod status", () => {
  it.effect("says below the table why a node gives no answer", () =>
    simulate(Effect.gen(function* () {
      const { client, site } = yield* three
      yield* site.crash(id("c"))
      expect(yield* output(status, client("abc"))).toMatch(/\| leader +\|.*\| no answer +\| (\S+)[ |]+\n\n\1: \w/s)
    })))

  it.effect("lists a removed node that it was given for as long as that node runs", () =>
    simulate(Effect.gen(function* () {
      const { client, site } = yield* three
      yield* output(Members.change({ _tag: "Remove", node: id("c") }), client("abc"))
      const following = (hosts: string) =>
        ReplicatedClient.layer(Array.from(hosts, (host) => site.reach(Site.clientPortOf(host))), {
          transportTo: atClientPort(site.reach),
        })
      const said = yield* output(status, following("c"))
      expect(said.match(/^\| [abc] /gm)).toEqual(["| a ", "| b ", "| c "])
      expect(said).toMatch(/^\| c .*\| removed /m)
      expect(said).toContain("c: this node was removed")
      yield* site.crash(id("c"))
      expect(yield* output(status, following("ac"))).not.toContain(Site.clientPortOf("c"))
    })))

  it.effect("says that the majority is gone, but not of nodes that it merely cannot reach", () =>
    simulate(Effect.gen(function* () {
      const { client, site } = yield* three
      const without = (node: string) => Effect.andThen(site.crash(id(node)), Effect.sleep("5 seconds"))
      yield* without("c")
      expect(yield* output(status, client("a"))).not.toContain("majority")
      yield* without("b")
      expect(yield* output(status, client("abc"))).toMatch(/^No majority of the 3 members .* reconnect b, c\./m)
    })))

  it.effect("does not advise to start nodes that run, but belong to two clusters", () =>
    simulate(Effect.gen(function* () {
      const { client } = yield* machines({ a: founder("a", "a"), b: founder("b", "b") })
      const said = yield* output(status, client("ab"))
      expect(said).not.toMatch(/start them|no answer/)
      expect(said).toMatch(/2 nodes run, but none can be used, for the reasons above$/)
    })))

  it.effect("tells founders to start over if one has lost its disk before the cluster began", () =>
    simulate(Effect.gen(function* () {
      const said = yield* output(status, (yield* stuckFounders).client("abc"))
      expect(said).toMatch(/^b, c have no vote, and no member holds any data\..*--disk new/m)
      expect(said).not.toContain("recover")
    })))
})

describe("synod members", () => {
  it.effect("does not call empty nodes in sync while there is no leader to learn from", () =>
    simulate(Effect.gen(function* () {
      const { client, put, site } = yield* three
      yield* put("a", "key")
      yield* Effect.forEach(ids("bc"), site.loseDisk)
      yield* Effect.forEach(ids("bc"), site.restart, { concurrency: "unbounded" })
      yield* Effect.sleep("5 seconds")
      const said = yield* output(Members.list, client("abc"))
      expect(said).toMatch(/\| b .*no vote yet +\| catching up.*\n\| c .*no vote yet +\| catching up/)
    })))

  it.effect("is answered by a founder that has got its vote, although there has never been a leader", () =>
    simulate(Effect.gen(function* () {
      const said = yield* output(Members.list, (yield* stuckFounders).client("abc"))
      expect(said).toContain("b has no vote yet, and c has no vote yet")
    })))

  it.effect("remove says so if it knows no such node, and suggests one that is close", () =>
    simulate(Effect.gen(function* () {
      const { client } = yield* three
      const remove = (node: string) => output(Members.change({ _tag: "Remove", node: id(node) }), client("abc"))
      expect(yield* remove("cc")).toMatch(/^done.*No node cc was listed, so nothing was removed. Did you mean c\?$/)
      expect(yield* remove("z")).toMatch(/^done.*No node z was listed, so nothing was removed$/)
      expect(yield* remove("c")).toMatch(/the members are a, b$/)
    })))
})
