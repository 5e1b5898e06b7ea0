/** Runs the script of a witness on the accounts of the tests of partitions. */
import { Effect } from "effect"
import type { ReplicatedClient } from "@synod/synod"
import { TestCluster, type TestClusterOptions } from "@synod/synod/testing"
import { accounts } from "../../partitions/fixture.ts"
import type { Slip } from "../Slip.ts"

export const onAccounts = (
  script: () => Generator<Effect.Effect<unknown, unknown, TestCluster | ReplicatedClient>, string | undefined>,
  options: TestClusterOptions = {},
): Slip["witness"] => Effect.provide(Effect.gen(script), TestCluster.layer({ services: [accounts()], ...options }))
