/** Days of the deployed node: each accident happens and is cured, and each check notices what it is for. */
import { describe, expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReplicatedService } from "../../../../src/mod.ts"
import { NodeId } from "../../../../src/model/NodeId.ts"
import { Raft } from "../../../../src/protocols/mod.ts"
import type { NodeSituation } from "../../../../src/testing/campaign/claims.ts"
import { Day, keyValue, ofService, Plan, type Subject, withNodeCount } from "../../../../src/testing/campaign/mod.ts"
import type { Accident } from "../../../../src/testing/campaign/node/config.ts"
import type { Schedule } from "../../../../src/testing/faults/mod.ts"

const [a, b, c] = [NodeId.make("a"), NodeId.make("b"), NodeId.make("c")]

/** A fault that only lets eight seconds pass. */
const calm: Schedule.Schedule = {
  faulty: [],
  strikes: [{ atMs: 0, forMs: 8000, fault: { _tag: "SlowDisk", node: a, syncMs: 1 } }],
}

/** The verdict on the first day whose settings contain all these texts. */
const dayWith = Effect.fnUntraced(
  function* (subject: Subject, texts: ReadonlyArray<string>, schedule = calm, nodes = 3) {
    const sized = yield* withNodeCount(subject, nodes)
    for (let seed = 0; seed < 20_000; seed++) {
      const plan = yield* Plan.plan(sized, seed, { durationMs: 8000, schedule })
      const mix = JSON.stringify(plan.setup.mix)
      if (texts.every((text) => mix.includes(text))) return (yield* Day.live(plan)).verdict
    }
    throw new Error(`no day has ${texts.join(" and ")}`)
  },
)

const situations: { readonly [kind in Accident["kind"]]: NodeSituation } = {
  "old copy of a stopped node": "an old copy of a stopped node's disk that was refused",
  "old copy of a running node": "an old copy of a running node's disk that was refused",
  "reused address": "a stranger at a member's address that was refused",
  "second cluster": "a node of a second cluster with the same name and members that was refused",
  "interrupted command": "a command that was interrupted, and finished by itself",
  "corrected command": "a command that was corrected",
  "moved member": "a member that moved to another address",
  "full node": "a call refused because a node was full",
  "long absence": "a node that caught up over a slow link, under reads",
  "last release": "a cluster that got its id after an upgrade from the last release",
}

describe("An accident is named in the settings of its day, happens, and is cured:", () => {
  it.effect.each(Object.entries(situations))("%s", ([kind, situation]) =>
    Effect.gen(function* () {
      const verdict = yield* dayWith(keyValue(), [`"kind":"${kind}"`, `"pauseMs":500}`, `"thinkMs":1000`])
      expect(verdict.violations).toEqual([])
      expect(verdict.situations[situation]).toBeGreaterThan(0)
    }))
})

it.effect.each([0, 100])(
  "A cluster is founded although a founder crashes after %s ms",
  (atMs) =>
    Effect.gen(function* () {
      const crash = { atMs, forMs: 3000, fault: { _tag: "Crash", node: c, disk: "kept" } } as const
      const texts = [`"founding":"under faults"`, `"thinkMs":1000`]
      const verdict = yield* dayWith(keyValue(), texts, { faulty: [], strikes: [crash] })
      expect(verdict.violations).toEqual([])
      expect(verdict.situations["a crash before the cluster was founded"]).toBe(1)
    }),
)

it.effect.each(["hides the nodes", "beside the nodes"])(
  "Clients are served through a balancer while each node crashes in turn: %s",
  (balancer) =>
    Effect.gen(function* () {
      const strikes = [a, b, c].map((
        node,
        turn,
      ) => ({ atMs: 2500 * turn, forMs: 2000, fault: { _tag: "Crash", node, disk: "kept" } } as const))
      const texts = [`"balancer":"${balancer}"`, `"forwarded":0`, `"thinkMs":300`]
      const verdict = yield* dayWith(keyValue(), texts, { faulty: [], strikes })
      expect(verdict.violations).toEqual([])
      expect(verdict.situations["a client that lost its connection to a node"]).toBeGreaterThan(0)
    }),
)

it.effect("A stranger takes the only node's address only after the clients have found their cluster", () =>
  Effect.gen(function* () {
    const texts = [`"kind":"reused address"`, `"pauseMs":500}`, `"thinkMs":1000`]
    for (const forMs of [100, 700, 1500, 3000]) {
      const crash = { atMs: 0, forMs, fault: { _tag: "Crash", node: a, disk: "kept" } } as const
      const schedule = { faulty: [], strikes: [...calm.strikes, crash] }
      const verdict = yield* dayWith(keyValue(), texts, schedule, 1)
      expect(verdict.violations).toEqual([])
    }
  }))

