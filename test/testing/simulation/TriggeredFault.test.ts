/** Aimed faults, on a protocol that the simulator has never heard of. */
import { describe, expect, it } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Link } from "../../../src/network/mod.ts"
import { become, broadcastToPeers, emit, Message, Role, setTimer } from "../../../src/role/mod.ts"
import { Node } from "../../../src/runtime/mod.ts"
import type { Fault } from "../../../src/testing/faults/mod.ts"
import { Cluster, Nemesis, Simulation } from "../../../src/testing/simulation/mod.ts"
import { a, b, c } from "../faults/fixture.ts"

const nodes = [a, b, c]

const Asleep = Message.make("Asleep", {})
const Awake = Message.make("Awake", {})
interface Hello {
  readonly _tag: "Hello"
  readonly day: number
}
const Hello: Message.Message<Hello> = Message.make("Hello", { day: Schema.Int })
const Leading = Message.make("Leading", {})

const wakesAtMs = (node: NodeId) => 100 * (1 + nodes.indexOf(node))

/** Wakes once per second and greets the others: a at 100 ms, b at 200, c at 300. Each then sleeps after 500 ms. */
const Sleeper = Role.make("Sleeper", {
  receives: [Hello],
  sends: [Hello],
  emits: [Leading],
  timers: ["wake", "sleep"],
  state: { day: Schema.Int, mode: Message.union([Asleep, Awake]) },
  durable: ["day"],
  initial: () => ({ day: 0, mode: Asleep({}) }),
  *onStart(state, { self }) {
    yield* setTimer("wake", state.day === 0 ? wakesAtMs(self.node) : 1000)
    return state
  },
  on: { Hello: Role.ignore },
  onTimer: {
    *wake(state, { self }) {
      yield* setTimer("wake", 1000)
      yield* setTimer("sleep", 500)
      const awake = yield* become({ ...state, day: state.day + 1 }, Awake({}))
      if (self.node === c) yield* emit(Leading({}))
      yield* broadcastToPeers("Sleeper", Hello({ day: awake.day }))
      return awake
    },
    *sleep(state) {
      return yield* become(state, Asleep({}))
    },
  },
})

/** What happens while the fault lasts, as lines such as `105 b hears a on day 1`. */
const during = Effect.fnUntraced(function* (fault: Fault.Fault, forMs: number) {
  const layer = (id: NodeId) =>
    Layer.effectContext(Effect.as(Node.make({ id, members: nodes, roles: [Sleeper] }), Context.empty()))
  const program = Effect.gen(function* () {
    const cluster = yield* Cluster.make({ nodes, layer, links: { ...Link.perfect, delay: Link.uniform(5, 5) } })
    yield* (yield* Nemesis.make(cluster)).run({ faulty: [], strikes: [{ atMs: 0, forMs, fault }] })
  })
  const { trace } = yield* Simulation.run(program, { seed: 1, record: true })
  return trace.filter(({ atMs }) => atMs > 0 && atMs < forMs).flatMap(({ atMs, event }) => {
    if (event._tag === "Started" || event._tag === "Stopped") return [`${atMs} ${event._tag} ${event.node}`]
    if (event._tag !== "Received" || !Message.is(Hello, event.message)) return []
    return [`${atMs} ${event.to.node} hears ${event.from.node} on day ${event.message.day}`]
  }).sort((one, other) => parseInt(one) - parseInt(other) || one.localeCompare(other))
})

const having = (words: string, lines: ReadonlyArray<string>) => lines.filter((line) => line.includes(words))

const always = { likelihood: 1, lastsMs: 20 }

describe("An aimed fault", () => {
  it.effect("crashes a node right after its message has left, and restarts it", () =>
    Effect.gen(function* () {
      const cue = "sends a new kind of message"
      const lines = yield* during({ _tag: "CrashOnCue", cue, ...always, among: [a], disk: "kept" }, 190)
      expect(lines).toEqual(["100 Stopped a", "105 b hears a on day 1", "105 c hears a on day 1", "120 Started a"])
    }))

  it.effect("cuts off a node that has just been elected, with its messages in flight", () =>
    Effect.gen(function* () {
      const lines = yield* during({ _tag: "PartitionOnCue", cue: "is elected", ...always }, 900)
      expect(having("hears c", lines)).toEqual([])
      expect(having("c hears", lines)).toEqual(["105 c hears a on day 1", "205 c hears b on day 1"])
    }))

  it.effect("pauses a node that changes its mode", () =>
    Effect.gen(function* () {
      // This selection has the mode Asleep, and not Awake. A node sends as it wakes, and a pause could come before or after that.
      const pause = { cue: "changes its mode", selection: 4, likelihood: 1, lastsMs: 450 } as const
      const lines = yield* during({ _tag: "PauseOnCue", ...pause }, 1190)
      // b is paused from 700 to 1150, and c from 800 on. a is back in time to greet them at 1100.
      expect(having("day 2", lines)).toEqual(["1150 b hears a on day 2"])
    }))

  it.effect("lets the messages of two nodes that enter the same mode arrive together", () =>
    Effect.gen(function* () {
      const lines = yield* during({ _tag: "Collide", likelihood: 1, lastsMs: 400 }, 290)
      expect(having("c hears", lines)).toEqual(["205 c hears a on day 1", "205 c hears b on day 1"])
    }))

  it.effect("repeats or holds a message until its receiver is in the same mode again", () =>
    Effect.gen(function* () {
      /** When, within each second, a hears b. It is awake whenever b greets it. */
      const heardMs = (original: "delivered" | "held") =>
        Effect.map(
          during({ _tag: "Replay", original, likelihood: 1 }, 6000),
          (lines) => new Set(having("a hears b", lines).map((line) => parseInt(line) % 1000)),
        )
      expect(yield* heardMs("delivered")).toEqual(new Set([205, 105]))
      expect(yield* heardMs("held")).toEqual(new Set([105]))
    }))
})
