/** A deployed node follows the claims of its protocol, and makes up for rules that the protocol lacks. */
import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { type LogProtocol, Raft } from "@synod/synod/protocols"
import { summaryOf } from "../../src/cli/members.ts"
import type { Change } from "../../src/model/Reconfiguration.ts"
import { Members } from "../../src/replicated/mod.ts"
import { addressOf, type Program } from "../../src/testing/cluster/Site.ts"
import { founder, id, machines, simulate } from "./simulated.ts"

/** Raft that votes at once, whatever its disk has lost. */
const hasty: LogProtocol.LogProtocol = {
  ...Raft.raft,
  name: "hasty",
  disksThatMayBeLost: () => 0,
  engineOf: (options) => Raft.raft.engineOf({ ...options, founds: false, rejoin: false }),
}
const three: LogProtocol.LogProtocol = { ...Raft.raft, name: "three", sizes: { least: 3, most: 3 }, reads: "confirmed" }
const blind: LogProtocol.LogProtocol = { ...Raft.raft, name: "blind", reads: "none" }
const headed: LogProtocol.LogProtocol = { ...Raft.raft, name: "headed", failOver: false, firstLeader: 2 }
const protocols = [hasty, three, blind, headed]

const founders = (names: string, settings: Program["settings"]): Record<string, Program | undefined> =>
  Object.fromEntries(Array.from(names, (name) => [name, founder(name, names, { protocols, settings })]))

type Machines = Effect.Success<ReturnType<typeof machines>>

/** The last words of a command. */
const ask = ({ client }: Machines, change: Change) =>
  Stream.runCollect(Members.progress(change)).pipe(
    Effect.match({ onFailure: ({ message }) => message, onSuccess: (stages) => stages.at(-1)?.note }),
    Effect.provide(client("ab")),
  )

it.effect("founders that would vote at once wait until they have met all others, and only the first time", () =>
  simulate(Effect.gen(function* () {
    const all = founders("abc", { protocol: "hasty" })
    const programs: typeof all = { ...all, c: undefined }
    const { put, restart, site, status } = yield* machines(programs)
    expect(yield* status("a")).toMatchObject({ votes: false, leader: null })
    programs.c = all.c
    yield* restart("c")
    yield* put("a", "first")
    yield* site.crash(id("c"))
    yield* Effect.andThen(restart("a"), restart("b"))
    expect(yield* put("a", "second")).toEqual({ revision: 2 })
  })))

it.effect("a member of such a protocol that lost its disk has no vote until the operator follows its advice", () =>
  simulate(Effect.gen(function* () {
    const cluster = yield* machines(founders("abc", { protocol: "hasty" }))
    const { has, put, restart, site, status } = cluster
    // The first loss is in view 1, and the second in a later one.
    for (const key of ["first", "second"]) {
      yield* put("a", key)
      yield* Effect.andThen(site.loseDisk(id("c")), restart("c"))
      expect(yield* status("c")).toMatchObject({
        votes: false,
        warnings: [expect.stringContaining(`synod members replace c c=${addressOf("c")}`)],
      })
      yield* site.crash(id("b"))
      expect(yield* Effect.isSuccess(put("a", "without a quorum"))).toBe(false)
      yield* restart("b")
      yield* ask(cluster, { _tag: "Replace", old: id("c"), node: id("c"), address: addressOf("c") })
      expect(yield* status("c")).toMatchObject({ votes: true, warnings: [] })
      expect(yield* has("c", key)).toBe(true)
    }
  })))

it.effect("a leader that nobody can succeed is not told to wait for the others after it lost its disk", () =>
  simulate(Effect.gen(function* () {
    const fixed = { ...hasty, name: "fixed", failOver: false, firstLeader: 2 }
    const program = (name: string) => founder(name, "abc", { protocols: [fixed], settings: { protocol: "fixed" } })
    const { put, restart, site, status } = yield* machines({ a: program("a"), b: program("b"), c: program("c") })
    yield* put("a", "before")
    yield* Effect.andThen(site.loseDisk(id("c")), restart("c"))
    const { warnings } = yield* status("c")
    expect(warnings).toEqual([expect.stringContaining("synod members recover")])
    expect(warnings.join()).not.toContain("members replace")
  })))

it.effect.each<readonly [string, Program["settings"], string]>([
  ["a", { protocol: "three" }, "three works with exactly 3 members, not with 1"],
  ["abc", { protocol: "three", lease: "400 millis" }, "three holds no leases"],
  ["abc", { protocol: "blind" }, "blind claims no linearizable reads"],
])(
  "a node does not start against the claims of its protocol: %s, %o",
  ([names, settings, words]) =>
    simulate(
      Effect.map(machines(founders(names, settings)), ({ failures }) => expect(failures.get("a")).toContain(words)),
    ),
)

it.effect("a cluster does not change to a size that its protocol does not claim", () =>
  simulate(Effect.gen(function* () {
    const cluster = yield* machines(founders("abc", { protocol: "three" }))
    expect(yield* ask(cluster, { _tag: "Remove", node: id("c") })).toContain("exactly 3 members, not with 2")
    expect(yield* ask(cluster, { _tag: "Add", node: id("d"), address: addressOf("d") })).toContain("not with 4")
    yield* ask(cluster, { _tag: "Protocol", protocol: "raft" })
    yield* ask(cluster, { _tag: "Remove", node: id("c") })
    expect(yield* ask(cluster, { _tag: "Protocol", protocol: "three" })).toContain("not with 2")
  })))

it.effect("a cluster changes to a program's own protocol only if every node says that it can run it", () =>
  simulate(Effect.gen(function* () {
    const all = founders("abc", {})
    const programs: typeof all = { ...all, c: founder("c") }
    const cluster = yield* machines(programs)
    const to = (protocol: string) => ask(cluster, { _tag: "Protocol", protocol })
    expect(yield* to("blind")).toContain("blind claims no linearizable reads")
    expect(yield* to("headed")).toContain("c cannot run headed")
    yield* cluster.site.crash(id("c"))
    expect(yield* to("headed")).toContain("c may not know headed")
    expect(yield* to("raft")).toBe("the cluster runs raft")
    programs.c = all.c
    yield* cluster.restart("c")
    expect(yield* to("headed")).toBe("the cluster runs headed")
    expect(summaryOf(yield* Effect.provide(Members.list, cluster.client("a")))).toContain(
      "can lose 1 member, but not its leader,",
    )
  })))
