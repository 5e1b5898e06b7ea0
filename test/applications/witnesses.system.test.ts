/** Each planted bug is real, whatever a search says. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { bugs } from "./applications.ts"

it.effect.each(bugs)("a script shows harm only if $name", ({ application, name, witness }) =>
  Effect.gen(function* () {
    expect(yield* witness(application.program(name))).toBe(true)
    expect(yield* witness(application.program())).toBe(false)
  }))
