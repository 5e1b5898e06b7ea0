/**
 * Shrinks a failed run, by replaying it with fewer decisions.
 *
 * @module
 */
import type { Choice } from "../Moves.ts"
import { type Decision, prefixesOf, type Run, type Runs } from "./Runs.ts"

/** Runs lose up to this many decisions in a row at once: enough for a whole election. */
const longestCut = 8

const isOfPacket = ({ kind }: Choice): boolean => kind === "delivery" || kind === "duplicate" || kind === "loss"

/** The packets of the same type on the same link as this one, in the order in which a run has sent them. */
const sentLike = <H>({ tables: { histories, parts } }: Runs<H>, run: Run, packet: number): ReadonlyArray<number> => {
  const tagOf = (packet: number) => parts.packets[packet]?.envelope.message._tag
  return prefixesOf(run)
    .flatMap(({ events }) => events.flatMap((event) => histories.sentIn(event)))
    .filter((other) => parts.links[other] === parts.links[packet] && tagOf(other) === tagOf(packet))
}

/**
 * The choice that stands for a decision of another run. Without an earlier election, say, every later message has
 * another ballot. So a message that is missing gives way to one of its type that is as recent.
 */
const counterpart = <H>(runs: Runs<H>, run: Run, { after, choice }: Decision): Choice | undefined => {
  const alike = runs.choicesAfter(run).filter(({ actor, kind }) => actor === choice.actor && kind === choice.kind)
  const same = alike.find(({ ahead, subject }) => subject === choice.subject && ahead === choice.ahead)
  if (same !== undefined || !isOfPacket(choice)) return same
  const sent = sentLike(runs, after, choice.subject)
  const packet = sentLike(runs, run, choice.subject).at(sent.lastIndexOf(choice.subject) - sent.length)
  return alike.find(({ subject }) => subject === packet)
}

/** Continues a run with those of the decisions that are still possible, up to its first failure. */
const replay = <H>(runs: Runs<H>, from: Run, decisions: ReadonlyArray<Decision>): Run =>
  decisions.reduce((run, decision) => {
    const choice = run.failure === undefined ? counterpart(runs, run, decision) : undefined
    const outcomes = choice === undefined ? [] : runs.extend(run, choice)
    return outcomes[decision.outcome] ?? outcomes[0] ?? run
  }, from)

/** The run without so many decisions from this depth on. */
const without = <H>(runs: Runs<H>, run: Run, depth: number, count: number): Run => {
  const [first, ...rest] = prefixesOf(run).flatMap(({ last }) => last === undefined ? [] : [last]).slice(depth)
  return first === undefined ? run : replay(runs, first.after, rest.slice(count - 1))
}

/** Yields the shortest run so far that breaks the same property, after each trial. The last needs all its steps. */
export function* shrink<H>(runs: Runs<H>, failed: Run): Generator<Run> {
  let shortest = failed
  for (let before = Infinity; shortest.depth < before;) {
    before = shortest.depth
    for (let count = 1; count <= longestCut; count++) {
      for (let depth = shortest.depth - count; depth >= 0; depth--) {
        const shorter = without(runs, shortest, depth, count)
        if (shorter.failure?.property === failed.failure?.property) shortest = shorter
        yield shortest
      }
    }
  }
}
