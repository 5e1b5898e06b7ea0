/**
 * Waits until live atoms show a call. An atom may have no answer for long, as when its partition is down. If others do have
 * answers, it is left behind, and no call waits for it until it is back.
 *
 * @module
 */
import { Effect, Fiber, Option, type Scope } from "effect"
import { caughtUp } from "../replicated/client/live/Live.ts"
import { IsAwaited } from "../replicated/client/live/readers.ts"
import type { ReplicatedClient } from "../replicated/client/ReplicatedClient.ts"

type Wait<A> = Effect.Effect<A, never, ReplicatedClient>

/** How long one atom may keep the others waiting. */
export const patienceMs = 2000

/** After this time, it is worth finding out which atoms are late. */
const usualMs = 500

/** Waits until these atoms show all that was acknowledged before. */
export const ofAtoms = (atoms: ReadonlySet<object>): Wait<void> =>
  Effect.provideService(caughtUp, IsAwaited, (reader) => reader !== undefined && atoms.has(reader))

/** The atoms of one client. */
export class CatchUp {
  private readonly behind = new Set<object>()
  private readonly scope: Scope.Scope

  constructor(scope: Scope.Scope) {
    this.scope = scope
  }

  /** Waits for those of the atoms that answer, and returns the others. */
  ofMost(atoms: ReadonlySet<object>): Wait<ReadonlySet<object>> {
    const awaited = atoms.difference(this.behind)
    const skipped = atoms.difference(awaited)
    return Effect.flatMap(
      Effect.timeoutOption(ofAtoms(awaited), usualMs),
      (all) =>
        Option.isSome(all) || awaited.size === 0
          ? Effect.succeed(skipped)
          : Effect.map(this.ofEach(awaited), (late) => skipped.union(late)),
    )
  }

  /** While no atom answers, all are waited for. */
  private ofEach(atoms: ReadonlySet<object>): Wait<ReadonlySet<object>> {
    return Effect.gen({ self: this }, function* () {
      const late = new Set(atoms)
      const follow = (atom: object) =>
        Effect.map(ofAtoms(new Set([atom])), () => {
          late.delete(atom)
          this.behind.delete(atom)
        })
      const fibers = yield* Effect.forEach(atoms, (atom) => Effect.forkIn(follow(atom), this.scope))
      yield* Effect.raceAll(fibers.map(Fiber.await))
      yield* Effect.timeoutOption(Effect.forEach(fibers, Fiber.await), patienceMs)
      for (const atom of late) this.behind.add(atom)
      return new Set(late)
    })
  }
}
