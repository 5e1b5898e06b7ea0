/**
 * The `self` of a handler that is watched for a forgotten `yield*`. Reads count too: without it, `if (self.exists)` is always true.
 *
 * @module
 */
import { type Effect, Record } from "effect"
import { expectRun } from "../replicated/machine/service/unrun.ts"
import type { Turn } from "./Turn.ts"

type Method = (...args: ReadonlyArray<unknown>) => Effect.Effect<unknown, unknown>

const ofState = ["set", "update", "cancel"]

/** A copy of `owner` in which the functions with these names are watched. */
const watching = (prefix: string, owner: object, names: ReadonlyArray<string> = Object.keys(owner)): object => ({
  ...owner,
  ...Object.fromEntries(names.map((name) => {
    const method: Method = Reflect.get(owner, name)
    return [name, (...args: ReadonlyArray<unknown>) => expectRun(prefix + name, method(...args))]
  })),
})

/** `tables` has the names of the actor's tables as its keys. */
export const watchedSelf = (self: Turn["self"], tables: Readonly<Record<string, unknown>>): object => ({
  ...watching("self.", self, ofState),
  ...Record.map(tables, (_, name) => watching(`self.${name}.`, Reflect.get(self, name))),
  timer: (name: string, timing: unknown) => watching("self.timer(…).", self.timer(name, timing)),
  get exists() {
    return expectRun("self.exists", self.exists)
  },
  get delete() {
    return expectRun("self.delete", self.delete)
  },
})
