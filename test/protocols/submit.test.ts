import { Cause, Effect } from "effect"
import { expect, it } from "vitest"
import { NoLeader, type ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import { submitTo, withShortcut } from "../../src/protocols/submit.ts"

const heardThrough = (wrap: (log: ReplicatedLogService, heard: Array<string>) => ReplicatedLogService) => {
  const heard: Array<string> = []
  const propose = withShortcut(() => Effect.fail(new NoLeader()), () => void heard.push("shortcut"))
  const fork = (effect: Effect.Effect<void>) => (heard.push("fiber"), Effect.runSync(effect))
  submitTo(wrap({ propose } as ReplicatedLogService, heard), fork)("command", (cause) => {
    heard.push((Cause.squash(cause) as NoLeader)._tag)
  })
  return heard
}

it("a log with a shortcut takes a command without a fiber, also within a wrapper that leaves propose alone", () => {
  expect(heardThrough((log) => ({ ...log }))).toEqual(["shortcut"])
})

it("a wrapper that replaces propose sees each command, and the caller hears of its failure", () => {
  const heard = heardThrough((log, heard) => ({ ...log, propose: (one) => (heard.push("wrapper"), log.propose(one)) }))
  expect(heard).toEqual(["wrapper", "fiber", "NoLeader"])
})
