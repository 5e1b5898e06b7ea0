import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import type { Timers } from "../../../src/internal/time/Timers.ts"
import type { Envelope } from "../../../src/network/Network.ts"
import type { Connection } from "../../../src/network/websocket/Connection.ts"
import { Peer } from "../../../src/network/websocket/Peer.ts"
import { type Limits, resolveOptions } from "../../../src/network/websocket/settings.ts"
import { Encoder } from "../../../src/network/websocket/Wire.ts"
import { datagram, id, options } from "./nodes.ts"

/** A connection that keeps the messages of each frame; a frame is on its way until the test calls `leave`. */
class Line implements Pick<Connection, "send"> {
  readonly frames: Array<ReadonlyArray<unknown>> = []
  private readonly onSent: Array<() => void> = []

  send(text: string, onSent = () => {}): void {
    this.frames.push(JSON.parse(text).map((datagram: ReadonlyArray<unknown>) => datagram.at(-1)))
    this.onSent.push(onSent)
  }

  /** The frame that has been on its way the longest has left. */
  leave(): void {
    this.onSent.shift()?.()
  }
}

/** A peer, with two connections to it, of which the first is open; `say` sends, and lets microtasks run. */
const connectedWith = Effect.fnUntraced(function* (limits: Limits) {
  const timers: Array<{ readonly dueMs: number; readonly ring: () => void }> = []
  let nowMs = 0
  const shared = {
    settings: yield* resolveOptions(options("a", { limits })),
    context: yield* Effect.context<never>(),
    recorder: undefined,
    warn: () => {},
    encoder: new Encoder(),
    timers: {
      after: (delayMs, ring) => {
        const timer = { dueMs: nowMs + delayMs, ring }
        timers.push(timer)
        return () => timers.splice(timers.indexOf(timer), 1)
      },
    } satisfies Timers,
  }
  const [peer, old, young] = [new Peer(id("b"), shared), new Line(), new Line()]
  const say = (message: string, how?: Pick<Envelope, "unhurried" | "whenQuiet">) =>
    Effect.promise(() => Promise.resolve(peer.send({ ...datagram("a", "b", message), ...how })))
  /** So many milliseconds pass, and timers ring, each at its time. */
  const pass = (ms: number) =>
    Effect.promise(async () => {
      const endMs = nowMs + ms
      const next = () => timers.filter(({ dueMs }) => dueMs <= endMs).sort((a, b) => a.dueMs - b.dueMs)[0]
      for (let timer = next(); timer !== undefined; timer = next()) {
        timers.splice(timers.indexOf(timer), 1)
        nowMs = timer.dueMs
        timer.ring()
        await Promise.resolve()
      }
      nowMs = endMs
    })
  peer.open(old)
  return { peer, old, young, say, pass, timers }
})
const connected = connectedWith({})

it.effect("Peer: a new connection sends at once what waited for a frame on the old one", () =>
  Effect.gen(function* () {
    const { old, peer, say, young } = yield* connected
    yield* say("under way")
    yield* say("waits")
    peer.open(young)
    expect([old.frames, young.frames]).toEqual([[["under way"]], [["waits"]]])
  }))

it.effect("Peer: a frame that is written late on the old connection does not release the next one on the new", () =>
  Effect.gen(function* () {
    const { old, peer, say, young } = yield* connected
    yield* say("under way")
    yield* say("waits")
    peer.open(young)
    yield* say("next")
    peer.close(old)
    old.leave()
    expect([old.frames, young.frames]).toEqual([[["under way"]], [["waits"]]])
    young.leave()
    expect([old.frames, young.frames]).toEqual([[["under way"]], [["waits"], ["next"]]])
  }))

it.effect("Peer: at most one frame is being written, also while the connection changes", () =>
  Effect.gen(function* () {
    const { old, peer, say, young } = yield* connected
    peer.send(datagram("a", "b", "before"))
    peer.open(young)
    yield* say("after")
    expect([old.frames, young.frames]).toEqual([[], [["before"]]])
    young.leave()
    expect([old.frames, young.frames]).toEqual([[], [["before"], ["after"]]])
  }))

