/** The runs that `synod chaos` refuses before it starts anything. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestConsole } from "effect/testing"
import { run } from "../../src/cli/command.ts"
import { Extensions } from "../../src/cli/Extensions.ts"
import { command, platform } from "./inProcess.ts"
import { Tally } from "./tally.ts"

it.each([
  ["--liars 3", "no correct node is left among 3"],
  ["--protocol pbft --liars 7", "no correct node is left among 7"],
  ["--protocol pbft --nodes 4 --liars 4", "no correct node is left among 4"],
  ["--service nothing", "choose one of key-value, lock-server, bank, deploys"],
  ["--partitions 2 --protocol pbft", "not under PBFT or Mencius"],
  ["--partitions 2 --service bank", "does not go with"],
  ["--partitions 2 --change-every 5", "does not go with"],
  ["--partitions 6 --nodes 5", "at most 26 nodes"],
  ["--liars=-1", "a whole number, 0 or more"],
  ["--service bank --protocol pbft", "needs transactions, which pbft does not offer"],
  ["--service deploys --protocol pbft", "which every replica of pbft runs"],
  ["--service deploys --liars 1", "a deploy trusts every node"],
  ["--service bank --liars 1", "transactions trust every node"],
  ["--service bank --change-every 5", "past the proxies"],
  ["--protocol pbft --change-every 5", "keeps its members and its protocol"],
  ["--liars 1 --change-every 5", "a change trusts every node"],
  ["--liars 1 --change-every 2m", "a change trusts every node"],
])("synod chaos refuses %s", async (flags, words) => {
  const { code, err } = await command("chaos", ...flags.split(" "))
  expect([code, err]).toEqual([1, expect.stringContaining(words)])
})

it.effect.each(["bank", "Bank"])(
  "--service bank means a program's own %s, which may run on PBFT",
  (name) =>
    Effect.gen(function* () {
      // The directory is the last thing that it checks.
      yield* Effect.flip(run(["chaos", "--service", "bank", "--protocol", "pbft", "--keep-data", "test"]))
      expect((yield* TestConsole.errorLines).join()).toContain('"test" is not empty')
    }).pipe(
      Effect.provideService(Extensions, { services: [{ ...Tally, name }], subjects: [] }),
      Effect.provide(platform),
    ),
)
