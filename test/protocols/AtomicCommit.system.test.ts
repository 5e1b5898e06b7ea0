import { describe, expect, it } from "@effect/vitest"
import { Effect, Layer, Option } from "effect"
import { costOf } from "../../bench/atomic-commit/cost.ts"
import { Link, Network } from "../../src/network/mod.ts"
import type { FaultTolerantOptions } from "../../src/protocols/commit/mod.ts"
import { AtomicCommit, ReplicatedLog, Resource } from "../../src/protocols/mod.ts"
import { raft } from "../../src/protocols/raft/mod.ts"
import { ReplicatedDisk } from "../../src/protocols/two-phase-commit/replicatedLayer.ts"
import { makeDisk, Storage, type StorageService } from "../../src/storage/mod.ts"
import { ofCommit, workOf } from "../../src/testing/campaign/commit.ts"
import {
  all,
  type CommitProtocol,
  paxos,
  threePhase,
  twoPhase,
  twoPhaseOn,
} from "../../src/testing/campaign/commitProtocols.ts"
import { meet, node, run } from "../network/websocket/nodes.ts"
import { complaintsOf } from "../support/days.ts"
import { losing } from "../support/tampering.ts"
import { a, b, c, everywhere, members, notebook, participants, settle, start, x, y, z } from "./commit/cluster.ts"
import { conformance, simulated } from "./commit/conformance.ts"
import { forgetting } from "./commit/forgetting.ts"

for (const protocol of all) {
  conformance(protocol)
  forgetting(protocol)

  it.effect(`${protocol.name} keeps its guarantees on a day of faults: seed 1`, () =>
    Effect.map(complaintsOf(ofCommit(protocol), [1]), (complaints) => expect(complaints).toEqual([])))

  it(`${protocol.name} commits over WebSockets`, () =>
    run(Effect.gen(function* () {
      const networks = { a: yield* node("a"), b: yield* node("b") }
      yield* meet(networks)
      const startOn = (id: typeof a, network: typeof networks.a) =>
        protocol.layer({ id, members: [a, b], faults: 0, stepTimeout: 200, timeout: "1 minute" }).pipe(
          Layer.provide([Layer.succeed(Network, network), Storage.layerMemory(), Resource.layerEmpty]),
          Layer.build,
        )
      yield* startOn(a, networks.a)
      // On a busy machine a vote may come too late, which aborts that attempt.
      let attempts = 0
      const commit = Effect.flatMap(AtomicCommit, ({ commit }) => commit(`t${attempts++}`, { a: null, b: null })).pipe(
        Effect.repeat({ until: (outcome) => outcome === "committed", times: 20 }),
      )
      expect(yield* Effect.provide(commit, yield* startOn(b, networks.b))).toBe("committed")
    })))
}

it.effect("a day of faults finds records that are never deleted: seed 1", () => {
  const keeping = losing((write) => write._tag === "SetCell" && write.value === undefined)
  return Effect.map(
    complaintsOf(ofCommit(twoPhase, keeping), [1]),
    (complaints) => expect(complaints.join()).toContain("records of ended transactions remain"),
  )
})

