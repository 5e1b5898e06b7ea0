import { describe, expect, it } from "@effect/vitest"
import { Duration, Effect, Fiber, Random, type Scope } from "effect"
import { Link } from "../../../src/network/mod.ts"
import { blocks, live } from "../../support/seeds.ts"
import { a, b, c, link, members, settle, startGroup } from "./group.ts"

const scenario = (name: string, test: () => Effect.fn.Return<void, unknown, Scope.Scope>, seed = 1) =>
  it.effect(name, () => live(Effect.gen(test), seed))

describe("Primary/backup with a view service:", () => {
  const start = startGroup.bind(undefined, "a view service")

  scenario("the first server to ping is the primary of the first view, and serves alone", function* () {
    const group = yield* start([])
    expect(yield* group.decided).toBe("no view yet")
    yield* group.start(b)
    expect(yield* group.decided).toBe("view 1: primary b")
    yield* group.list.Append({ line: "x" })
    expect(yield* group.list.Read()).toEqual(["x"])
  })

  scenario("a backup is recruited and gets the snapshot, and a further server stays idle", function* () {
    const group = yield* start([a])
    const lines = ["x", "y", "z"].map((letter) => letter.repeat(2000))
    for (const line of lines) yield* group.list.Append({ line })
    yield* settle
    expect((yield* group.log(a, (log) => log.status)).first).toBeGreaterThan(0)
    yield* Effect.forEach([b, c], group.start)
    expect(group.begun()).toBe("view 2: primary a, backup b")
    yield* group.kill(a)
    expect(yield* group.list.Read()).toEqual(lines)
  })

  scenario("the backup takes over when the primary dies, with the time and the chance of the primary", function* () {
    const group = yield* start(members)
    const line = yield* group.list.Draw()
    yield* group.kill(a)
    expect(group.begun()).toBe("view 3: primary b, backup c")
    expect(yield* group.list.Read()).toEqual([line])
  })

  for (const end of ["crash", "loseDisk"] as const) {
    scenario(`the backup takes over when the primary restarts before it misses a ping: ${end}`, function* () {
      const group = yield* start([a, b], { missedPings: 100 })
      yield* group.list.Append({ line: "x" })
      yield* group[end](a)
      yield* group.start(a)
      expect(group.begun()).toBe("view 3: primary b, backup a")
      expect(yield* group.list.Read()).toEqual(["x"])
    })
  }

  scenario("the old primary comes back as an idle server, and becomes backup when one is needed", function* () {
    const group = yield* start(members)
    yield* group.kill(a)
    yield* group.list.Append({ line: "x" })
    yield* group.start(a)
    expect(group.begun()).toBe("view 3: primary b, backup c")
    yield* group.kill(c)
    expect(group.begun()).toBe("view 4: primary b, backup a")
    yield* group.kill(b)
    expect(yield* group.list.Read()).toEqual(["x"])
  })

  scenario("the view does not move on before its primary has acknowledged it", function* () {
    const group = yield* start([a])
    group.lost.add("answer a")
    yield* group.partition([[a], [b, c]])
    yield* Effect.forEach([b, c], group.start)
    yield* group.kill(b)
    expect([group.begun(), yield* group.decided]).toEqual(["view 1: primary a", "view 2: primary a, backup b"])
    group.lost.clear()
    yield* settle
    expect(yield* group.decided).toBe("view 3: primary a, backup c")
  })

  scenario("if the primary fails while the new backup still copies, the group waits for the primary", function* () {
    const group = yield* start([a])
    yield* group.list.Append({ line: "x" })
    // The backup hears the primary, but cannot ask for what it lacks.
    const mend = group.hinder({ _tag: "Cut", from: b, to: a })
    yield* group.start(b)
    yield* group.kill(a)
    mend()
    expect(yield* Effect.flip(group.list.Read())).toMatchObject({ _tag: "Unavailable" })
    expect(yield* group.decided).toBe("view 2: primary a, backup b")
    yield* group.start(a)
    expect(yield* group.list.Read()).toEqual(["x"])
  })

  for (const [what, error] of [["read", "NotConfirmed"], ["write", "LeaderChanged"]]) {
    scenario(`a primary cut off from the view service completes no ${what} once its backup has moved on`, function* () {
      const group = yield* start([a, b])
      group.lost.add("ping a")
      // Nor does the backup tell it.
      group.hinder({ _tag: "Cut", from: b, to: a })
      yield* settle
      expect(group.begun()).toBe("view 3: primary b")
      const before = yield* group.log(b, (log) => log.status)
      expect(yield* group.log(a, (log) => log.leader)).toMatchObject({ value: a })
      const ask = group.log<unknown, unknown>(a, (log) => what === "read" ? log.readIndex : log.propose("late"))
      expect(yield* Effect.flip(ask)).toMatchObject({ _tag: error })
      expect(yield* group.log(b, (log) => log.status)).toEqual(before)
    })
  }

  scenario("a server that is not primary refuses clients, also one that was", function* () {
    const group = yield* start(members)
    group.lost.add("ping a")
    yield* settle
    expect(group.begun()).toBe("view 3: primary b, backup c")
    const { Append } = yield* group.clientOf([a, c])
    expect(yield* Effect.flip(Append({ line: "x" }))).toMatchObject({ _tag: "Unavailable" })
    expect(yield* group.list.Read()).toEqual([])
  })

  scenario("an idle server replaces a primary that cannot reach its backup", function* () {
    const group = yield* start(members)
    group.hinder({ _tag: "Cut", from: a, to: b })
    yield* group.list.Append({ line: "x" })
    expect(group.begun()).toBe("view 3: primary b, backup c")
  })

  scenario(
    "the group serves while the view service is down, and fails over once a majority of it is back",
    function* () {
      const group = yield* start(members)
      yield* Effect.forEach(group.service.nodes, group.service.crash)
      yield* Effect.sleep("5 seconds")
      yield* group.list.Append({ line: "x" })
      yield* group.kill(a)
      yield* Effect.forEach(group.service.nodes.slice(1), group.service.restart)
      expect(yield* group.list.Read()).toEqual(["x"])
    },
  )
})

