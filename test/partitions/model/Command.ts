/**
 * The command that splits a partition. It stores nothing, so it may die at any moment and run again.
 *
 * @module
 */
import { Schema } from "effect"
import { reply, Role, send } from "@synod/synod/role"
import { addressOf, Begin, Cut, Ready, Undo } from "./messages.ts"

const fields = { wish: Schema.Literals(["none", "split", "undo"]) }
type State = Role.StateOf<typeof fields>

export const Command = Role.make("Command", {
  receives: [Ready],
  sends: [Begin, Cut, Undo],
  state: fields,
  durable: [],
  initial: (): State => ({ wish: "none" }),
  on: {
    *Ready(state) {
      if (state.wish === "split") yield* reply(Cut({}))
      return state
    },
  },
})

/** Starts the command, or repeats its request. */
export function* ask({ wish }: State) {
  yield* send(addressOf("old"), wish === "undo" ? Undo({}) : Begin({}))
  return { wish: wish === "none" ? "split" : wish } as const
}

/** An operator or a timeout gives up. The request may come too late. */
export function* giveUp() {
  return yield* ask({ wish: "undo" })
}
