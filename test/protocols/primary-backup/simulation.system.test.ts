import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { primaryBackup, primaryBackupPaxos } from "../../../src/testing/campaign/mod.ts"
import { complaintsOf } from "../../support/days.ts"
import { blocks, range } from "../../support/seeds.ts"

for (const [subject, days] of [[primaryBackup(), 1], [primaryBackupPaxos(), 3]] as const) {
  for (const seeds of blocks(1, days)) {
    it.effect(`${subject.name} keeps its guarantees under drawn faults, and goes on after them: ${range(seeds)}`, () =>
      Effect.gen(function* () {
        expect(yield* complaintsOf(subject, seeds)).toEqual([])
      }))
  }
}
