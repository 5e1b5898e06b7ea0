/**
 * Small worlds for the reads of Multi-Paxos: leaders take over from each other, and clients read at any moment.
 *
 * @module
 */
import type * as Model from "../../explore/Model.ts"
import { type Readers, readsOn } from "../../worlds/log.ts"
import type { Readings } from "../../worlds/logProperties.ts"
import { stage, type World } from "./multiPaxos.ts"

export { type Readers, readsOn } from "../../worlds/log.ts"
export { linearizableReads, type Read, type Readings, readings } from "../../worlds/logProperties.ts"

/** A small world with readers. */
export interface ReadWorld extends Omit<World, "reaches">, Readers {}

/** Replicas that take over from each other while clients read. Checks that no read returns a stale slot. */
export const reads = (name: string, { reaches = {}, readers, ...world }: ReadWorld): Model.Model<Readings> =>
  readsOn(stage(world), name, { reaches, readers })
