/**
 * Judges a program's actors over all live partitions, in one consistent state. It holds them as a backup does, and has a node of
 * each print its data.
 *
 * @module
 */
import { Effect, Option, Schedule, Schema } from "effect"
import { violated } from "../../internal/invariant.ts"
import { buckets, contains } from "../../model/Partition.ts"
import { partitionOf } from "../../partitions/machine/PartitionState.ts"
import { directory, each } from "../../partitions/client/each.ts"
import { storedStateOf } from "../../replicated/machine/deploy/Upkeep.ts"
import { ofRows } from "../../partitions/machine/Page.ts"
import { placementOf } from "../../replicated/machine/service/Placement.ts"
import { compile } from "../../replicated/machine/service/Procedure.ts"
import type { StateMachine } from "../../replicated/machine/StateMachine.ts"
import { apply, Patch, whole } from "../../replicated/machine/stored/Patch.ts"
import type { ReplicatedClient } from "../../replicated/mod.ts"
import { Partitions } from "../../partitions/contract.ts"
import { contractOf } from "../../partitions/letters.ts"
import { faultsOf, lossInWords } from "../../partitions/operator/resume.ts"
import { Whole, writesOf } from "../campaign/partitions/Whole.ts"
import { checkOf, problemWith } from "../campaign/services/audit/Replay.ts"
import type { Suite } from "../campaign/services/Suite.ts"
import { combineVerdicts, holdsUnless, type Verdict } from "./Load.ts"

/** The data of one partition during a hold. */
const Share = Schema.fromJsonString(Schema.Struct({
  hold: Schema.String,
  from: Schema.Natural,
  to: Schema.Natural,
  states: Schema.Array(
    Schema.Struct({ service: Schema.String, patch: Patch, migrations: Schema.Array(Schema.String) }),
  ),
}))
type Share = typeof Share.Type

/** The line that a held node prints. An open transaction may have been decided elsewhere, so there is none until it ends. */
export const shareOf = (machine: StateMachine): string | undefined => {
  const { services, transactions } = machine
  const ownership = partitionOf(machine)
  if (!ownership?.state.heldFor || transactions.open.size > 0) return undefined
  const { from = 0, to = buckets } = { ...ownership.own }
  const states = [...services].flatMap(([service, instance]) => {
    const { migrations, stored } = storedStateOf(instance)
    return stored === undefined ? [] : [{ service, patch: whole(stored), migrations }]
  })
  return Schema.encodeSync(Share)({ hold: ownership.state.heldFor, from, to, states })
}

const areWhole = (shares: ReadonlyArray<Share>): boolean =>
  shares.reduce((sum, { from, to }) => sum + to - from, 0) === buckets

const holdMs = 20_000

/** Returns the release, which fails if the hold has lapsed. */
const holdAs = Effect.fnUntraced(function* (backup: string) {
  const { Hold, Release } = yield* Partitions.client
  const epoch = yield* Effect.acquireRelease(
    Hold({ backup, forMs: holdMs }),
    (epoch) => Effect.ignore(Release({ epoch })),
  )
  return Effect.filterOrFail(Release({ epoch }), (hasLasted) => hasLasted)
})

const judgeChannels = Effect.fnUntraced(function* ({ name }: { readonly name: string }) {
  const all = yield* each(() =>
    Effect.flatMap(contractOf(name).client, (client) => client["~letters.Counters"]({ from: 0, to: buckets }))
  )
  const [sent, received] = [all.flatMap(({ sent }) => sent), all.flatMap(({ received }) => received)]
  const faults = faultsOf(sent, received).map((fault) => `from ${name}, ${lossInWords(fault)}`)
  return holdsUnless(faults, ...sent.length > 0 ? [`the partitions agree on the messages that ${name} has sent`] : [])
})

const judgeRows = ({ deployed, invariants }: Suite, shares: ReadonlyArray<Share>): Verdict => {
  const [all, strays] = [new Whole(), new Array<string>()]
  const programs = new Map(
    [...invariants.flatMap(({ services }) => services), ...deployed].map((one) => [one.name, compile(one)]),
  )
  for (const { states, ...own } of shares) {
    for (const state of states) {
      const service = programs.get(state.service)
      if (service === undefined) continue
      if (own.from === 0 && service.placement === undefined) all.change(service, state)
      for (const { name, patch, path, row } of writesOf(service, apply(state.patch, undefined))) {
        if (row !== undefined && contains(own, row.bucket)) all.change(service, ofRows(service.name, path, [patch]))
        else strays.push(`${name} is at a partition that does not own it`)
      }
    }
  }
  const stateOf = (name: string) => all.stateOf(programs.get(name) ?? violated(`no service "${name}"`)).value
  return combineVerdicts([
    holdsUnless(strays.slice(0, 1), "each row is only at its owner"),
    ...invariants.map((invariant) => {
      const problem = problemWith(invariant, invariant.services.map(({ name }) => stateOf(name)))
      return holdsUnless(problem ? [`over all partitions, ${problem}`] : [], `${checkOf(invariant)}, at the end`)
    }),
  ])
}

export class Cut {
  readonly #shares = new Map<number, Share>()

  /** Takes any line of a node. */
  hear(line: string): void {
    const share = Option.getOrUndefined(Schema.decodeOption(Share)(line))
    if (share !== undefined) this.#shares.set(share.from, share)
  }

  /** One attempt. */
  judge(suite: Suite): Effect.Effect<Verdict, unknown, ReplicatedClient> {
    return Effect.scoped(Effect.gen({ self: this }, function* () {
      const hold = crypto.randomUUID()
      // Any partition takes a hold, so no refusal would tell the client of the others.
      yield* directory
      const releases = yield* each(() => holdAs(hold))
      const shares = yield* each(() => Effect.flatMap(Partitions.client, ({ HeldFor }) => HeldFor())).pipe(
        Effect.map(() => [...this.#shares.values()].filter((share) => share.hold === hold)),
        Effect.repeat({ until: areWhole, schedule: Schedule.spaced("200 millis") }),
        Effect.timeout(holdMs),
      )
      const channels = yield* Effect.forEach(suite.deployed.filter(placementOf), judgeChannels)
      yield* Effect.all(releases)
      return combineVerdicts([judgeRows(suite, shares), ...channels])
    }))
  }
}
