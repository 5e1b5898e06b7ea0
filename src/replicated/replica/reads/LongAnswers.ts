/**
 * Makes the JSON of long answers to reads, in slices. In one step, that would stop the node for far longer than their handlers did.
 *
 * @module
 */
import { cut } from "../../../internal/cut.ts"
import { Sha256 } from "../../../internal/hashes.ts"
import { knobs } from "../../../internal/knobs.ts"
import { stepsOf } from "../../machine/snapshot/json.ts"
import { advance, finish, type Work } from "../../machine/snapshot/Work.ts"
import { isFarTooLong, keepPieces } from "../../wire/frames.ts"
import { maxAnswerBytes, pieceLength } from "../../wire/limits.ts"
import type { Exit } from "../../wire/messages.ts"
import type { Core } from "../core.ts"
import { restMs } from "../turns/Turns.ts"

/** What a run of a query has given. */
export interface Answer {
  readonly exit: Exit
  /** The `JsonLength` of the exit. */
  readonly length: number
}

/** Whether its JSON is made in slices. One that is far too long needs none. */
export const isLong = ({ exit, length }: Answer): boolean => length >= knobs.longAnswerLength && !isFarTooLong(exit)

const digests = new WeakMap<Exit, string>()

/** Makes the JSON of an answer, unless it has that already, and returns its SHA-256. */
function* making(exit: Exit): Work<string> {
  const known = digests.get(exit)
  if (known !== undefined) return known
  const hash = new Sha256()
  const pieces: Array<string> = []
  for (const piece of cut(stepsOf(exit, pieceLength), pieceLength)) {
    hash.add(piece)
    pieces.push(piece)
    yield piece.length
  }
  keepPieces(exit, pieces)
  const digest = hash.hex()
  digests.set(exit, digest)
  return digest
}

interface Waiting {
  readonly length: number
  readonly callbacks: Array<(digest: string) => void>
}

export class LongAnswers {
  /** Called when no answer is left. Slow reads wait for that, so that their answers do not pile up. */
  readonly listeners: Set<() => void> = new Set()
  /** The oldest first. */
  private readonly waiting = new Map<Exit, Waiting>()
  private length = 0
  private work: Work<void> | undefined
  private readonly with: Pick<Core, "after" | "soon" | "turns">

  constructor(dependencies: LongAnswers["with"]) {
    this.with = dependencies
  }

  get isBusy(): boolean {
    return this.work !== undefined
  }

  /** Calls back with the digest of a long answer, once it has its JSON. */
  digest({ exit, length }: Answer, then: (digest: string) => void): void {
    if (this.waiting.get(exit)?.callbacks.push(then) !== undefined) return
    // Reads that nobody knew to be slow may come faster than the slices.
    if (digests.has(exit) || (this.isBusy && this.length + length > maxAnswerBytes)) return then(finish(making(exit)))
    this.waiting.set(exit, { length, callbacks: [then] })
    this.length += length
    if (this.isBusy) return
    this.work = this.makingAll()
    this.rest()
  }

  /** Calls back once an answer is quick to send. That is at once for all but the long ones. */
  whenReady(answer: Answer, then: () => void): void {
    if (isLong(answer)) this.digest(answer, then)
    else then()
  }

  /** Completes all answers at once, because the replica stops. */
  stop(): void {
    if (this.work !== undefined) finish(this.work)
  }

  private *makingAll(): Work<void> {
    for (const [exit, { callbacks, length }] of this.waiting) {
      const digest = yield* making(exit)
      this.waiting.delete(exit)
      this.length -= length
      for (const callback of callbacks) callback(digest)
    }
    this.work = undefined
    for (const listener of this.listeners) listener()
  }

  private rest(): void {
    this.with.after(restMs, this.wake)
  }

  private readonly wake = (): void => this.with.soon(() => this.runSlice())

  private runSlice(): void {
    const { work, with: { turns } } = this
    if (work === undefined || !turns.mayRun("reads", this.wake)) return
    if (turns.slice("reads", () => advance(work, knobs.sliceLength)).done !== true) this.rest()
  }
}
