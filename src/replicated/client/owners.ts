/**
 * Ties the calls of an effect to one user. So a call that is sent again, or the rest of a transaction, never goes out as the next.
 *
 * @module
 */
import { Context, Effect } from "effect"
import type { Owner, Tokens } from "../../client/Tokens.ts"

/** The owner of an effect's calls at each client. It is missing once that effect has ended, which frees its forks. */
interface Tie {
  owners?: Map<Tokens, Owner>
}

const Tie = Context.Reference<Tie>("@synod/synod/replicated/Tie", { defaultValue: () => ({}) })

/** All calls of the effect belong to the same user as its first. */
export const asOneUser = <A, E, R>(effect: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
  Effect.withFiber((fiber) => {
    if (fiber.getRef(Tie).owners !== undefined) return effect
    const tie: Tie = { owners: new Map() }
    return Effect.ensuring(Effect.provideService(effect, Tie, tie), Effect.sync(() => delete tie.owners))
  })

/** The owner of a call that this fiber makes now. */
export const ownerAt = (tokens: Tokens): Effect.Effect<Owner> =>
  Tie.useSync(({ owners }) => {
    const owner = owners?.get(tokens) ?? tokens.owner()
    owners?.set(tokens, owner)
    return owner
  })

/** An effect that has signed a user in goes on as that user. */
export const untie = (tokens: Tokens): Effect.Effect<void> => Tie.useSync(({ owners }) => void owners?.delete(tokens))
