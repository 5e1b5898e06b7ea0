/**
 * Lets a log do often what its contract allows, and what the protocols seldom do: it refuses, loses, repeats and reorders
 * the write sets of its leader.
 *
 * @module
 */
import { Effect, Random, type Schema } from "effect"
import {
  LeaderChanged,
  Overloaded,
  ProposalTimeout,
  type ReplicatedLogService,
} from "../../../protocols/ReplicatedLog.ts"
import { toPart } from "../../../replicated/machine/chain/format.ts"
import { oneOf, pick } from "../chance.ts"
import type { Situations } from "../Situations.ts"
import { mishapSituations } from "./situations.ts"

const [refused, lost, overtaken, repeated, late, deposed] = mishapSituations

type Situation = typeof mishapSituations[number]
type Proposal = ReturnType<ReplicatedLogService["propose"]>

const inDoubt: Proposal = Effect.flatMap(
  Random.nextBoolean,
  (isSilent) => Effect.fail(isSilent ? new ProposalTimeout() : new LeaderChanged()),
)

/** The mishaps of one node's log. */
class Mishaps {
  readonly #log: ReplicatedLogService
  readonly #situations: Situations<Situation>
  /** Proposals that go out along with a later one. */
  readonly #strays: Array<Proposal> = []
  #count = 0

  constructor(log: ReplicatedLogService, situations: Situations<Situation>) {
    this.#log = log
    this.#situations = situations
  }

  propose(command: Schema.Json, likelihood: number): Proposal {
    const usual = Effect.suspend(() => this.#log.propose(command))
    return Effect.flatMap(Random.next, (chance) => {
      this.#count++
      if (chance < likelihood) return Effect.flatMap(pick(mishapSituations), (kind) => this.#strike(kind, usual))
      const stray = chance < 0.5 ? this.#strays.shift() : undefined
      return stray === undefined
        ? usual
        : Effect.andThen(Effect.forkChild(Effect.ignore(stray), { startImmediately: true }), usual)
    })
  }

  #strike(kind: Situation, usual: Proposal): Proposal {
    const count = this.#count
    const reached = Effect.sync(() => this.#situations.reached(kind))
    const linger = Effect.flatMap(oneOf(5, 30, 300), Effect.sleep)
    const fallBehind = Effect.flatMap(linger, () => this.#count > count ? reached : Effect.void)
    const stray = Effect.sync(() => this.#strays.push(Effect.tap(usual, reached)))
    switch (kind) {
      case refused:
        return Effect.andThen(fallBehind, Effect.fail(new Overloaded()))
      case lost:
        return Effect.andThen(fallBehind, inDoubt)
      case overtaken:
        return Effect.andThen(fallBehind, usual)
      case repeated:
        return Effect.tap(usual, stray)
      case late:
        return linger.pipe(Effect.andThen(stray), Effect.andThen(inDoubt))
      case deposed:
        return this.#log.resign.pipe(Effect.andThen(usual), Effect.tap(reached))
    }
  }
}

/** The same log, in which a write set has a mishap with the present likelihood. */
export const withMishaps = (
  log: ReplicatedLogService,
  likelihood: () => number,
  situations: Situations<Situation>,
): ReplicatedLogService => {
  const mishaps = new Mishaps(log, situations)
  return {
    ...log,
    propose: (command) =>
      likelihood() > 0 && toPart(command) !== undefined ? mishaps.propose(command, likelihood()) : log.propose(command),
  }
}
