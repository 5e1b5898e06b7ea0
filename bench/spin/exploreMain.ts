/**
 * Explores the world of `paxos.pml`, and prints its figures in SPIN's words.
 *
 * @module
 */
import { Effect } from "effect"
import { duel } from "../../src/testing/builtin/worlds/paxos.ts"
import { Explore } from "../../src/testing/explore/mod.ts"

const { symmetry: _, ...model } = duel("Paxos, 2 proposers, 3 acceptors")
const { counterexamples, elapsedMs, states } = await Effect.runPromise(Explore.check(model))
console.log(`errors: ${counterexamples.length}\n${states} states, stored\nelapsed time ${elapsedMs / 1000} seconds`)