describe("Primary/backup whose members decide by Paxos:", () => {
  const start = startGroup.bind(undefined, "Paxos")

  scenario("the views grow as members start, and the primary goes on when a backup fails", function* () {
    const group = yield* start([a])
    expect(group.begun()).toBe("view 1: primary a")
    yield* group.start(b)
    expect(group.begun()).toBe("view 2: primary a, backup b")
    yield* group.start(c)
    expect(group.begun()).toBe("view 3: primary a, backup b, backup c")
    yield* group.kill(c)
    expect(group.begun()).toBe("view 4: primary a, backup b")
  })

  scenario("the backup with the highest viewstamp takes over", function* () {
    const group = yield* start(members)
    yield* group.list.Append({ line: "x" })
    group.hinder({ _tag: "Cut", from: a, to: b })
    const write = yield* Effect.forkChild(group.list.Append({ line: "y" }))
    yield* Effect.sleep(50)
    yield* group.kill(a)
    expect(group.begun()).toBe("view 4: primary c, backup b")
    yield* Fiber.join(write)
    expect(yield* group.list.Read()).toEqual(["x", "y"])
  })

  scenario("half of a view cannot leave it, even with an idle server", function* () {
    const group = yield* start(members, { backups: 1 })
    yield* group.kill(a)
    expect(yield* Effect.flip(group.list.Read())).toMatchObject({ _tag: "Unavailable" })
    expect(group.begun()).toBe("view 2: primary a, backup b")
    yield* group.start(a)
    expect(yield* group.list.Read()).toEqual([])
  })

  scenario("a founder that has lost its disk founds nothing, and becomes a backup", function* () {
    const group = yield* start(members)
    yield* group.list.Append({ line: "x" })
    yield* group.loseDisk(a)
    yield* group.partition([[a], [b, c]])
    yield* group.start(a)
    expect(yield* group.log(a, (log) => log.leader)).toMatchObject({ _tag: "None" })
    yield* group.heal
    yield* settle
    expect(group.begun()).toBe("view 5: primary b, backup c, backup a")
    expect(yield* group.list.Read()).toEqual(["x"])
  })
})

for (const views of ["a view service", "Paxos"] as const) {
  describe(`Primary/backup with views by ${views}:`, () => {
    scenario("a write and a read each take one round trip to the slowest backup", function* () {
      const group = yield* startGroup(views, members, { backups: 2 })
      yield* group.list.Append({ line: "x" })
      yield* group.setLinks((_, to) => to === c ? { ...link, delay: Link.constant(40) } : link)
      const [write] = yield* Effect.timed(group.list.Append({ line: "y" }))
      const [read] = yield* Effect.timed(group.list.Read())
      expect([write, read].map((time) => Math.round(Duration.toMillis(time)))).toEqual([46, 45])
    })

    scenario("a primary that resigns is replaced before any ping is missed", function* () {
      const group = yield* startGroup(views, members)
      yield* group.log(a, (log) => log.resign)
      expect(group.primary()).toBe(b)
    })

    scenario("every server dies and comes back, and nothing is lost", function* () {
      const group = yield* startGroup(views, members)
      yield* group.list.Append({ line: "x" })
      yield* Effect.forEach(members, group.crash, { concurrency: "unbounded" })
      yield* Effect.forEach(members.toReversed(), group.start)
      yield* group.list.Append({ line: "y" })
      expect(yield* group.list.Read()).toEqual(["x", "y"])
    })

    for (const seed of blocks(1, 1).flat()) {
      scenario(`requests take effect exactly once under loss, crashes and fail-overs: seed ${seed}`, function* () {
        const group = yield* startGroup(views, members)
        yield* group.setLinks({ delay: Link.uniform(1, 20), loss: 0.1, duplication: 0.1, reordering: 0.3 })
        const written: Array<string> = []
        let crashes = 0
        const writer = Effect.fnUntraced(function* (name: string) {
          const { Append } = yield* group.clientOf(members)
          for (let n = 0; crashes < 5; n++) {
            yield* Append({ line: `${name}${n}` })
            written.push(`${name}${n}`)
          }
        })
        const writers = yield* Effect.forEach(["p", "q"], (name) => Effect.forkChild(writer(name)))
        const primaries = new Set<string>()
        for (; crashes < 5; crashes++) {
          const primary = group.primary()
          primaries.add(primary)
          yield* group.crash(primary)
          // A primary that is back soon may stay primary, so the first one stays away for long.
          yield* Effect.sleep(crashes === 0 ? 3000 : yield* Random.nextBetween(0, 1500))
          yield* Effect.andThen(group.start(primary), settle)
        }
        yield* Effect.forEach(writers, Fiber.join)
        expect(primaries.size).toBeGreaterThan(1)
        expect(written.length).toBeGreaterThan(20)
        expect((yield* group.list.Read()).toSorted()).toEqual(written.toSorted())
      }, seed)
    }
  })
}
