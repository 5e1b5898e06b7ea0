/**
 * Asks the other nodes every two seconds how much memory they have, which rules and services they know, and what they have computed.
 *
 * @module
 */
import { Effect, Schedule } from "effect"
import type { NodeId } from "../../../model/NodeId.ts"
import * as View from "../../../model/View.ts"
import * as ClusterVersion from "../../machine/log/ClusterVersion.ts"
import type { Fullness } from "../../machine/service/Service.ts"
import type { Catalog, Digests } from "../../wire/Status.ts"
import { lackOf } from "../../wire/wording.ts"
import { type Comparison, type Outvoted, warningOf } from "./divergence.ts"
import type { DiskUse, MemoryBudget } from "../space/MemoryBudget.ts"
import type { CommonRules, CommonServices } from "./versions.ts"

/**
 * What another node reports.
 *
 * @internal
 */
export interface Peer extends Fullness, Partial<DiskUse> {
  readonly rules: number
  readonly services?: Catalog | undefined
  readonly comparesCallers?: boolean | undefined
  readonly digests?: Digests | undefined
  readonly unserved?: ReadonlyArray<string> | undefined
  readonly weighsServices?: boolean | undefined
  readonly votes?: boolean
  readonly isStopping?: boolean | undefined
  readonly applied?: number
  readonly decided?: number
}

/** The parts that the monitor keeps up to date, and their sources. */
interface Dependencies {
  readonly self: NodeId
  readonly budget: MemoryBudget
  readonly rules: CommonRules
  readonly services: CommonServices
  readonly comparison: Comparison
  /** Runs at the start of each round. */
  readonly prepare: () => void
  /** The other nodes, as far as they answer. */
  readonly others: Effect.Effect<ReadonlyArray<Peer>>
  readonly disk: Effect.Effect<DiskUse>
  /** The present view; `undefined` if the members are fixed. */
  readonly view: () => View.View | undefined
  readonly digests: () => Digests | undefined
}

/** The pause between two rounds. */
export const pauseMs = 2000

/** Makes an effect that logs when a node becomes full, and when it has room again. */
const fullnessLog = (budget: MemoryBudget): Effect.Effect<void> => {
  let wasFull = false
  return Effect.suspend(() => {
    const { full } = budget
    if (wasFull === (full !== undefined)) return Effect.void
    wasFull = !wasFull
    return full === undefined ? Effect.logInfo("there is room for more data again") : Effect.logWarning(
      `node "${full.node}" has no ${lackOf(full).what} for more data, so writes are refused: ${lackOf(full).cure}`,
    )
  })
}

/** Makes an effect that warns once of a node that does not know middleware and keys. */
const olderNodeLog = (rules: CommonRules): Effect.Effect<void> => {
  let isWarned = false
  return Effect.suspend(() => {
    if (isWarned || !rules.areUnknown(ClusterVersion.withCallers)) return Effect.void
    isWarned = true
    return Effect.logWarning(
      "a member runs an older version of Synod, which skips middleware; upgrade it. Until then, primaryKey and " +
        "Idempotency-Key do not keep a call from taking effect twice",
    )
  })
}

/** Without views, a replica does not know how many members there are. Then it only warns. */
const compare = Effect.fnUntraced(function* (
  { comparison, digests, self, view }: Dependencies,
  peers: ReadonlyArray<Peer>,
) {
  const all = [...peers, { node: self, digests: digests() }]
  const heard = new Map(all.flatMap(({ digests, node }) => digests === undefined ? [] : [[node, digests] as const]))
  const present = view()
  const listed = present === undefined ? [...heard.keys()] : View.namesOf(View.nodesOf(present))
  const known = comparison.divergences
  const outvoted = comparison.compare(heard, present === undefined ? [] : View.namesOf(present.members), listed)
  if (outvoted !== undefined) return yield* Effect.fail(outvoted)
  for (const found of comparison.divergences) if (!known.includes(found)) yield* Effect.logError(warningOf(found))
})

/** Runs until this replica turns out to differ from a majority. */
export const watch = (dependencies: Dependencies): Effect.Effect<void, Outvoted> => {
  const { budget, disk, others, prepare, rules, self, services, view } = dependencies
  const [logFullness, logOlderNode] = [fullnessLog(budget), olderNodeLog(rules)]
  const round = Effect.gen(function* () {
    prepare()
    const peers = yield* others
    const present = view()
    const isListed = (node: NodeId) => present === undefined || View.lists(present, node)
    rules.hear(peers, isListed)
    services.hear(peers, isListed)
    budget.hear(peers, isListed)
    budget.hearOfDisks([...peers.filter(({ node }) => isListed(node)), { node: self, ...yield* disk }])
    yield* logFullness
    yield* logOlderNode
    yield* compare(dependencies, peers)
  })
  return Effect.asVoid(Effect.repeat(round, Schedule.spaced(pauseMs)))
}
