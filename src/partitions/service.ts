/**
 * What a partition owns, as a service in its own log. README.md beside this file explains a split.
 *
 * @module
 */
import { Clock, Effect, Record, Struct } from "effect"
import { merge, ownerOf, type Partition, rangeAt } from "../model/Partition.ts"
import * as ReplicatedService from "../replicated/ReplicatedService.ts"
import type { Split } from "../replicated/wire/ownership.ts"
import { PartitionRefused, Partitions } from "./contract.ts"
import { whyIdle } from "./names.ts"
import { type Samples, State } from "./state.ts"

type Call = ReplicatedService.Call

const initial: State = {
  number: null,
  from: 0,
  directory: [],
  samples: [],
  split: null,
  problem: null,
  epoch: 0,
  heldFor: null,
  untilMs: null,
  incoming: null,
  notBeforeMs: 0,
  restoreIndex: 0,
  isReplaced: false,
}

const refuse = (problem: string) => new PartitionRefused({ problem })

const overtaken = "another leader has taken the split over, or it was undone"

/** The split under way, if nothing else has begun since this epoch. */
const splitOf = (state: State, epoch: number, isCut: boolean): Effect.Effect<Split, PartitionRefused> =>
  state.split !== null && state.epoch === epoch && (state.split.phase === "sweeping") === isCut
    ? Effect.succeed(state.split)
    : refuse(overtaken)

/** Ends a freeze or a hold. */
const released = ({ split, ...state }: State): State => ({
  ...state,
  ...state.hold && { hold: { ...state.hold, isSealed: false } },
  heldFor: null,
  untilMs: null,
  split: split?.phase === "frozen" ? { ...split, phase: "copying" } : split,
})

/** Ends a freeze, but no hold. There are never both at once. */
const thawed = (state: State): State => state.heldFor === null ? released(state) : state

const isHeldAs = ({ epoch, heldFor, hold }: State, number: number): boolean =>
  heldFor !== null && (hold === undefined ? epoch : hold.number) === number

const withNew = (known: Samples, samples: Samples): Samples => [
  ...known,
  ...samples.filter(({ service }) => known.every((one) => one.service !== service)),
]

/** A later split takes new keys, but must not forget which versions may serve. */
const renewed = (known: Samples, samples: Samples): Samples =>
  withNew(
    samples.map((sample) => {
      const earlier = known.find(({ service }) => service === sample.service)
      return earlier === undefined ? sample : { ...earlier, keys: sample.keys }
    }),
    known,
  )

/** Why a partition can begin no hold now. */
const whyBusy = ({ heldFor }: State, { partition }: Call): string | undefined => {
  if (partition?.mode === "spare") return "it has no actors yet: name a partition that synod partitions lists"
  if (partition !== undefined && partition.mode !== "serving") return `it ${whyIdle[partition.mode]}`
  return heldFor !== null ? "a backup is beginning: try again in a moment" : undefined
}

const problemWithSplit = ({ directory, from, split }: State, target: Partition): string | undefined => {
  if (split !== null) return `it is giving actors to partition ${split.target.number}: wait until that split has ended`
  const { to } = rangeAt(directory, from)
  if (to - from === 1) return "it has only one bucket, which cannot be split: its actors need more partition keys"
  if (target.from <= from || target.from >= to) return `it can be split only at a bucket from ${from + 1} to ${to - 1}`
  return target.number === 0 || directory.some(({ number }) => number === target.number)
    ? `there is a partition ${target.number} already: start the new nodes with another number in --partition`
    : undefined
}

