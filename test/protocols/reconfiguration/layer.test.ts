import { describe, expect, it } from "@effect/vitest"
import { Clock, Effect, Fiber, Option, Predicate, Stream } from "effect"
import { Slot } from "../../../src/model/mod.ts"
import { Recorder } from "../../../src/model/Trace.ts"
import { Link, MemoryNetwork } from "../../../src/network/mod.ts"
import { restore } from "../../../src/protocols/log/Engine.ts"
import * as Disk from "../../../src/protocols/reconfiguration/diskLayer.ts"
import { makeDisk } from "../../../src/storage/mod.ts"
import { delayMs, simulate } from "../../support/simulate.ts"
import { decided, elected, id, machines, startAll } from "../log/machines.ts"
import { cluster, contact, type Node, protocols, three } from "./cluster.ts"

const names = protocols.map(({ name }) => name)
const pairs = names.flatMap((from) => names.map((to) => [from, to] as const))
const add = (name: string) => ({ _tag: "Add", ...contact(name) }) as const
const remove = (name: string) => ({ _tag: "Remove", node: id(name) }) as const
const commandsAt = ({ log }: Node, count: number, from = 0) =>
  Effect.map(decided(log, count, from), (all) => all.map(({ command }) => command))

describe("a change of view", () => {
  it.effect.each(pairs)(
    "from %s to %s decides each command once, in order, after a pause of three round trips at most",
    ([from, to]) =>
      simulate(Effect.gen(function* () {
        const { leader, one, other } = yield* three(from)
        const changing = yield* Effect.forkChild(
          one.change(from === to ? remove(other.name) : { _tag: "Protocol", protocol: to }),
        )
        const commands = Array.from({ length: 150 }, (_, index) => index)
        const times: Array<number> = []
        const positions = yield* Effect.forEach(commands, (command) =>
          Effect.gen(function* () {
            yield* Effect.sleep(4 * (command >> 1))
            const position = yield* leader.log.propose(command)
            times.push(yield* Clock.currentTimeMillis)
            return { ...position, command }
          }), { concurrency: "unbounded" })
        yield* Fiber.join(changing)
        const { number, start } = yield* one.views.current
        expect([number, positions.some(({ slot }) => slot < start), positions.some(({ slot }) => slot >= start)])
          .toEqual([2, true, true])
        const log = yield* decided(one.log, commands.length)
        expect(log.toSorted((a, b) => Number(a.command) - Number(b.command))).toEqual(positions)
        expect(log.map(({ command }) => Number(command) >> 1)).toEqual(commands.map((command) => command >> 1))
        expect(Math.max(...times.map((time, index) => time - (times[index - 1] ?? time)))).toBeLessThanOrEqual(
          6 * delayMs,
        )
      })),
  )

  it.effect.each(names)(
    "grows one node of %s to five, and then does without the first",
    (protocol) =>
      simulate(Effect.gen(function* () {
        const start = cluster("a", protocol)
        const a = yield* start("a")
        yield* a.log.propose("x")
        const snapshot = { end: yield* a.log.readIndex, parts: [..."a snapshot in many parts"] }
        yield* a.log.compact(snapshot)
        let last = a
        for (const name of "bcde") {
          last = yield* start(name)
          yield* a.change(add(name))
          yield* last.log.propose(name)
        }
        yield* last.change(remove("a"))
        expect(yield* a.log.status).toMatchObject({ votes: false, leader: Option.none() })
        expect(yield* Effect.flip(a.log.propose("too late"))).toMatchObject({ _tag: "NoLeader" })
        expect(yield* last.members).toBe("bcde")
        expect(yield* last.log.snapshot).toEqual(Option.some(snapshot))
        expect(yield* commandsAt(last, 4, snapshot.end)).toEqual([..."bcde"])
      })),
  )

  it.effect.each(["never", "halfway"])(
    "writes a snapshot as it arrives at a new node that crashes %s",
    (crash) =>
      simulate(Effect.gen(function* () {
        const start = cluster("a")
        const a = yield* start("a", makeDisk(), { pace: { keep: 0, maxParts: 2 } })
        yield* a.log.propose("x")
        const snapshot = { end: yield* a.log.readIndex, parts: [..."0123456789"] }
        yield* a.log.compact(snapshot)
        const disk = makeDisk()
        const written: Array<string> = []
        const write: typeof disk.storage.write = (writes) => {
          const parts = writes.flatMap((one) => one._tag === "ChangeLog" && one.log.includes("parts") ? one.writes : [])
          if (parts.length > 0) written.push(parts.map(({ value }) => value).join(""))
          disk.storage.write(writes)
        }
        const restart = start("b", { ...disk, storage: { ...disk.storage, write } })
        let b = yield* restart
        const adding = yield* Effect.forkChild(a.change(add("b")))
        yield* Effect.repeat(Effect.sleep(1), { until: () => written.length > 0 })
        if (crash === "halfway") b = yield* Effect.andThen(b.crash, restart)
        yield* Fiber.join(adding)
        expect(written).toEqual(["01", "23", "45", "67", "89"])
        b = yield* Effect.andThen(b.crash, restart)
        expect(yield* b.log.snapshot).toEqual(Option.some(snapshot))
      })),
  )

  it.effect("lets a follower send the state to a new node, so that the leader is not held up", () => {
    const sources: Array<string> = []
    return simulate(
      Effect.gen(function* () {
        const { leader, one, other, start } = yield* three()
        yield* Effect.andThen(start("d"), leader.change(add("d")))
        expect([one.name, other.name]).toContain(sources[0])
      }).pipe(Effect.provideService(Recorder, (event) => {
        if (event._tag === "Sent" && Predicate.isTagged(event.message, "FetchedSlots")) sources.push(event.from.node)
      })),
    )
  })

  it.effect("does not delay the commands behind the seal in a cluster of one", () =>
    simulate(Effect.gen(function* () {
      const a = yield* cluster("a")("a", makeDisk(), { pace: { maxBatch: 1 } })
      yield* a.log.readIndex
      const startMs = yield* Clock.currentTimeMillis
      const writer = Effect.replicateEffect(a.log.propose("x"), 50)
      yield* Effect.all([a.views.advance({ _tag: "Protocol", protocol: "raft" }), writer], { concurrency: 2 })
      expect([(yield* a.views.current).number, yield* Clock.currentTimeMillis]).toEqual([2, startMs])
    })))

  it.effect("is not refused because a member was silent for a moment", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other, start } = yield* three()
      yield* other.crash
      const step = yield* Effect.forkChild(leader.views.advance(remove(one.name)))
      yield* Effect.delay(start(other.name, other.disk), 100)
      expect(yield* Fiber.join(step)).toMatchObject({ note: `removing ${one.name}` })
    })))

  it.effect("is finished by the others if the node that began it dies", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, start } = yield* three()
      yield* leader.views.advance({ _tag: "Replace", old: id(leader.name), ...contact("d") })
      yield* leader.crash
      yield* start("d")
      yield* Effect.sleep("3 seconds")
      expect(yield* one.members).toBe("abcd".replace(leader.name, ""))
    })))

  it.effect("reaches a node that was away for many views, and one that was removed meanwhile", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other, start } = yield* three()
      yield* other.crash
      for (const name of "def") yield* Effect.andThen(start(name), leader.change(add(name)))
      yield* one.crash
      yield* leader.change(remove(one.name))
      yield* leader.change({ _tag: "Protocol", protocol: "raft" })
      yield* leader.log.propose("x")
      const [removed, back] = [yield* start(one.name, one.disk), yield* start(other.name, other.disk)]
      yield* Effect.sleep("2 seconds")
      expect(yield* commandsAt(back, 1)).toEqual(["x"])
      expect([(yield* back.log.status).votes, (yield* removed.log.status).votes]).toEqual([true, false])
    })))

  it.effect("gives a member that lost its disk a vote although another member is away", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other, start } = yield* three()
      for (const name of "de") yield* Effect.andThen(start(name), leader.change(add(name)))
      yield* Effect.all([one.crash, other.crash])
      const { log } = yield* start(one.name, makeDisk(), { rejoin: true })
      yield* Effect.sleep("3 seconds")
      expect((yield* log.status).votes).toBe(false)
      yield* leader.change({ _tag: "Replace", old: id(one.name), ...contact(one.name) })
      expect((yield* log.status).votes).toBe(true)
    })))

  it.effect("replaces the member that the last command names, and ends the command that it corrects", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other, start } = yield* three()
      const replace = ({ name }: Node) => ({ _tag: "Replace", old: id(name), ...contact("d") }) as const
      yield* other.crash
      const step = Effect.delay(leader.views.advance(replace(one)), 100)
      yield* Effect.repeat(step, { until: ({ isBegun }) => isBegun === true })
      const correction = yield* Effect.forkChild(one.change(replace(other)))
      yield* Effect.sleep("3 seconds")
      const { message } = yield* Effect.flip(leader.views.advance({ ...replace(one), isBegun: true }))
      expect(message).toContain("overruled")
      yield* Effect.andThen(start("d"), Fiber.join(correction))
      expect(yield* one.members).toBe("abcd".replace(other.name, ""))
    })))

  it.effect("does not take the repeated report of one member for a majority", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other } = yield* three()
      yield* other.crash
      yield* (yield* MemoryNetwork).setLinks({ ...Link.perfect, delay: Link.constant(delayMs), duplication: 1 })
      expect((yield* leader.views.roster).nodes.filter(({ votes }) => votes)).toHaveLength(2)
      expect((yield* Effect.flip(leader.change(remove(one.name)))).message).toContain(`${other.name} would be away`)
    })))

  it.effect("is refused with the cure if it would lose the majority or the data, or makes no sense", () =>
    simulate(Effect.gen(function* () {
      const { leader, one, other } = yield* three()
      const refusal = (change: Parameters<Node["change"]>[0]) =>
        Effect.map(Effect.flip(leader.change(change)), ({ message }) => message)
      yield* other.crash
      expect(yield* refusal(remove(one.name))).toContain(`${other.name} would be away. First start, replace or remove`)
      expect(yield* refusal({ _tag: "Move", node: id(one.name), address: "elsewhere" })).toContain("would be away")
      expect(yield* refusal({ ...add("a"), address: "elsewhere" })).toContain("already has a node a")
      expect(yield* refusal({ ...add("d"), address: "at b" })).toContain("is the address of b")
      expect(yield* refusal({ ...add("d"), _tag: "Replace", old: id("z") })).toContain("z is not a member")
      expect(yield* refusal({ _tag: "Protocol", protocol: "zab" })).toContain(
        "Choose from multi-paxos, raft, viewstamped",
      )
      expect((yield* leader.views.current).number).toBe(1)
      for (const { name } of [other, one, one]) yield* leader.change(remove(name))
      expect((yield* leader.views.current).number).toBe(3)
      expect(yield* refusal(remove(leader.name))).toContain("the last member")
    })))
})

