/** The stores as subjects of simulated days. */
import { expect, it } from "vitest"
import { shards } from "../../src/testing/builtin/stores/shards.ts"
import { subjects } from "../../src/testing/builtin/stores/subjects.ts"
import { workflows } from "../../src/testing/builtin/stores/workflows.ts"

it("The subjects of the stores report every situation that their days can reach", () => {
  expect(subjects.map(({ situations }) => situations)).toEqual([shards().situations, workflows().situations])
})
