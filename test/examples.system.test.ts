import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { execFile } from "node:child_process"
import { existsSync, readdirSync } from "node:fs"
import { basename } from "node:path/posix"
import { simulate } from "../examples/simulate-a-bad-day.ts"
import { blocksOf } from "./manual/page.ts"

/** Runs an example as its reader would: in a process of its own, with no permissions. */
const run = (example: string): Effect.Effect<string, Error> =>
  Effect.callback((resume) => {
    execFile(process.execPath, ["run", "--no-prompt", `examples/${example}`], (error, stdout, stderr) =>
      resume(error === null ? Effect.succeed(stdout) : Effect.fail(new Error(stderr, { cause: error }))))
  })

/** What the story of each example comes to. */
const tells: Readonly<Record<string, RegExp>> = {
  "arbiter.ts": /^(\w+: holds\n){4}a simulated day: 0 violations$/m,
  "checking.ts": /not linearizable[^]*✗ fits into none of them[^]*not strictly serializable/,
  "composing.ts": /^2 chairs: order 1, and 8 are left\n5 chairs: TooPoor, and 8 are left$/m,
  "decide-a-value.ts": /^Grace learns that it is (soup|pasta|salad)$/m,
  "explore-two-phase-commit.ts": /"every outcome is the first" is violated after 9 steps/,
  "explorer.ts":
    /within the constraint[^]*weak fairness: violated[^]*strong fairness: every property holds[^]*of the history/,
  "first-protocol.ts":
    /at once: every property holds[^]*in a crash: violated[^]*On bad day 3 [^]*takes 1 round trip\nA running node draws 1$/m,
  "fencing-token.ts": /^Ada is refused: her token is 1, and 2 has been seen$/m,
  "flexible-paxos.ts": /two to promise and 3 to choose: every property holds in every behaviour/,
  "groups.ts":
    /first answer is 42$[^]*42, 42, 42, 1042, 1042\nthe majority says 42$[^]*expelled\nEdsger .* finds 2 done\n.* 1, 4, 9, 16, 25$/m,
  "middleware.ts": /^without a ticket: Unauthorized\n(line 1: .* by Ada)\nagain: \1$/m,
  "moving-to-a-table.ts": /^After row B, 12 seats are booked\nAfter row C, 18 seats are booked$/m,
  "outbox.ts": /takes the desk\n.* ignores the desk: it has it already\n.* takes the lamp\n0 orders are left$/m,
  "place-an-order.ts":
    /order-2.* aborted\n {2}free: 20 chairs, 500 euros, 4 places[^]*200 held[^]*16 chairs, 300 euros, 3 places$/m,
  "signing.ts": /a careful reader: every property holds[^]*a hasty reader: violated/,
  "primary-backup.ts": /^view 3: primary \w, backup \w\n"milk" is in slot 1$[^]*"biscuits" fails with ProposalTimeout/m,
  "primary-backup-shortcuts.ts":
    /acknowledged write" is violated after 4 steps[^]*before it" is violated after 5 steps[^]*backup: every property holds/,
  "problems/acknowledged-too-early.ts":
    /"a write that is acknowledged is somewhere" is violated after 6 steps[^]*one replica is lost: every property holds/,
  "problems/duelling-proposers.ts":
    /3 ballots: yes[^]*at once: (?!30)\d+ of 30 are done[^]*up to 5 ms, then doubled: 30 of 30/,
  "problems/endless-indecision.ts":
    /every property holds[^]*This is the state after step \d+ again, and so on for ever. "somebody decides" never holds/,
  "problems/forgetful-acceptor.ts":
    /with its disk: every property holds[^]*empty disk: "agreement: only a single value is chosen" is violated/,
  "problems/leader-fails-midway.ts":
    /dies with its leader"\? No[^]*is chosen"\? No[^]*has accepted is chosen"\? No[^]*any moment: every property holds/,
  "problems/liars-and-votes.ts":
    /"the reader believes only the right value" is violated[^]*"the reader comes to believe a value" is violated[^]*Three .* holds/,
  "problems/participants-in-doubt.ts":
    /"p1 does not stay in doubt" is violated[^]*restarts: every property holds[^]*is cut: "agreement.* is violated([^]*^Paxos Commit, .* holds){2}/m,
  "problems/partition-taken-for-a-crash.ts":
    /"at most one client holds the lock" is violated after 7 steps[^]*of three, and one may crash: every property holds/,
  "problems/replicas-without-order.ts":
    /"replicas that have handled both writes are equal" is violated[^]*gives each write its place: every property holds/,
  "problems/two-generals.ts": /^ {2}at most 6: .*6 ✗ +B attacks alone$[^]*with up to six messengers, 34 fail this way/m,
  "replicated-counter.ts": /is back and counts 26$/m,
  "simulate-a-bad-day.ts": /^seed 3: (\w+), \1, \1 after \d+ ms/m,
  "state-changes.ts":
    /^a deals the (\w+)\na deals the (\w+)\na dies\n[bc] deals the (\w+)(\n[abc] holds \1, \2, \3){3}$/m,
  "strawmen.ts":
    /A single acceptor, which may stop: violated[^]*EPaxos with one ballot: violated[^]*two different values[^]*EPaxos with two: a guided search found no violation/,
  "tables.ts": /unique index "receipt".*\nAda has Emma and Ulysses\nAda has Walden\nLater, 3 reminders are sent$/m,
  "transactions.ts":
    /Ada has 70 .* Bob 30 .*\n500 refused as Overdrawn: Ada has 70 .* Bob 30 .*\n.* crashed\n.* Ada has 50 .* Bob 50 in Tokyo$/m,
}

