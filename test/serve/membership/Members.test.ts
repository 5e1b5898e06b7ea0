import * as NodeFileSystem from "@effect/platform-node-shared/NodeFileSystem"
import { describe, expect, it } from "@effect/vitest"
import { Effect, Exit, FileSystem, Result } from "effect"
import * as Membership from "../../../src/model/Membership.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Members } from "../../../src/serve/membership/Members.ts"
import { sqliteLayer } from "../../../src/serve/ServerDisk.ts"
import { load } from "../../../src/serve/settings/load.ts"
import { Storage, StorageError } from "../../../src/storage/mod.ts"
import { SqliteDisk } from "../../../src/storage/sqlite/mod.ts"
import { set } from "../../storage/model.ts"
import { membersOf } from "../fixture.ts"

const id = (name: string) => NodeId.make(name)

/** One run of a node. */
interface Life {
  readonly members: string
  /** Another node that connects to it, and is equally new. */
  readonly meets?: string
  /** The leader that it promises to follow. */
  readonly follows?: string
}

/** Starts node a on its disk, and returns the members and the warnings, or the reason why it does not start. */
const live = Effect.fnUntraced(function* (directory: string, { follows, meets, members }: Life) {
  const { exists } = yield* FileSystem.FileSystem
  const flags = {
    node: "a",
    members: Array.from(members, (name, index) => `${name}=127.0.0.1:${index}:${index + 100}`).join(),
    secret: "x".repeat(32),
    directory,
    disk: (yield* exists(directory)) ? "existing" : "new",
  }
  const settings = yield* load({ flags, environment: {} })
  const life = Effect.gen(function* () {
    const { admission, first: { founders: names }, warnings } = yield* Members
    if (meets !== undefined) {
      const membership = Membership.make(names, `disk of ${meets}`)
      yield* admission.meet(id(meets), Membership.introduce({ node: id(meets), membership, past: "new" }, id("a")))
    }
    const { sync, write } = yield* Storage
    if (follows !== undefined) write([set("Replica.promised/", { round: 1, node: follows })])
    yield* sync
    return { names: names.join(""), warnings: yield* warnings }
  })
  return yield* life.pipe(
    Effect.provide(membersOf(settings)),
    Effect.provide(sqliteLayer(settings)),
    Effect.mapError((error) => typeof error === "string" ? error : error.message),
    Effect.result,
  )
})

const inDirectory = <A, E>(use: (directory: string) => Effect.Effect<A, E, FileSystem.FileSystem>) =>
  Effect.gen(function* () {
    const { makeTempDirectoryScoped } = yield* FileSystem.FileSystem
    return yield* use(`${yield* makeTempDirectoryScoped()}/a`)
  }).pipe(Effect.scoped, Effect.provide(NodeFileSystem.layer))

/** The members and the warnings of the second run, or the reason why the node does not start. */
const secondLife = (first: Life, members: string) =>
  inDirectory((directory) => Effect.andThen(live(directory, first), live(directory, { members })))

