/** Witnesses on four replicas of PBFT. The primary of view 0 is a, and that of view 1 is b. A liar signs only as itself. */
import { Effect } from "effect"
import * as Address from "../../../src/model/Address.ts"
import type { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { type Between, role } from "../../../src/protocols/pbft/Action.ts"
import * as M from "../../../src/protocols/pbft/messages.ts"
import { type LogScene, type LogScript, write } from "../../catalogue/witnesses/logs.ts"
import type { ScriptedNetwork } from "../../catalogue/witnesses/ScriptedNetwork.ts"
import { a, attempt, b, c, d, partition } from "../../catalogue/witnesses/Witness.ts"
import { batchOf, placed, prePrepare, signed } from "./Replicas.ts"

const tell = (network: ScriptedNetwork, from: NodeId, to: NodeId, message: Between) =>
  network.deliver({ from: Address.make(from, role), to: Address.make(to, role), message })

const rival = batchOf("a lie")

/** The liar's commit for that batch in the first slot. */
const rivalCommit = signed(a, M.Prepared(placed(rival)))

/** The liar's view change, with one certificate. */
const viewChangeWith = (certificate: M.Certificate<M.Accepted>) =>
  M.ViewChange({ change: signed(a, M.Left({ view: 1, stable: null, prepared: [certificate] })) })

/** All replicas prepare a request of the primary, but none hears the commits. Then the primary falls silent. */
const prepareOnly = Effect.fnUntraced(function* ({ clients, network }: LogScene) {
  const proposed = network.expect(M.PrePrepare)
  const commits = [b, c, d].map((node) => network.expect(M.Commit, { from: [node] }))
  const end = network.lose({ kind: "Commit" }, { kind: "Request" }, { kind: "Slots" })
  yield* Effect.raceFirst(Effect.all(commits), Effect.andThen(clients.propose(a), Effect.never))
  network.lose({ from: [a] })
  // The commits have stopped coming once the view has changed.
  return { vote: (yield* proposed).vote, resume: Effect.map(network.expect(M.NewView), end) }
})

/** A batch may have been decided in view 0. Then b begins view 1, and has a request of its own. */
export const preparedByAll: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    const { resume } = yield* prepareOnly(scene)
    yield* Effect.all([resume, write(scene, b)], { concurrency: 2 })
  }),
}

/** As in `preparedByAll`, but the first view change that b gets is the liar's, whose certificate has a single vote. */
export const invalidCertificate: LogScript = {
  liars: [a],
  steps: Effect.fnUntraced(function* (scene) {
    const { resume, vote } = yield* prepareOnly(scene)
    tell(scene.network, a, b, viewChangeWith([vote]))
    yield* Effect.all([resume, write(scene, b)], { concurrency: 2 })
  }),
}

/** Only d prepares a batch. The view changes without d, whose view change arrives afterwards. */
export const lateViewChange: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    const { network } = scene
    const [late, begun] = [network.expect(M.ViewChange, { from: [d] }), network.expect(M.NewView)]
    network.lose({ kind: "Prepare", to: [a, b, c] }, { kind: "ViewChange", from: [d] })
    yield* Effect.forkScoped(write(scene, d))
    yield* begun
    tell(network, d, b, yield* late)
    yield* Effect.sleep("100 millis")
  }),
}

/** Only d prepares a batch, and is then cut off. The others change the view, and decide another batch. */
export const preparedByOne: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    const { clients, cluster, network } = scene
    const prepared = network.expect(M.Commit, { from: [d] })
    const end = network.lose({ kind: "Prepare", to: [a, b, c] }, { kind: "Request", from: [d], to: [b, c] })
    yield* Effect.raceFirst(prepared, Effect.andThen(clients.propose(d), Effect.never))
    const heal = partition(cluster, [a, b, c], [d])
    yield* Effect.all([Effect.map(network.expect(M.NewView), end), write(scene, b)], { concurrency: 2 })
    heal()
  }),
}

/** A batch is decided, but b hears nothing of it. Then the primary falls silent, and b is the next one. */
export const missedByNextPrimary: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    const { network } = scene
    const end = network.lose({ to: [b] })
    yield* write(scene, c)
    const changed = network.expect(M.ViewChange, { from: [c] })
    network.lose({ from: [a] }, { kind: "Slots" })
    end()
    yield* Effect.raceFirst(changed, Effect.andThen(write(scene, c), Effect.never))
  }),
}

/** A batch is decided while d hears nothing. The liar tells d of another, with its own commit and two for the true batch. */
export const mixedCertificate: LogScript = {
  liars: [a],
  steps: Effect.fnUntraced(function* (scene) {
    const { network } = scene
    const seen = Effect.all([b, c].map((node) => network.expect(M.Commit, { from: [node] })))
    network.lose({ to: [d] })
    yield* write(scene, b)
    const commits = [rivalCommit, ...(yield* seen).map(({ vote }) => vote)] as const
    tell(network, a, d, M.Slots({ slots: [{ batch: rival, commits }], chosen: Slot.make(1) }))
  }),
}

/** The liar tells d of a decision, with its own commit three times. */
export const oneSignerThrice: LogScript = {
  liars: [a],
  steps: ({ network }) =>
    Effect.sync(() => {
      const commits = [rivalCommit, rivalCommit, rivalCommit] as const
      tell(network, a, d, M.Slots({ slots: [{ batch: rival, commits }], chosen: Slot.make(1) }))
    }),
}

/** The lying primary gets b's vote for a batch that nobody else sees. Its view change claims that the batch is prepared. */
export const twoVotes: LogScript = {
  liars: [a],
  steps: Effect.fnUntraced(function* (scene) {
    const { network } = scene
    const [proposal, voted] = [prePrepare(a, rival), network.expect(M.Prepare, { from: [b] })]
    network.lose({ from: [a] })
    tell(network, a, b, proposal)
    tell(network, a, b, viewChangeWith([proposal.vote, (yield* voted).vote]))
    yield* write(scene, b)
  }),
}

/** The liar says that it wishes for a view far ahead. */
export const farWish: LogScript = {
  liars: [a],
  steps: Effect.fnUntraced(function* (scene) {
    scene.network.change({ kind: "Status", from: [a] }, { wish: 1000, suspects: 1000 })
    yield* scene.network.expect(M.Status, { from: [a] })
  }),
}

/** A batch is decided while d hears nobody. Then d is asked to read. */
export const readAtDeafBackup: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    scene.network.lose({ to: [d] })
    yield* write(scene, b)
    yield* attempt(scene.clients.readIndex(d))
  }),
}

/** A request waits at d while it hears nobody, for longer than its timeout. The others go on. */
export const backupSuspectsAlone: LogScript = {
  steps: Effect.fnUntraced(function* (scene) {
    // A replica judges only a primary that it has heard.
    yield* scene.network.expect(M.Status, { from: [a], to: [d] })
    scene.network.lose({ to: [d] }, { from: [d] })
    yield* attempt(write(scene, d))
    yield* write(scene, b)
  }),
}

/** The lying primary leaves d out of a decision. */
export const backupLeftOut: LogScript = {
  liars: [a],
  steps: Effect.fnUntraced(function* (scene) {
    scene.network.lose({ from: [a], to: [d] })
    yield* write(scene, b)
  }),
}

/** A batch is decided. From then on, nobody hears the primary. */
export const mutePrimary: LogScript = {
  faulty: [a],
  strikes: [{ atMs: 0, fault: { _tag: "OmitSends", node: a, likelihood: 1 } }],
  steps: (scene) => Effect.forEach([b, c, d], (node) => write(scene, node)),
}
