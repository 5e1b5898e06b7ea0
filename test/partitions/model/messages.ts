/**
 * What partitions and the command send each other.
 *
 * @module
 */
import { Schema } from "effect"
import { Address, Message, NodeId } from "@synod/synod/role"
import { Letter, type Name, Store, Version } from "./Store.ts"

export const addressOf = (name: Name) => Address.make(NodeId.NodeId.make(name), "Partition")

/** Between any two partitions. The `version` is the hint that corrects a stale map. */
export const Deliver = Message.make("Deliver", { version: Version, number: Schema.Natural, letter: Letter })
export const Acknowledge = Message.make("Acknowledge", { version: Version, counter: Schema.Natural })

/** From the command to the old partition, and its answer once it may cut. */
export const Begin = Message.make("Begin", {})
export const Cut = Message.make("Cut", {})
export const Undo = Message.make("Undo", {})
export const Ready = Message.make("Ready", {})

/** From the old partition to the new one. A `Copy` stands for a snapshot and the log up to some slot. */
export const Copy = Message.make("Copy", { store: Store })
export const Discard = Message.make("Discard", {})

/** From the new partition to the old one. */
export const CaughtUp = Message.make("CaughtUp", {})
export const Activated = Message.make("Activated", {})

/** Emitted when a letter takes effect. */
export const Handled = Message.make("Handled", { letter: Letter })
