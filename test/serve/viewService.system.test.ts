/** What an operator sees of a view service that is misspelled, down or wiped. */
import { expect, it } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { PrimaryBackup } from "@synod/synod/protocols"
import { summaryOf } from "../../src/cli/members.ts"
import type { Change } from "../../src/model/Reconfiguration.ts"
import { Members } from "../../src/replicated/mod.ts"
import { clientPortOf } from "../../src/testing/cluster/Site.ts"
import { founder, id, machines, simulate } from "./simulated.ts"

const viewService = clientPortOf("v")
const v = founder("v", "v", { settings: { serves: "views", cluster: "views" } })

const member = (node: string, protocol: string, settings: object = { viewService }) =>
  founder(node, "abc", { protocols: [PrimaryBackup.primaryBackup], settings: { protocol, ...settings } })

const all = (protocol: string) => ({ ...Object.fromEntries(Array.from("abc", (n) => [n, member(n, protocol)])), v })

const change = (asked: Change) => Stream.runDrain(Members.progress(asked))
const toService = change({ _tag: "Protocol", protocol: "primary-backup-view-service" })

it.effect("a cluster changes to a view service only once every member reaches it", () =>
  simulate(Effect.gen(function* () {
    const programs = { ...all("raft"), c: member("c", "raft", { viewService: clientPortOf("typo") }) }
    const { client, put, restart } = yield* machines(programs)
    const { message } = yield* Effect.flip(Effect.provide(toService, client("abc")))
    expect(message).toContain(
      `the change is refused: c gets no answer from the view service at ${clientPortOf("typo")}`,
    )
    programs.c = member("c", "raft")
    yield* restart("c")
    yield* Effect.provide(toService, client("abc"))
    yield* put("c", "after")
  })))

it.effect("while the view service is down, the status says so, and the members stay as they are", () =>
  simulate(Effect.gen(function* () {
    const { client, put, site, status } = yield* machines(all("primary-backup"))
    expect((yield* status("b")).warnings).toEqual([])
    yield* Effect.andThen(site.crash(id("v")), Effect.sleep("5 seconds"))
    expect((yield* status("b")).warnings).toEqual([expect.stringContaining('the setting "viewService"')])
    const refusal = yield* Effect.flip(Effect.provide(change({ _tag: "Remove", node: id("c") }), client("abc")))
    expect(refusal.message).toContain("gets no answer from the view service")
    yield* put("b", "still served")
  })))

it.effect("a group whose view service has lost its disks says so, and the cure works", () =>
  simulate(Effect.gen(function* () {
    const programs = { ...all("primary-backup"), w: undefined }
    const { client, put, restart, site, status } = yield* machines(programs)
    yield* site.crash(id("v"))
    const w = { ...founder("w", "w"), settings: { ...founder("w", "w").settings, serves: "views", cluster: "views" } }
    const { leader } = yield* status("a")
    const backup = leader === "c" ? "b" : "c"
    Object.assign(programs, { w, [backup]: member(backup, "primary-backup", { viewService: clientPortOf("w") }) })
    yield* Effect.andThen(restart("w"), restart(backup))
    expect((yield* status(backup)).warnings).toEqual([expect.stringContaining("synod protocol primary-backup")])
    yield* Effect.provide(change({ _tag: "Protocol", protocol: "primary-backup" }), client("abc"))
    for (const node of "abc") {
      Object.assign(programs, { [node]: member(node, "primary-backup", { viewService: clientPortOf("w") }) })
      yield* restart(node)
    }
    yield* Effect.provide(toService, client("abc"))
    yield* put("a", "after")
    expect((yield* status(backup)).warnings).toEqual([])
  })))

it.effect("synod members says that a group without a primary serves nothing", () =>
  simulate(Effect.gen(function* () {
    const { client } = yield* machines({ ...all("primary-backup"), v: undefined })
    expect(summaryOf(yield* Effect.provide(Members.list, client("abc")))).toContain("No leader is known")
  })))

it.effect("a founder without the view service is told of that setting, and how to begin again", () =>
  simulate(Effect.gen(function* () {
    const programs = { ...all("primary-backup"), c: member("c", "primary-backup", {}) }
    const { failures, restart, status } = yield* machines(programs)
    expect((yield* status("c")).warnings.join()).toContain('give all nodes the same "viewService"')
    programs.c = member("c", "primary-backup")
    yield* restart("c")
    expect(failures.get("c")).toMatch(/without the setting "viewService".*never voted.*--disk new/)
  })))
