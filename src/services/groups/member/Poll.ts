/**
 * The answers to one question, and the rules that say when they are enough.
 *
 * @module
 */
import { Array as Arr, Deferred, type Equivalence, Exit, Option } from "effect"
import { type MembershipError, NoAnswer } from "../errors.ts"
import type { Peer, Reply } from "../Member.ts"
import { nameOf } from "./Codec.ts"

/** How far a poll has come. */
export interface Tally<Answer> {
  readonly asked: number
  /** How many may still answer. */
  readonly waiting: number
  readonly replies: ReadonlyArray<Reply<Answer>>
  readonly failures: ReadonlyArray<string>
}

/** Gives the result, or none if there can be none any more. Gives `undefined` while that is open. */
export type Rule<Answer, Result> = (tally: Tally<Answer>) => Option.Option<Result> | undefined

export const first = <Answer>(): Rule<Answer, Answer> => ({ replies: [reply], waiting }) =>
  reply !== undefined ? Option.some(reply.answer) : waiting === 0 ? Option.none() : undefined

/** Members that leave still count as asked. Otherwise the wrong ones could become a majority. */
export const majority = <Answer>(agree: Equivalence.Equivalence<Answer>): Rule<Answer, Answer> => {
  const candidates: Array<{ readonly answer: Answer; votes: number }> = []
  let [counted, maxVotes] = [0, 0]
  return ({ asked, replies, waiting }) => {
    for (const { answer } of replies.slice(counted)) {
      const candidate = candidates.find((candidate) => agree(candidate.answer, answer)) ?? { answer, votes: 0 }
      if (candidate.votes++ === 0) candidates.push(candidate)
      if (2 * candidate.votes > asked) return Option.some(candidate.answer)
      maxVotes = Math.max(maxVotes, candidate.votes)
    }
    counted = replies.length
    return 2 * (maxVotes + waiting) > asked ? undefined : Option.none()
  }
}

export const all =
  <Answer>(): Rule<Answer, Arr.NonEmptyReadonlyArray<Reply<Answer>>> => ({ failures, replies, waiting }) => {
    if (failures.length > 0) return Option.none()
    if (waiting > 0) return undefined
    return Option.liftPredicate(replies.toSorted((a, b) => a.from.id - b.from.id), Arr.isArrayNonEmpty)
  }

/** A question that is under way. */
export class Poll<Answer, Result> {
  readonly done = Deferred.makeUnsafe<Result, NoAnswer | MembershipError>()
  /** Those that may still answer; `undefined` until the question has its place in the order. */
  waiting: Set<number> | undefined
  private asked = 0
  private readonly replies: Array<Reply<Answer>> = []
  private readonly failures: Array<string> = []
  private readonly group: string
  private readonly agree: Equivalence.Equivalence<Answer>
  private readonly rule: Rule<Answer, Result>

  constructor(group: string, agree: Equivalence.Equivalence<Answer>, rule: Rule<Answer, Result>) {
    this.group = group
    this.agree = agree
    this.rule = rule
  }

  begin(members: ReadonlyArray<Peer>): void {
    this.waiting = new Set(members.map(({ id }) => id))
    this.asked = members.length
    this.judge(this.waiting)
  }

  answered(from: Peer, answer: Answer): void {
    if (this.waiting?.delete(from.id) !== true) return
    this.replies.push({ from, answer })
    this.judge(this.waiting)
  }

  failed(from: Peer, problem: string): void {
    if (this.waiting?.delete(from.id) !== true) return
    this.failures.push(`${nameOf(from)}: ${problem}`)
    this.judge(this.waiting)
  }

  left({ id }: Peer): void {
    if (this.waiting?.delete(id) === true) this.judge(this.waiting)
  }

  abandon(exit: Exit.Exit<never, MembershipError>): void {
    Deferred.doneUnsafe(this.done, exit)
  }

  private judge(open: Set<number>): void {
    if (Deferred.isDoneUnsafe(this.done)) return
    const { agree, asked, failures, group, replies } = this
    const [answered, waiting] = [replies.length, open.size]
    const result = this.rule({ asked, waiting, replies, failures })
    if (result === undefined) return
    const left = asked - waiting - answered - failures.length
    const none = () => {
      const distinct = Arr.dedupeWith(replies.map(({ answer }) => answer), agree).length
      return Exit.fail(new NoAnswer({ group, asked, answered, distinct, left, failures: [...failures] }))
    }
    Deferred.doneUnsafe(this.done, Option.match(result, { onSome: Exit.succeed, onNone: none }))
  }
}