/** Shared by the problems; prints nothing by itself. */
const shared = "problems/tell.ts"

/** The examples that are quoted elsewhere than on the page of the same name. */
const quotedIn: Record<string, string> = {
  "explorer.ts": "src/testing/explore/README.md#fairness",
  "primary-backup.ts": "src/protocols/primary-backup/README.md#a-bare-log",
}

/** The lines that a page of docs quotes from what the example prints. */
const quotedFrom = (example: string): ReadonlyArray<string> => {
  const page = quotedIn[example] ?? `docs/${basename(example, ".ts")}.md`
  return example in quotedIn || existsSync(page)
    ? blocksOf(page, "").flatMap((block) => block.split("\n").filter((line) => line !== "  …"))
    : []
}

it("every example is run here", () => {
  // The files of first-service, starter, starter-react and tutorial make projects. Those of effect, shop, chat, sign-in, page-client, react, actors and changing-a-service need permissions,
  // and so do one-rule.ts, counting-raft.ts, plain-roles.ts, fixed-sequencer.ts, leader-lease.ts, round-robin.ts,
  // thrifty-accepts.ts, relay-groups.ts, registrar.ts and two-stores.ts. They have tests of their own.
  const examples = readdirSync("examples", { recursive: true, encoding: "utf8" })
    .filter((path) =>
      path.endsWith(".ts") &&
      !/^((first-service|starter|starter-react|tutorial|effect|shop|chat|sign-in|page-client|react|actors|changing-a-service)\/|one-rule|counting-raft|thrifty-accepts|relay-groups|plain-roles|fixed-sequencer|leader-lease|round-robin|registrar|two-stores)/
        .test(path)
    )
  expect(examples.toSorted()).toEqual([...Object.keys(tells), shared].toSorted())
})

for (const [example, story] of Object.entries(tells)) {
  it.live(`examples/${example} tells its story without a warning, and asks for no permission`, () =>
    Effect.gen(function* () {
      const told = yield* run(example)
      expect(told).toMatch(story)
      for (const line of quotedFrom(example)) expect(told).toContain(line)
      expect(told).not.toMatch(/ (WARN|ERROR) /)
    }))
}

it.effect("a simulated day is the same for the same seed, and another for another", () =>
  Effect.gen(function* () {
    const [day, again, other] = yield* Effect.all([simulate(1), simulate(1), simulate(2)])
    expect(again).toEqual(day)
    expect(other.digest).not.toBe(day.digest)
  }))
