import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { pbft } from "../../src/protocols/pbft/layer.ts"
import { onProtocol } from "../../src/testing/campaign/mod.ts"
import { mencius } from "../../src/variants/mod.ts"
import { complaintsOf } from "../support/days.ts"
import { withDeploys, withoutJobs } from "./days.ts"

const days = [[withDeploys, 0], [withDeploys, 2], [onProtocol(withoutJobs, pbft), 1], [
  onProtocol(withoutJobs, mencius),
  1,
]] as const

for (const [subject, seed] of days) {
  it.effect(`${subject.name}, seed ${seed}: all that actors send takes effect once, in order and in time`, () =>
    Effect.map(complaintsOf(subject, [seed]), (complaints) => expect(complaints).toEqual([])))
}