it.effect("Peer: low-priority messages leave with the next other one, in order, and later ones wait again", () =>
  Effect.gen(function* () {
    const { old, pass, say } = yield* connected
    yield* say("first", { unhurried: true })
    yield* say("second", { unhurried: true })
    yield* pass(5)
    expect(old.frames).toEqual([])
    yield* say("at once")
    expect(old.frames).toEqual([["first", "second", "at once"]])
    old.leave()
    yield* say("third", { unhurried: true })
    yield* pass(24)
    expect(old.frames).toHaveLength(1)
    yield* pass(1)
    expect(old.frames).toEqual([["first", "second", "at once"], ["third"]])
  }))

it.effect("Peer: a flush sends at once what was due, and lets low-priority messages wait", () =>
  Effect.gen(function* () {
    const { old, peer, say } = yield* connected
    peer.send(datagram("a", "b", "due"))
    peer.flush()
    expect(old.frames).toEqual([["due"]])
    old.leave()
    yield* say("in no hurry", { unhurried: true })
    peer.flush()
    expect(old.frames).toEqual([["due"]])
  }))

it.effect("Peer: a low-priority message leaves after 25 ms at the latest", () =>
  Effect.gen(function* () {
    const { old, pass, say } = yield* connected
    yield* say("first", { unhurried: true })
    yield* pass(24)
    yield* say("second", { unhurried: true })
    expect(old.frames).toEqual([])
    yield* pass(1)
    expect(old.frames).toEqual([["first", "second"]])
  }))

it.effect("Peer: low-priority messages leave at once if they fill a frame (RFC 896)", () =>
  Effect.gen(function* () {
    const { old, say } = yield* connected
    yield* say("short", { unhurried: true })
    yield* say("x".repeat(65_536), { unhurried: true })
    expect(old.frames).toMatchObject([["short", /^x+$/]])
  }))

it.effect("Peer: low-priority messages leave before the queue would drop them", () =>
  Effect.gen(function* () {
    const { old, say } = yield* connectedWith({ queuedDatagrams: 6 })
    for (const text of ["1", "2", "3", "4"]) yield* say(text, { unhurried: true })
    expect(old.frames).toEqual([["1", "2", "3"]])
    old.leave()
    expect(old.frames).toEqual([["1", "2", "3"], ["4"]])

    const { old: narrow, say: sayLong } = yield* connectedWith({ queuedBytes: 4096 })
    for (const text of ["a", "b", "c"]) yield* sayLong(text.repeat(1000), { unhurried: true })
    expect(narrow.frames).toMatchObject([[/^a+$/, /^b+$/]])
  }))

it.effect("Peer: a low-priority message leaves when the frame before it is written", () =>
  Effect.gen(function* () {
    const { old, say } = yield* connected
    yield* say("under way")
    yield* say("in no hurry", { unhurried: true })
    expect(old.frames).toEqual([["under way"]])
    old.leave()
    expect(old.frames).toEqual([["under way"], ["in no hurry"]])
  }))

it.effect("Peer: low-priority messages are lost with the connection, and their timer is stopped", () =>
  Effect.gen(function* () {
    const { old, pass, peer, say, timers, young } = yield* connected
    yield* say("lost", { unhurried: true })
    peer.close(old)
    expect(timers).toEqual([])
    peer.open(young)
    yield* pass(5)
    yield* say("waits for 25 ms", { unhurried: true })
    yield* pass(24)
    expect([old.frames, young.frames]).toEqual([[], []])
    yield* pass(1)
    expect(young.frames).toEqual([["waits for 25 ms"]])
  }))

it.effect("Peer: a message for a quiet moment leaves after 2 ms, without a further delay", () =>
  Effect.gen(function* () {
    const { old, pass, say } = yield* connected
    yield* say("when it is quiet", { whenQuiet: true })
    yield* pass(1)
    expect(old.frames).toEqual([])
    yield* pass(1)
    expect(old.frames).toEqual([["when it is quiet"]])
  }))

it.effect("Peer: under steady writes such a message waits 10 ms, and 2 ms again once one has left", () =>
  Effect.gen(function* () {
    const { old, pass, say } = yield* connected
    for (let count = 0; count < 16; count++) {
      yield* say("decided", { whenQuiet: true })
      yield* say("accept")
      old.leave()
    }
    old.frames.length = 0
    yield* say("the last", { whenQuiet: true })
    yield* pass(9)
    expect(old.frames).toEqual([])
    yield* pass(1)
    old.leave()
    yield* say("a later one", { whenQuiet: true })
    yield* pass(2)
    expect(old.frames).toEqual([["the last"], ["a later one"]])
  }))