simulated("a replicated coordinator deletes its record of an abort from its log", function* () {
  const { cluster, commit } = yield* start(twoPhaseOn(raft))
  yield* cluster.crash(z)
  yield* commit("t")
  const log = () => JSON.stringify([...cluster.hardware(a).disk.copy().logs]).replaceAll("\\", "")
  yield* settle
  expect(log().match(/(?<=Coordinator.decision\/x#0\/t",)[^\]]+/g)).toEqual(['"abort"'])
  yield* Effect.andThen(cluster.restart(z), settle)
  expect(log().match(/(?<=Coordinator.decision\/x#0\/t",)[^\]]+/g)).toEqual(['"abort"', "null"])
})

simulated("a name is not free while a crash can bring its old outcome back", function* () {
  const { calls, resource } = notebook()
  const { cluster, commit } = yield* start(twoPhase, () => resource, { keepOutcomes: "3 seconds" })
  yield* Effect.andThen(commit("t", { y: "first" }, y), settle)
  const repair = cluster.hardware(y).disk.slow(60_000)
  yield* settle
  yield* Effect.forkScoped(Effect.exit(commit("t", { y: "second", z: "no" }, y)))
  yield* Effect.delay(cluster.crash(y), 50)
  repair()
  yield* Effect.andThen(cluster.restart(y), settle)
  expect(calls).toEqual(["prepare y/t", "commit y/t"])
})

it.effect("a commit among five costs what figure 4 of Gray and Lamport says", () =>
  Effect.gen(function* () {
    expect(yield* costOf(twoPhase, 0, 5)).toMatchObject({ delays: 4, messages: 14, syncs: 6 })
    expect(yield* costOf(paxos, 1, 5)).toMatchObject({ delays: 5, messages: 20, syncs: 7 })
  }))

for (const protocol of [twoPhase, paxos]) {
  simulated(`${protocol.name} ends a transaction although a round trip takes several timeouts`, function* () {
    const { cluster, commit, states } = yield* start(protocol)
    yield* cluster.setLinks({ ...Link.perfect, delay: Link.constant(300) })
    const outcome = yield* Effect.retry(commit("t"), { times: 10 })
    expect(yield* states("t")).toEqual(everywhere(outcome))
  })
}

describe("When the coordinator crashes after the votes,", () => {
  simulated("two-phase commit blocks until it returns", function* () {
    const { cluster, commit, states, untilVoted } = yield* start(twoPhase)
    yield* Effect.andThen(untilVoted("t"), cluster.crash(a))
    expect(yield* Effect.flip(commit("t"))).toMatchObject({ _tag: "InDoubt" })
    expect(yield* states("t")).toEqual(everywhere("prepared"))
    yield* cluster.restart(a)
    expect(yield* states("t")).toEqual(everywhere(yield* commit("t")))
  })

  for (const [afterMs, outcome] of [[0, "aborted"], [20, "committed"]] as const) {
    simulated(`three-phase commit ends as ${outcome} without it, if it lived ${afterMs} ms longer`, function* () {
      const { cluster, states, untilVoted } = yield* start(threePhase)
      yield* Effect.andThen(untilVoted("t"), Effect.delay(cluster.crash(x), afterMs))
      expect(yield* states("t")).toEqual({ x: "prepared", y: outcome, z: outcome })
    })
  }
})

describe("A node of a commit protocol", () => {
  for (
    const [what, prepare] of Object.entries({
      fails: Effect.fail("full"),
      throws: Effect.die("bug"),
      hangs: Effect.never,
    })
  ) {
    simulated(`aborts if its resource ${what} while it prepares`, function* () {
      const { commit } = yield* start(twoPhase, () => ({ prepare: () => prepare }))
      expect(yield* commit("t", workOf(participants), y)).toBe("aborted")
    })
  }

  simulated("aborts work that does not match the resource's Schema", function* () {
    const { commit } = yield* start(twoPhase)
    expect(yield* commit("t", { ...workOf(participants), z: 7 })).toBe("aborted")
  })

  simulated("repeats a commit that its resource fails to apply", function* () {
    let failures = 0
    const { commit, states } = yield* start(
      twoPhase,
      ({ commit }) => ({ commit: (id) => failures++ < 3 ? Effect.die("away") : commit(id) }),
    )
    yield* commit("t")
    expect(yield* states("t")).toEqual(everywhere("committed"))
  })

  simulated(
    "reports a failed disk, and after a restart aborts the work that only its resource had prepared",
    function* () {
      const { cluster, commit, states } = yield* start(twoPhase)
      const repair = cluster.hardware(x).disk.refuseSyncs("the disk is full")
      expect(yield* Effect.flip(commit("t"))).toMatchObject({ _tag: "NodeFailed" })
      expect(yield* states("t")).toEqual({ x: "prepared" })
      repair()
      yield* cluster.restart(x)
      expect(yield* states("t")).toEqual({ x: "aborted" })
    },
  )

  simulated("ends a transaction that an older version left in doubt, and keeps its outcome", function* () {
    const { cluster, commit, resources, states } = yield* start(twoPhase)
    const work = workOf([x, y])
    const parts = [x, y].map((node) => ({ node, work: work[node] }))
    const cells = {
      [a]: { "Coordinator.decision/x/t": { commit: [x, y] } },
      [x]: { "Participant.status/x/t": "prepared", "Participant.transaction/x/t": { participants: [x, y], parts } },
      [y]: { "Participant.status/x/t": "prepared", "Participant.transaction/x/t": { participants: [x, y], parts: [] } },
    }
    for (const node of [a, x, y]) {
      yield* cluster.crash(node)
      cluster.hardware(node).disk.putBack({ cells: new Map(Object.entries(cells[node] ?? {})), logs: new Map() })
    }
    for (const { node, work = null } of parts) {
      yield* Effect.provide(Effect.flatMap(Resource, ({ prepare }) => prepare("x/t", work)), resources.layer(node))
    }
    yield* Effect.forEach([x, y, a], cluster.restart)
    expect(yield* states("t")).toEqual({ x: "committed", y: "committed" })
    expect([yield* commit("new"), yield* commit("t", work)]).toEqual(["committed", "committed"])
    expect((yield* Effect.flip(commit("t"))).message).toContain("used for other work")
  })

  simulated("takes the same work with its keys in another order for a repeated call", function* () {
    const { commit } = yield* start(twoPhase)
    yield* commit("t", { x: { vote: "yes", among: [x] } })
    expect(yield* commit("t", { x: { among: [x], vote: "yes" } })).toBe("committed")
  })

  simulated("refuses an invalid transaction, and names the cure", function* () {
    const { commit } = yield* start(twoPhase)
    const calls = [commit(""), commit("t", workOf([y, z])), commit("t", workOf([x, "w"])), commit("t", { x: NaN })]
    expect((yield* Effect.forEach(calls, Effect.flip)).map(({ message }) => message)).toEqual([
      'transaction "": choose a name of 1 to 256 printable characters',
      'transaction "t": "x" has no work in it; give it some, or begin on a participant',
      'transaction "t": "w" is not a member; choose from a, b, c, x, y, z',
      'transaction "t": the work of "x" is not JSON; encode it first',
    ])
  })

  simulated("refuses invalid options, and the disk of another protocol or coordinator", function* () {
    const disk = makeDisk()
    const starting = ({ layer }: CommitProtocol, options: Partial<FaultTolerantOptions> = {}) =>
      Effect.succeed("started").pipe(
        Effect.provide(layer({ id: a, members, ...options })),
        Effect.provide([Network.layerMemory(), Storage.layerMemory(disk), Resource.layerEmpty]),
        Effect.catch(({ message }) => Effect.succeed(message)),
      )
    expect(yield* starting(paxos, { faults: 3 })).toContain("list 7 members instead of 6")
    expect(yield* starting(paxos, { faults: 0.5 })).toContain("a whole number")
    expect(yield* starting(paxos, { stepTimeout: 0 })).toContain("a finite time above 0")
    expect(yield* starting(paxos, { keepOutcomes: 0 })).toContain("keepOutcomes is 0")
    expect(yield* starting(paxos, { members: participants })).toContain('"a" is not among the members')
    expect(yield* starting(twoPhase)).toBe("started")
    expect(yield* starting(twoPhase, { members: [a, b, c] })).toBe("started")
    expect(yield* starting(twoPhase, { members: [b, a] })).toContain(
      "coordinated by a, not to two-phase commit coordinated by b",
    )
    expect(yield* starting(twoPhaseOn(raft))).toContain("not to two-phase commit on raft")
  })
})

describe("The replicated disk of a coordinator", () => {
  const newLog = Effect.provide(Effect.service(ReplicatedLog), ReplicatedLog.layerMemory())
  const open = Effect.fnUntraced(function* (log: ReplicatedLog["Service"]) {
    const disk = new ReplicatedDisk(log)
    yield* Effect.forkScoped(disk.follow)
    const storage = disk.open()
    return { ...storage, cells: Object.fromEntries((yield* storage.load).cells) }
  })
  const set = ({ sync, write }: StorageService, cell: string, value: unknown) =>
    Effect.andThen(Effect.sync(() => write([{ _tag: "SetCell", cell, value }])), sync)

  simulated("refuses the write of a coordinator that another has overtaken", function* () {
    const log = yield* newLog
    const [deposed, successor] = [yield* open(log), yield* open(log)]
    yield* set(successor, "t", "abort")
    expect((yield* Effect.flip(set(deposed, "t", "commit"))).problem).toBe("another coordinator has taken over")
    expect((yield* open(log)).cells).toEqual({ t: "abort" })
  })

  simulated("takes writes while its snapshot waits for a node that copies the last one", function* () {
    const disk = yield* open({ ...yield* newLog, compact: () => Effect.never })
    const writes = Effect.forEach(Array(300).keys(), (n) => set(disk, "t", n))
    expect(yield* Effect.isSuccess(Effect.timeout(writes, "1 minute"))).toBe(true)
  })

  simulated("compacts its log to the decisions that are not forgotten", function* () {
    const log = yield* newLog
    const disk = yield* open(log)
    yield* set(disk, "open", "commit")
    for (let n = 0; n < 130; n++) yield* Effect.andThen(set(disk, `t${n}`, "commit"), set(disk, `t${n}`, null))
    expect(Option.isSome(yield* log.snapshot)).toBe(true)
    expect((yield* open(log)).cells).toEqual({ open: "commit" })
  })
})
