/**
 * A role with some of its handlers replaced, for a variant of a protocol.
 *
 * @module
 */
import type * as Message from "./Message.ts"
import { failWithoutProgram, inTable, tagsOf, throwFirst } from "./mistakes.ts"
import { ignore, type Role } from "./Role.ts"
import type { AnyProgram, Situation } from "./Step.ts"

/** What a handler of a variant gets besides the state, the message and the situation. */
export interface Replaced<State, M, P, Rules> {
  /** The handler that it replaces, in the mode of the given state. */
  readonly original: (state: State, message: M) => P
  /** The rules of the variant. */
  readonly rules: Rules
}

/** Handlers that replace those of a role in every mode. `P` is the type of the role's programs. */
export type Overrides<State, Receives extends Message.Any, P, Rules> = {
  readonly [M in Receives as M["_tag"]]?: (
    state: State,
    message: M,
    situation: Situation,
    replaced: Replaced<State, M, P, Rules>,
  ) => P
}

type Erased<State, Receives, Rules> = (
  state: State,
  message: Receives,
  situation: Situation,
  replaced: Replaced<State, Receives, AnyProgram<State>, Rules>,
) => AnyProgram<State>

/** The role with these handlers. A node checks it, even if it does not check the original. Throws if one could never run. */
export const override = <State extends object, Receives extends Message.Any, Rules>(
  role: Role<State, Receives>,
  on: object,
  rules: Rules,
): Role<State, Receives> => {
  throwFirst(inTable(role.name, "on", on, "message", tagsOf(role.receives) ?? Object.keys(on)))
  // Only the caller knows which messages the role may send. It has checked the handlers as `Overrides`.
  const handlers = on as { readonly [tag: string]: Erased<State, Receives, Rules> }
  return {
    ...role,
    unchecked: false,
    vouched: false,
    handle(state, stimulus, situation) {
      if (stimulus._tag !== "Message") return role.handle(state, stimulus, situation)
      const { message } = stimulus
      const handler = handlers[message._tag]
      if (handler === undefined) return role.handle(state, stimulus, situation)
      const original = (state: State, message: Receives): AnyProgram<State> =>
        role.handle(state, { _tag: "Message", message }, situation) ?? ignore(state)
      return handler(state, message, situation, { original, rules }) ?? failWithoutProgram()
    },
  }
}
