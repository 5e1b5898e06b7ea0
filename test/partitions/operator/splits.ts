/** An operator runs `synod partitions split` until the partition has split. */
import { Effect, Option, Result } from "effect"
import { Partitions } from "../../../src/partitions/contract.ts"
import { awaitSplit, beginSplit, identify, reportOf } from "../../../src/partitions/operator/splits.ts"
import { ReplicatedClient } from "../../../src/replicated/client/ReplicatedClient.ts"
import { curesByDeploy, rollOut } from "./deploys.ts"
import { cureOfMove } from "./inspect.ts"
import type { Cluster } from "./Machines.ts"
import { type Cure, insisting, type Operator, patienceMs } from "./Operator.ts"

export interface Split {
  readonly source: Cluster
  readonly spare: Cluster
}

/** Begins a split, and watches it. Returns what holds it up, if that lasts. */
const runCommand = Effect.fnUntraced(function* (operator: Operator, { source, spare }: Split) {
  const client = yield* operator.connect(source)
  const target = yield* beginSplit(client, yield* operator.connect(spare))
  while (Option.isNone(yield* Effect.timeoutOption(awaitSplit(client, target), patienceMs))) {
    const { problem, split } = yield* reportOf(client)
    if (split !== null && problem !== null) return problem
  }
}, Effect.scoped)

const undo = Effect.fnUntraced(function* (operator: Operator, { source, spare }: Split) {
  const { Undo } = yield* Effect.provideServiceEffect(Partitions.client, ReplicatedClient, operator.connect(source))
  const { id } = yield* identify(yield* operator.connect(spare))
  // It may have passed its cut by now.
  yield* Effect.catchTag(Undo({ target: id, problem: "an operator gave it up" }), "PartitionRefused", () => Effect.void)
}, Effect.scoped)

const curesOfDelay = (operator: Operator, own: Split): ReadonlyArray<Cure> => [
  ...curesByDeploy(operator),
  cureOfMove(operator),
  {
    name: "beginning a split again",
    words: /give the split up with --undo, and begin it again/,
    isDue: operator.hasMoved,
    follow: () => operator.orViolated("--undo", insisting(undo(operator, own))),
  },
]

const checkUnchanged = Effect.fnUntraced(function* (operator: Operator, { source, spare }: Split, refusal: string) {
  const { directory, split } = yield* operator.reportAt(source)
  const isBegun = [split?.target, ...directory].some((one) => one?.name === spare.name)
  if (isBegun || (yield* operator.reportAt(spare)).mode !== "spare") {
    return yield* operator.story.violated(`a split has changed something, although it said: ${refusal}`)
  }
})

const curesOfRefusal = (operator: Operator, own: Split, rivals: ReadonlyArray<Split>): ReadonlyArray<Cure> => {
  const later = () => Effect.delay(split(operator, own, rivals), "4 seconds")
  return [{
    name: "another number",
    words: /start the new nodes with another/,
    isDue: rivals.some(({ spare }) => spare.number === own.spare.number),
    follow: Effect.fnUntraced(function* () {
      yield* operator.machines.stopForGood(own.spare)
      yield* split(operator, { ...own, spare: yield* operator.start(operator.newNumber()) }, rivals)
    }),
  }, {
    name: "waiting for another split",
    words: /wait until that split has ended/,
    isDue: rivals.some(({ source }) => source === own.source),
    isWait: true,
    follow: later,
  }, {
    name: "giving the new nodes the program of the others",
    words: /start the new nodes with the program of the others/,
    // A deploy has reached the old nodes first.
    isDue: operator.hasDeployed,
    follow: () => Effect.andThen(rollOut(operator, operator.version), later()),
  }, { name: "waiting for a backup", words: /try again in a moment/, isDue: true, follow: later }]
}

/** `rivals` are the splits that begin at the same time. */
export const split: (operator: Operator, own: Split, rivals: ReadonlyArray<Split>) => Effect.Effect<void> = Effect
  .fnUntraced(function* (operator, own, rivals) {
    operator.story.reached("a split", `partition ${own.source.number} to ${own.spare.number} (${own.spare.name})`)
    const outcome = yield* Effect.result(insisting(runCommand(operator, own)))
    if (Result.isFailure(outcome)) {
      yield* checkUnchanged(operator, own, outcome.failure.message)
      return yield* operator.cure(outcome.failure.message, curesOfRefusal(operator, own, rivals))
    }
    if (outcome.success === undefined) return operator.adopt(own.spare)
    yield* operator.cure(outcome.success, curesOfDelay(operator, own))
    yield* split(operator, own, rivals)
  })