describe("The members of a node's cluster", () => {
  it.effect.each<readonly [string, Life, string, string, string]>([
    ["has run alone", { members: "a", follows: "a" }, "abc", "a", `"members" also names b, c, which it ignores`],
    [
      "has run with others",
      { members: "abc", meets: "b", follows: "b" },
      "abd",
      "abc",
      `"members" also names d, which it ignores; "members" does not say where c is`,
    ],
  ])("are those on its disk, if it %s", ([, first, members, names, warning]) =>
    Effect.gen(function* () {
      const started = yield* secondLife(first, members)
      expect(started).toEqual(Result.succeed({ names, warnings: [expect.stringContaining(warning)] }))
    }))

  it.effect("are those of the settings if it has not run, nor met a node that is missing there", () =>
    Effect.gen(function* () {
      const changed = yield* secondLife({ members: "abx", meets: "b" }, "abc")
      expect(changed).toEqual(Result.succeed({ names: "abc", warnings: [] }))
      const refused = yield* secondLife({ members: "abx", meets: "x" }, "abc")
      expect(refused).toEqual(Result.fail(expect.stringContaining("this node has met x as a member of its cluster")))
    }))

  it.effect("must be reachable by a majority", () =>
    Effect.gen(function* () {
      const started = yield* secondLife({ members: "abc", meets: "b", follows: "b" }, "a")
      expect(started).toEqual(Result.fail(expect.stringContaining(`"members" does not say where b, c is`)))
    }))

  it.effect("must include the last leader, if the disk comes from a version that recorded no members", () =>
    inDirectory((directory) =>
      Effect.gen(function* () {
        const settings = yield* load({
          flags: { node: "a", members: "a=h:1:2", secret: "x".repeat(32), directory, disk: "new" },
          environment: {},
        })
        yield* Effect.gen(function* () {
          const { sync, write } = yield* Storage
          write([set("Replica.promised/", { round: 1, node: "b" })])
          yield* sync
          expect(yield* (yield* SqliteDisk).membership).toBeUndefined()
        }).pipe(Effect.provide(sqliteLayer(settings)))
        const alone = yield* live(directory, { members: "a" })
        expect(alone).toEqual(Result.fail(expect.stringContaining("b has led this node's cluster, but is not among a")))
        expect(yield* live(directory, { members: "abc" })).toEqual(Result.succeed({ names: "abc", warnings: [] }))
      })
    ))
})

it.effect("a single founder that starts again as new stops when it meets the cluster that it has grown into", () =>
  Effect.sync(() => {
    const selfOn = (disk: string, number?: number) => ({
      node: id("a"),
      membership: Membership.make([id("a")], disk, number),
      past: "run" as const,
    })
    const told = {
      members: [id("a")],
      disk: { number: 9, id: "of b" },
      past: "run",
      yours: { number: 1, id: "first" },
      view: 3,
    } as const
    expect(Membership.conflictWith(selfOn("second"), id("b"), told)).toContain("on an empty directory with --join")
    for (const self of [selfOn("first"), selfOn("replacement", 10)]) {
      expect(Membership.conflictWith(self, id("b"), told)).toBeUndefined()
    }
  }))

// A node without a majority may not touch its disk again for a long time.
it.effect.each(
  [["keepMembership", "meet"], ["cell", "introduce"]] as const,
)(
  "A node stops if its disk fails in a handshake: %s",
  ([operation, step]) =>
    inDirectory(Effect.fnUntraced(function* (directory) {
      const members = "a=127.0.0.1:0:100,b=127.0.0.1:1:101"
      const flags = { node: "a", members, secret: "x".repeat(32), directory, disk: "new" }
      const settings = yield* load({ flags, environment: {} })
      const error = new StorageError({ operation: "sync", problem: "the disk is full" })
      let isBroken = false
      const breakable = Effect.map(SqliteDisk, (disk) => ({
        ...disk,
        [operation]: (argument: never) => isBroken ? Effect.fail(error) : disk[operation](argument),
      }))
      const life = Effect.gen(function* () {
        const { admission, conflict } = yield* Members
        const stopping = yield* Effect.forkChild(Effect.flip(conflict), { startImmediately: true })
        const membership = Membership.make([id("a"), id("b")], "disk of b")
        const told = Membership.introduce({ node: id("b"), membership, past: "new" }, id("a"))
        isBroken = true
        yield* step === "meet" ? Effect.exit(admission.meet(id("b"), told)) : Effect.exit(admission.introduce(id("b")))
        yield* Effect.yieldNow
        expect(stopping.pollUnsafe()).toEqual(Exit.succeed(error))
      })
      yield* life.pipe(
        Effect.provide(membersOf(settings)),
        Effect.provideServiceEffect(SqliteDisk, breakable),
        Effect.provide(sqliteLayer(settings)),
      )
    })),
)