const plain = [
  ...[`"founding":"calm"`, `"changeEveryMs":null`, `"accident":null`],
  ...[`"recovers too"`, `"quietMs":0`, `"thinkMs":300`],
]

const violationsOf = (subject: Subject, schedule?: Schedule.Schedule) =>
  Effect.map(dayWith(subject, plain, schedule), ({ violations }) => violations.map(({ what }) => what).join("\n"))

it.effect("A node votes again after two new disks that each met one peer, with its clock set back in between", () =>
  Effect.gen(function* () {
    const strikes = [b, c].flatMap((peer, turn): Schedule.Schedule["strikes"] => [
      { atMs: 3000 * turn, forMs: 100, fault: { _tag: "Crash", node: a, disk: "lost" } },
      { atMs: 3000 * turn, forMs: 3000, fault: { _tag: "Partition", groups: [[a, peer], [b, c]] } },
    ])
    const jump = { atMs: 3000, forMs: 3000, fault: { _tag: "Jump", node: a, ms: -3500 } } as const
    const verdict = yield* dayWith(keyValue(), plain, { faulty: [a], strikes: [...strikes, jump] })
    expect(verdict.violations).toEqual([])
  }))

describe("A day fails if", () => {
  it.effect("replicas install different states", () =>
    Effect.gen(function* () {
      // A leader installs its own evaluation, and only its followers read the log.
      const garbled = (command: Schema.Json): Schema.Json =>
        JSON.parse(JSON.stringify(command).replaceAll(/"v(?=\d+\\)/g, '"w'))
      const subject = keyValue({
        log: (log) => ({
          ...log,
          follow: (from, take) =>
            log.follow(from, ({ commands, slot }) => take({ slot, commands: commands.map(garbled) })),
        }),
      })
      expect(yield* violationsOf(subject)).toMatch(/raised an alarm: .*KeyValue/)
    }))

  it.effect("a handler is not deterministic", () =>
    Effect.gen(function* () {
      let outside = 0
      const Unsteady = ReplicatedService.make("Unsteady", {
        rpcs: RpcGroup.make(Rpc.make("Change")),
        state: Schema.Int,
        initial: 0,
        handlers: {
          *Change() {
            return [++outside, undefined]
          },
        },
      })
      expect(yield* violationsOf(ofService(Unsteady))).toMatch(/Unsteady.Change is not deterministic/)
    }))

  it.effect("a node stops without a fault", () =>
    Effect.gen(function* () {
      const subject = keyValue({
        log: (log) => ({
          ...log,
          follow: (from, take) => Effect.raceFirst(log.follow(from, take), Effect.delay(Effect.die("tired"), 7000)),
        }),
      })
      expect(yield* violationsOf(subject)).toMatch(/[abc] stopped: .*tired/)
    }))

  it.effect("a member never votes again", () =>
    Effect.gen(function* () {
      let hasFounded = false
      const subject = keyValue({
        tampering: {
          network: (network) => ({
            ...network,
            send: (envelope) => {
              const text = JSON.stringify(envelope.message)
              hasFounded ||= text.includes("KeyValue")
              if (!hasFounded || !text.includes(`"Rejoin"`)) network.send(envelope)
            },
          }),
        },
      })
      const loss = { atMs: 1000, forMs: 100, fault: { _tag: "Crash", node: c, disk: "lost" } } as const
      expect(yield* violationsOf(subject, { faulty: [c], strikes: [loss] })).toContain("c still had no vote")
    }))

  it.effect("a leader sends each heartbeat many times", () =>
    Effect.gen(function* () {
      const subject = keyValue({
        tampering: {
          network: (network) => ({
            ...network,
            send: (envelope) => {
              const times = JSON.stringify(envelope.message).match(/"(Heartbeat|Confirm)"/) === null ? 1 : 30
              for (let time = 0; time < times; time++) network.send(envelope)
            },
          }),
        },
      })
      expect(yield* violationsOf(subject)).toContain("without faults and without calls, the nodes sent each other")
    }))
})

it.effect("A variant of a built-in protocol takes its place in the nodes", () =>
  Effect.gen(function* () {
    let replicas = 0
    const engineOf: typeof Raft.raft.engineOf = (options) => {
      replicas++
      return Raft.raft.engineOf(options)
    }
    expect(yield* violationsOf(keyValue({ protocol: { ...Raft.raft, engineOf } }))).toBe("")
    expect(replicas).toBeGreaterThan(0)
  }))
