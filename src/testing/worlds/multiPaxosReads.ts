/**
 * Small worlds for the reads of Multi-Paxos: leaders take over from each other, and clients read at any moment.
 *
 * @module
 */
import type * as Model from "../explore/Model.ts"
import { type Readers, type Readings, readsOn } from "./logReads.ts"
import { stage, type World } from "./multiPaxos.ts"

export * from "./logReads.ts"

/** A small world with readers. */
export interface ReadWorld extends Omit<World, "reaches">, Readers {}

/** Replicas that take over from each other while clients read. Checks that no read returns a stale slot. */
export const reads = (name: string, world: ReadWorld): Model.Model<Readings> =>
  readsOn(stage({ ...world, reaches: {} }), name, world)
