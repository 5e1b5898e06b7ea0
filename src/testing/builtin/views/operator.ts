/**
 * Changes a simulated cluster again and again, without regard to its faults. The operator is careless: it asks twice,
 * asks for two changes at once, and walks away from some. When the faults are over, its last changes must finish.
 *
 * @module
 */
import { Effect, Random } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Change } from "../../../model/Reconfiguration.ts"
import * as View from "../../../model/View.ts"
import { Views } from "../../../protocols/Views.ts"
import { oneOf, pick } from "../../campaign/chance.ts"
import { boundMs } from "../../campaign/log/config.ts"
import type { ViewChecker } from "../../campaign/node/ViewChecker.ts"
import type { Stage } from "../../campaign/Subject.ts"
import { spareOf, toAdmit, toOtherProtocol } from "../../simulation/changes.ts"
import type { Cluster } from "../../simulation/mod.ts"

/** The situations that the operator should bring about. */
export const situations = [
  "a change that was asked for twice",
  "two changes at once",
  "a change that was left half done",
  "a change that was refused",
  "a name that was used again on an empty disk",
] as const

export interface OperatorConfig {
  /** The average time between two changes, in milliseconds. */
  readonly changeEveryMs: number
  /** The operator does not shrink the cluster below this size. */
  readonly leastMembers: number
  readonly protocols: ReadonlyArray<string>
}

const someMemberOf = (checker: ViewChecker): Effect.Effect<NodeId> =>
  Effect.suspend(() => pick(View.namesOf(checker.latest.members)))

const shrinks = (change: Change, { members }: View.View): boolean =>
  (change._tag === "Remove" || change._tag === "Replace") && View.find(members, change.node) !== undefined

const isTrueOf = (view: View.View, change: Change): boolean => {
  if (change._tag === "Protocol") return view.protocol === change.protocol
  if (change._tag === "Remove") return !View.lists(view, change.node)
  return View.find(view.members, change.node) !== undefined && !("old" in change && View.lists(view, change.old))
}

/** Takes one step of a change, and returns whether it is done. If so, that must be true of a view that was current meanwhile. */
const step = Effect.fnUntraced(function* (change: Change, checker: ViewChecker, { violated }: Stage) {
  const earliest = checker.latest.number
  const { isDone, view } = yield* (yield* Views).advance(change)
  if (isDone && (view < earliest || !isTrueOf(checker.view(view), change))) {
    violated(`${JSON.stringify(change)} was asked for in view ${earliest}, and wrongly called done in view ${view}`)
  }
  return isDone
})

/** Changes the protocol of a healthy cluster, and adds a node if there is one left. */
export const finish = Effect.fnUntraced(
  function* (
    cluster: Cluster.Cluster<Views, unknown>,
    { protocols }: OperatorConfig,
    checker: ViewChecker,
    stage: Stage,
  ) {
    const spare = spareOf(checker.latest, cluster.nodes)
    const changes = [yield* toOtherProtocol(checker.latest, protocols)]
    if (spare !== undefined) changes.push({ _tag: "Add", node: spare, address: spare })
    for (const change of changes) {
      const isDone = yield* someMemberOf(checker).pipe(
        Effect.flatMap((node) => cluster.on(node)(step(change, checker, stage))),
        Effect.orElseSucceed(() => false),
        Effect.delay(100),
        Effect.repeat({ until: (isDone): boolean => isDone }),
        Effect.timeout(boundMs),
        Effect.isSuccess,
      )
      if (!isDone) stage.violated(`${JSON.stringify(change)} was not done within ${boundMs} ms`, "liveness")
    }
  },
)

/** Runs until it is interrupted. */
export const operate = (
  cluster: Cluster.Cluster<Views, unknown>,
  { changeEveryMs, leastMembers, protocols }: OperatorConfig,
  checker: ViewChecker,
  stage: Stage,
): Effect.Effect<never> => {
  const { reached } = stage.situations
  const wiped = new Set<NodeId>()
  const someMember = someMemberOf(checker)
  const draw = Effect.gen(function* () {
    const [node, old, protocol] = [yield* pick(cluster.nodes), yield* someMember, yield* pick(protocols)]
    return yield* View.find(checker.latest.members, node) === undefined
      ? oneOf(...toAdmit({ node, address: node }, old))
      : oneOf<Change>({ _tag: "Remove", node }, { _tag: "Protocol", protocol })
  })

  /** Takes one step at any member. Returns whether the change is done. */
  const advance = (change: Change) =>
    Effect.flatMap(someMember, (node) =>
      cluster.on(node)(Effect.gen(function* () {
        const view = yield* (yield* Views).current
        if (shrinks(change, view) && view.members.length <= leastMembers) return false
        return yield* step(change, checker, stage)
      }))).pipe(
        Effect.tapErrorTag("ChangeRefused", () => Effect.sync(() => reached("a change that was refused"))),
        Effect.orElseSucceed(() => false),
      )

  /** Gives a removed node an empty disk, as if a new machine had taken its name. */
  const recycle = Effect.fnUntraced(function* (node: NodeId) {
    if (!(yield* cluster.up).includes(node) || View.lists(checker.latest, node)) return
    wiped.add(node)
    yield* cluster.loseDisk(node)
    // A fault may crash the node while it starts.
    yield* Effect.ignore(cluster.restart(node))
  })

  const carryOut = Effect.fnUntraced(function* (change: Change) {
    const times = yield* oneOf(0, 10, 10)
    const isDone = yield* Effect.repeat(Effect.delay(advance(change), 20), {
      until: (isDone): boolean => isDone,
      times,
    })
    if (change._tag === "Protocol") return
    if (!isDone) {
      if (View.find(checker.latest.learners, change.node) !== undefined) reached("a change that was left half done")
    } else if (change._tag === "Remove") yield* Effect.when(recycle(change.node), Random.nextBoolean)
    else if (wiped.delete(change.node)) reached("a name that was used again on an empty disk")
  })

  return Effect.forever(Effect.gen(function* () {
    yield* Effect.sleep(yield* Random.nextBetween(0, 2 * changeEveryMs))
    const one = yield* draw
    const others = yield* oneOf<ReadonlyArray<Change>>([], [], [one], [yield* draw])
    for (const other of others) reached(other === one ? "a change that was asked for twice" : "two changes at once")
    yield* Effect.forEach([one, ...others], carryOut, { concurrency: "unbounded" })
  }))
}
