/**
 * The class of a replica's state machine.
 *
 * @module
 */
import { Context } from "effect"
import { StateMachine } from "../machine/StateMachine.ts"

/** A simulation provides a subclass, which notes what the machine does. */
export const Machine: Context.Reference<typeof StateMachine> = Context.Reference("@synod/synod/replicated/Machine", {
  defaultValue: () => StateMachine,
})
