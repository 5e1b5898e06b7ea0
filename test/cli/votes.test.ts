/** What `synod status` says about members without a vote. */
import { expect, it } from "vitest"
import { adviceOnVotes } from "../../src/cli/status.ts"
import { Slot } from "../../src/model/Slot.ts"
import * as View from "../../src/model/View.ts"
import { id } from "../protocols/log/Replicas.ts"

const viewOf = (members: string): View.View =>
  View.first(Array.from(members, (name) => ({ node: id(name), address: name })), "raft")

/** The answers of these nodes. */
const answers = (view: View.View, nodes: string, votes: boolean, ...warnings: ReadonlyArray<string>) =>
  Array.from(nodes, (name) => ({ node: id(name), view, votes, warnings, decided: Slot.make(votes ? 1 : 0) }))

const advice = (members: string, voters: string, others: string) =>
  adviceOnVotes([...answers(viewOf(members), voters, true), ...answers(viewOf(members), others, false)])

it("says nothing if all members that answer vote, whatever other nodes do", () => {
  expect(advice("abc", "ab", "d")).toBeUndefined()
})

it("says whom one member waits for, even if it answers at two addresses", () => {
  expect(advice("abc", "a", "cc")).toMatch(/^c has no vote until every other member has answered it.* down\.$/)
})

it("names the last resort only if too few members are left to serve", () => {
  expect(advice("abc", "b", "ac")).toMatch(/^a, c have no vote.*wait for each other.*members recover/)
  expect(advice("abcde", "b", "ac")).toMatch(/^a, c have no vote.*wait for each other.*members replace/)
})

it("advises to start over only if all members answer, and none holds data", () => {
  expect(advice("abc", "", "abc")).toMatch(/no member holds any data.*--disk new.*restore a backup/)
  expect(advice("abc", "", "ac")).toMatch(/^a, c have no vote.* down\.$/)
  expect(advice("abc", "b", "ac")).not.toContain("--disk new")
})

it("adds nothing to the warning of a member without a vote", () => {
  expect(adviceOnVotes(answers(viewOf("abc"), "bc", false, "a belongs to another cluster"))).toBeUndefined()
})

it("is not put off by the warning of a node that was removed", () => {
  const view = viewOf("abc")
  expect(adviceOnVotes([...answers(view, "c", false), ...answers(view, "d", false, "it was removed")])).toMatch(
    /^c has/,
  )
})

it("goes by the latest view that any node knows", () => {
  const latest = { ...viewOf("ab"), number: 2 }
  expect(adviceOnVotes([...answers(viewOf("abc"), "c", false), ...answers(latest, "a", true)])).toBeUndefined()
})