/** `Receive` and `Sweep` change other services, so `machine/effects.ts` applies their pages. */
export const service = ReplicatedService.implement(Partitions, {
  state: State,
  initial,
  deadlines: {
    next: ({ untilMs }) => untilMs ?? undefined,
    // A restored partition keeps its hold, which says which backup it is from.
    onDue: (state, { partition }) =>
      Effect.succeed([partition?.mode === "restored" ? { ...state, untilMs: null } : released(state)]),
  },
  // A split is the cure for a full node.
  whenFull: Record.fromIterableWith(
    Partitions.rpcs.requests.keys().filter((tag) => tag !== "Receive"),
    (tag) => [tag, () => undefined],
  ),
  handlers: {
    *Report(state, _, { partition }) {
      const [{ directory, from, problem, split }, { mode = "serving", number = 0 }] = [state, { ...partition }]
      return [state, { number, mode, from, directory, split, problem }]
    },

    Serves: (state, _, { partition }) => Effect.succeed([state, partition?.mode === "serving"]),

    *Learn(state, heard, { partition, restoreIndex = 0 }) {
      const directory = merge(state.directory, heard.directory)
      if (directory.some(({ id }) => id === state.incoming?.target)) {
        return [{ ...state, directory, incoming: null, restoreIndex }, directory]
      }
      const isNews = partition?.mode === "serving" && directory !== state.directory
      if (isNews && ownerOf(directory, state.from).id !== ownerOf(state.directory, state.from).id) {
        return [{ ...state, isReplaced: true }, state.directory]
      }
      // Only its own cut can take buckets from it.
      if (!isNews || rangeAt(directory, state.from).to !== partition.to) return [state, state.directory]
      return [{ ...state, directory }, directory]
    },

    *Register(state, { samples }) {
      return [{ ...state, samples: withNew(state.samples, samples) }, undefined]
    },

    *Replace(state, { sample }) {
      const samples = state.samples.map((one) =>
        one.service === sample.service ? { ...sample, isTentative: true } : one
      )
      return [{ ...state, samples }, undefined]
    },

    Samples: (state) => Effect.succeed([state, state.samples]),

    *Confirm(state, { fingerprint, service }) {
      const isMeant = (one: Samples[number]) => one.service === service && one.accepted?.includes(fingerprint) === true
      const samples = state.samples.map((one) => isMeant(one) ? Struct.omit(one, ["isTentative"]) : one)
      return [{ ...state, samples }, undefined]
    },

    *Accept(state, { fingerprint, service, sole, strays }) {
      const accepting = (one: Samples[number]): Samples[number] =>
        sole === undefined
          ? { ...one, strays, accepted: [...new Set(one.accepted).add(fingerprint)] }
          : { ...Struct.omit(one, ["source", "fingerprint"]), ...sole, strays, accepted: [fingerprint] }
      return [
        { ...state, samples: state.samples.map((one) => one.service === service ? accepting(one) : one) },
        undefined,
      ]
    },

    *Split(state, { source, target }, call) {
      if ([state.split?.target, ...state.directory].some((known) => known?.id === target.id)) return [state, undefined]
      const problem = whyBusy(state, call) ?? problemWithSplit(state, target)
      if (problem !== undefined) return yield* refuse(`partition ${source.number} cannot split, because ${problem}`)
      const split: Split = { target, to: rangeAt(state.directory, state.from).to, phase: "copying", progress: 0 }
      const { partition, restoreIndex = 0 } = call
      const first = partition === undefined && { number: 0, directory: [source], restoreIndex }
      return [
        { ...Struct.omit(state, ["copiesTo"]), ...first, split, problem: null, epoch: state.epoch + 1 },
        undefined,
      ]
    },

    *Undo(state, { problem, target }) {
      if (state.directory.some(({ id }) => id === target)) {
        return yield* refuse("the new partition already owns its actors, so the split can only finish")
      }
      return [state.split?.target.id === target ? { ...thawed(state), split: null, problem } : state, undefined]
    },

    *Copy(state, { samples, target }, { partition }) {
      if ((yield* splitOf(state, state.epoch, false)).target.id !== target) return yield* refuse(overtaken)
      const epoch = state.epoch + 1
      // Before the first split, a partition key may still change.
      const noted = partition ? renewed(state.samples, samples) : samples
      return [{ ...thawed(state), epoch, copiesTo: target, samples: noted }, epoch]
    },

    *Freeze(state, { epoch, forMs }) {
      const split: Split = { ...yield* splitOf(state, epoch, false), phase: "frozen" }
      // The cut will find no freeze, and the leader tries again.
      if (state.heldFor !== null) return [{ ...state, epoch: epoch + 1 }, epoch + 1]
      return [{ ...state, split, epoch: epoch + 1, untilMs: (yield* Clock.currentTimeMillis) + forMs }, epoch + 1]
    },

    *Cut(state, { epoch }) {
      const { phase, target, to } = yield* splitOf(state, epoch, false)
      if (phase !== "frozen") return [state, false]
      const split: Split = { target, to, phase: "sweeping", progress: 0 }
      return [{ ...state, split, directory: merge(state.directory, [target]), untilMs: null, problem: null }, true]
    },

    Sweep: (state, { epoch }) => Effect.as(splitOf(state, epoch, true), [state, undefined]),

    Finish: (state, { epoch }) =>
      Effect.as(splitOf(state, epoch, true), [{ ...state, split: null, problem: null }, undefined]),

    *Note(state, { problem, progress }) {
      return [state.split === null ? state : { ...state, problem, split: { ...state.split, progress } }, undefined]
    },

    *Join(state, { credentials, epoch, samples, source, target: { from, id, number } }, { partition }) {
      const { incoming } = state
      if (partition?.mode !== "spare" || partition.number !== number || (incoming?.source ?? source).id !== source.id) {
        return yield* refuse(`the new nodes are in use: start them on empty disks, with --partition ${number}`)
      }
      // The pieces of a former leader are refused.
      if (incoming !== null && incoming.epoch >= epoch) return [state, undefined]
      return [
        {
          ...state,
          number,
          from,
          samples,
          incoming: { source, credentials, target: id, epoch, received: 0, pieces: [] },
        },
        undefined,
      ]
    },

    *Receive(state, { epoch, isLast, nowMs, number, text }) {
      const { incoming } = state
      if (incoming?.epoch !== epoch || incoming.received !== number) return yield* refuse(overtaken)
      const pieces = isLast ? [] : [...incoming.pieces, text]
      return [{ ...state, notBeforeMs: nowMs, incoming: { ...incoming, received: number + 1, pieces } }, undefined]
    },

    *Hold(state, { backup, forMs }, call) {
      const problem = whyBusy(state, call)
      if (problem !== undefined) return yield* refuse(problem)
      const number = Math.max(state.epoch, state.hold?.number ?? 0) + 1
      // A new epoch would make a split begin its copy again.
      const epoch = state.split === null ? number : state.epoch
      const untilMs = (yield* Clock.currentTimeMillis) + forMs
      return [{ ...released(state), epoch, heldFor: backup, hold: { number, isSealed: false }, untilMs }, number]
    },

    *Seal(state, { epoch: number, forMs }) {
      if (!isHeldAs(state, number)) return [state, false]
      return [{ ...state, hold: { number, isSealed: true }, untilMs: (yield* Clock.currentTimeMillis) + forMs }, true]
    },

    *Release(state, { epoch: number }) {
      return isHeldAs(state, number) ? [released(state), true] : [state, false]
    },

    HeldFor: (state) => Effect.succeed([state, state.heldFor]),

    *Resume(state, heard, { partition, restoreIndex = 0 }) {
      const directory = merge(state.directory, heard.directory)
      if (rangeAt(directory, state.from).to !== partition?.to) {
        return yield* refuse("its backup is from before a split, so some actors would have two owners: use a later one")
      }
      if (partition.mode !== "restored") return [{ ...state, directory }, undefined]
      const split = state.split?.phase === "sweeping" ? state.split : null
      return [{ ...released(state), directory, restoreIndex, split, isReplaced: false }, undefined]
    },
  },
})
