/**
 * The two sides of a comparison, and the order of their turns.
 *
 * @module
 */
import { Effect } from "effect"
import { mean } from "../../src/testing/compare/report/Report.ts"

/** The working tree, or the commit that it is compared with. */
export type Side = "tree" | "commit"

/** A value for each side. */
export type Sides<A> = { readonly [side in Side]: A }

/** Runs an effect for one side and then for the other. The sides take turns to go first, by the number of the turn. */
export const inTurn = <A, E, R>(
  turn: number,
  run: (side: Side) => Effect.Effect<A, E, R>,
): Effect.Effect<Sides<A>, E, R> =>
  turn % 2 === 0
    ? Effect.zipWith(run("tree"), run("commit"), (tree, commit) => ({ tree, commit }))
    : Effect.zipWith(run("commit"), run("tree"), (commit, tree) => ({ tree, commit }))

/** Runs something for each item, with the sides in turn, and returns the mean of each side. */
export const means = <Item, E, R>(
  round: number,
  items: ReadonlyArray<Item>,
  run: (side: Side, item: Item) => Effect.Effect<number, E, R>,
): Effect.Effect<Sides<number>, E, R> =>
  Effect.map(
    Effect.forEach(items, (item, index) => inTurn(round + index, (side) => run(side, item))),
    (all) => ({ tree: mean(all.map(({ tree }) => tree)), commit: mean(all.map(({ commit }) => commit)) }),
  )

/** Runs an effect for both sides at once. */
export const together = <A, E, R>(run: (side: Side) => Effect.Effect<A, E, R>): Effect.Effect<Sides<A>, E, R> =>
  Effect.all({ tree: run("tree"), commit: run("commit") }, { concurrency: "unbounded" })
