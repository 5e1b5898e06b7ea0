/**
 * The events of a run. They are recorded to compare, check and draw the run.
 *
 * @module
 */
import { Context, Predicate } from "effect"
import type { Address } from "./Address.ts"
import type { NodeId } from "./NodeId.ts"

/** An event at a node or on the network. Messages and events are in their decoded form. */
export type TraceEvent =
  | { readonly _tag: "Started"; readonly node: NodeId }
  /** If the node stopped because a role violated an invariant, `violation` says which. */
  | { readonly _tag: "Stopped"; readonly node: NodeId; readonly violation?: string }
  | { readonly _tag: "Sent"; readonly from: Address; readonly to: Address; readonly message: unknown }
  /**
   * A message that was not delivered. If a network lost it, it is in its encoded form. It is `undefined` if no longer
   * known.
   */
  | {
    readonly _tag: "Lost"
    readonly from: Address
    readonly to: Address
    readonly message: unknown
    readonly why: string
  }
  | { readonly _tag: "Received"; readonly from: Address; readonly to: Address; readonly message: unknown }
  | { readonly _tag: "TimerFired"; readonly self: Address; readonly timer: string }
  | { readonly _tag: "Emitted"; readonly self: Address; readonly event: unknown }
  | { readonly _tag: "Became"; readonly self: Address; readonly mode: string }
  | { readonly _tag: "Restarted"; readonly self: Address; readonly why: string }
  /** The decoded state of a role's instance, recorded at its start and after each step that changes it. */
  | { readonly _tag: "Changed"; readonly self: Address; readonly state: object }
  /** A fault begins for these nodes, as the label describes. It lasts until the `FaultEnded` with the same `fault`. */
  | {
    readonly _tag: "FaultBegan"
    readonly fault: string
    readonly label: string
    readonly nodes: ReadonlyArray<NodeId>
  }
  | { readonly _tag: "FaultEnded"; readonly fault: string }

/** Called with each event. The default, `undefined`, costs one comparison per event. */
export type Recorder = ((event: TraceEvent) => void) | undefined

/** The recorder of this program's events. */
export const Recorder: Context.Reference<Recorder> = Context.Reference<Recorder>("@synod/synod/model/Recorder", {
  defaultValue: () => undefined,
})

/** A trace shows the time that a step has read as if the role had emitted this. No listener of the node gets it. */
export type ClockRead = { readonly _tag: "ClockRead"; readonly nowMs: number }

/** The event for a reading of this time. */
export const clockRead = (nowMs: number): ClockRead => ({ _tag: "ClockRead", nowMs })

export const isClockRead = (event: unknown): event is ClockRead =>
  Predicate.isTagged(event, "ClockRead") && "nowMs" in event && Predicate.isNumber(event.nowMs)