it.effect("a cluster without views turns them on node by node, on the same disks", () =>
  simulate(Effect.gen(function* () {
    const old = yield* Effect.flatMap(startAll(machines(["a", "b", "c"])), elected)
    yield* old[0].log.propose("before")
    for (const [index, { machine }] of old.entries()) {
      yield* machine.crash
      const node = yield* cluster("abc")(machine.id, machine.disk)
      if (index === 2) yield* node.change({ _tag: "Protocol", protocol: "raft" })
      yield* node.log.propose(index)
      expect(yield* commandsAt(node, index + 2)).toEqual(["before", 0, 1, 2].slice(0, index + 2))
    }
  })))

it.effect.each(pairs)(
  "a disk of %s with several views founds a new cluster of %s in view 1",
  ([from, to]) =>
    simulate(Effect.gen(function* () {
      const { leader, other } = yield* three(from)
      yield* leader.log.propose("x")
      const snapshot = { end: yield* leader.log.readIndex, parts: ["x"] }
      yield* leader.log.compact(snapshot)
      yield* leader.change(remove(other.name))
      yield* leader.log.propose("y")
      const { found, read } = yield* Disk.make(protocols, id(leader.name))
      const kept = yield* read(yield* leader.disk.storage.load)
      const { state } = restore({ ...kept.state, chosen: Slot.Slot.make(kept.state.log.endIndex) })
      const start = cluster("def", to)
      const restored = Effect.fnUntraced(function* (name: string) {
        const disk = makeDisk()
        disk.storage.write(yield* found({ ...kept, state }, to))
        yield* disk.storage.sync
        return yield* start(name, disk, { founds: true })
      })
      const [d, e, f] = [yield* restored("d"), yield* restored("e"), yield* start("f", makeDisk(), { rejoin: true })]
      yield* d.log.propose("new")
      yield* Effect.andThen(Effect.sleep("2 seconds"), Effect.andThen(e.crash, Effect.sleep("2 seconds")))
      yield* d.log.propose("with the vote of f")
      expect(yield* f.views.current).toMatchObject({ number: 1, protocol: to })
      expect(yield* f.log.snapshot).toEqual(Option.some(snapshot))
      expect(yield* commandsAt(f, 3, snapshot.end)).toEqual(["y", "new", "with the vote of f"])
    })),
)

it.effect("a node whose disk is in view 1 of another protocol does not start, and says why", () =>
  simulate(Effect.gen(function* () {
    const old = yield* cluster("a", "raft")("a")
    yield* Effect.andThen(old.log.propose("x"), old.crash)
    const { log } = yield* cluster("a", "viewstamped")("a", old.disk)
    const { message } = yield* Effect.flip(Effect.timeout(Stream.runDrain(log.leaderChanges), "5 seconds"))
    expect(message).toContain("the disk is in view 1 of raft")
  })))
