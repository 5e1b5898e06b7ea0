import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { complaintsOf } from "../../support/days.ts"
import { subject } from "./days.ts"

it.effect("live answers are those of their plain twin on a day of faults", () =>
  Effect.map(complaintsOf(subject, [1]), (complaints) => expect(complaints).toEqual([])))
