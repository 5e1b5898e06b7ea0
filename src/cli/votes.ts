/**
 * Says what members without a vote wait for, and how to end the wait.
 *
 * @module
 */
import { majority } from "../model/Quorum.ts"
import * as View from "../model/View.ts"
import type { Status } from "../replicated/wire/messages.ts"

/** The advice for the members among these nodes that have no vote; `undefined` if there is none to give. */
export const adviceOnVotes = (
  answers: ReadonlyArray<Pick<Status, "decided" | "node" | "view" | "votes" | "warnings">>,
): string | undefined => {
  // A node on an empty disk may know only the first view.
  const [latest] = answers.flatMap(({ view }) => view === undefined ? [] : [view]).toSorted((a, b) =>
    b.number - a.number
  )
  if (latest === undefined) return undefined
  const members = View.namesOf(latest.members)
  // A member that its peers refuse has no vote either. Its warning names the cure for that.
  if (answers.some(({ node, votes, warnings }) => members.includes(node) && !votes && warnings.length > 0)) {
    return undefined
  }
  const waiting = members.filter((member) => answers.some(({ node, votes }) => node === member && !votes))
  const names = waiting.join(", ")
  if (waiting.length === 0) return undefined
  if (waiting.length === 1) {
    return `${names} has no vote until every other member has answered it, and it has caught up. ` +
      "Start the members that are down."
  }
  const wait = `${names} have no vote until every other member has answered them. Start the members that are down.`
  // Then there is no survivor to recover from, unless it is one of those that do not answer.
  if (answers.every(({ decided }) => decided === 0)) {
    if (!members.every((member) => answers.some(({ node }) => node === member))) return wait
    return `${names} have no vote, and no member holds any data. If this lasts, a disk was lost before the cluster ` +
      "began: start all nodes on empty directories with --disk new. If it has served before, restore a backup instead."
  }
  const cure = members.length - waiting.length >= majority(members.length).phase2
    ? "run synod members replace NAME NAME=ADDRESS for each"
    : "see synod members recover --help"
  return `${wait} If all run and this lasts, these wait for each other, because each may have lost its disk: ${cure}.`
}
