/**
 * Clients that hold a lock or an office for a while. Only one may hold it at a time, and its tokens must rise.
 *
 * @module
 */
import { Clock, Effect, Random } from "effect"
import type { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import { Election } from "../../../services/election/mod.ts"
import { LockServer } from "../../../services/lock/mod.ts"
import { LockHistory } from "../../checking/mod.ts"
import { oneOf } from "../chance.ts"
import type { Stage, Subject } from "../Subject.ts"
import { ofService, type Options } from "./subject.ts"
import type { MakeWorkload } from "./Workload.ts"

const situations = [
  "a lease that passed to another holder",
  "a holder that lost its lease",
] as const

/** How long a lease outlives a silent holder. */
const timeToLive = "2 seconds"

/** Holds a lock or an office while `use` runs. */
type Hold = (thing: string, client: string) => <A>(
  use: (holding: { readonly token: number }) => Effect.Effect<A>,
) => Effect.Effect<A, { readonly _tag: string }, ReplicatedClient>

const workload = (hold: Hold): MakeWorkload => (stage: Stage) => {
  const held: Array<LockHistory.Held> = []
  const owners = new Map<string, string>()
  const noteOwner = (lock: string, owner: string) => {
    if ((owners.get(lock) ?? owner) !== owner) {
      stage.situations.reached("a lease that passed to another holder")
    }
    owners.set(lock, owner)
  }
  const use = Effect.fnUntraced(function* (owner: string, lock: string) {
    const askedMs = yield* Clock.currentTimeMillis
    yield* hold(lock, owner)(({ token }) => {
      noteOwner(lock, owner)
      return Effect.acquireUseRelease(
        Clock.currentTimeMillis,
        () => Effect.flatMap(Random.next, (drawn) => Effect.sleep(drawn * 300)),
        (fromMs) =>
          Effect.map(Clock.currentTimeMillis, (toMs) => held.push({ lock, owner, token, askedMs, fromMs, toMs })),
      )
    })
  }, (used) =>
    Effect.tapError(used, ({ _tag }) =>
      Effect.sync(() => {
        if (_tag === "LeaseLost") stage.situations.reached("a holder that lost its lease")
      })))
  return {
    act: (client) => Effect.flatMap(oneOf("a", "b"), (thing) => use(client, thing)),
    look: (client) => Effect.forEach(["a", "b"], (thing) => use(client, thing), { discard: true }),
    verdict: () => LockHistory.violations({ held, accepted: [] }),
  }
}

/** How far clock rates may differ. Holders still agree then, because a holder relies on only 0.9 of its lease. */
const maxDrift = 0.02

/** The lock server as a subject. `bug` can plant a bug. */
export const lockServer = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject =>
  ofService(LockServer, {
    ...bug,
    situations,
    maxDrift,
    workload: workload((thing, owner) => LockServer.withLock(thing, { timeToLive, owner })),
  })

/** Elections as a subject. `bug` can plant a bug. */
export const election = (bug?: Pick<Options, "tampering" | "log" | "protocol">): Subject =>
  ofService(Election, {
    ...bug,
    situations,
    maxDrift,
    workload: workload((thing, client) => Election.campaign(thing, client, { timeToLive })),
  })
