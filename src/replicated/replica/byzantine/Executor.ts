/**
 * Turns a decided proposal into a batch for the state machine, and the outcome into responses. Reads run right after the
 * batch, so all correct replicas give the same responses, character for character.
 *
 * @module
 */
import { Exit, type Schema } from "effect"
import { violated } from "../../../internal/invariant.ts"
import type { Answer, Batch, Entry } from "../../machine/Batch.ts"
import { UnsupportedEntry } from "../../machine/log/UnsupportedEntry.ts"
import { answerTooLarge, encodeWithinLimit } from "../../wire/answers.ts"
import * as messages from "../../wire/messages.ts"
import type { Core } from "../core.ts"
import { maxReadLength } from "../limits.ts"
import { checkPayload, responseTo } from "../admission/payloads.ts"
import type { Watcher } from "../reads/Watches.ts"
import type { Bundles, ParsedBundle, Signers } from "./Bundles.ts"
import * as Proposal from "./Proposal.ts"

interface Dependencies extends Pick<Core, "machine" | "watches"> {
  readonly bundles: Bundles
  readonly signers: Signers
}

/** The source of a response: the index of an entry, a read, or a refusal. */
type Step = number | messages.Query | messages.Watch | {
  readonly _tag: "Refused"
  readonly response: messages.Response
}

/** A bundle that takes effect in the present batch. */
export interface Applied extends ParsedBundle {
  readonly steps: ReadonlyArray<Step>
}

/** Finding the position of a watch takes about as long as a read of this length. */
const watchLength = 8192

/** The value of a defect may have a stack, which differs between replicas. */
const portable = (exit: messages.Exit): messages.Exit =>
  exit._tag === "Died" ? { _tag: "Died", defect: exit.defect } : exit

/** Applies proposals. */
export class Executor {
  /** The bundles of the latest batch. */
  applied: ReadonlyArray<Applied> = []
  private readonly with: Dependencies

  constructor(dependencies: Dependencies) {
    this.with = dependencies
  }

  /** The batch of a decided command. It spends the bundles, so apply it at once. */
  read(command: unknown): Exit.Exit<Batch, Schema.SchemaError> {
    return Exit.map(Proposal.codec.decode(command), (proposal) => this.batchOf(proposal))
  }

  /** The responses to a bundle of the latest batch, as JSON. */
  responsesTo({ requests, steps }: Applied, { seed }: Batch, answers: ReadonlyArray<Answer>): string {
    let room = maxReadLength / this.applied.length
    const texts = steps.map((step, index) => {
      if (typeof step === "number") {
        const [answer, id] = [answers[step], requests[index]?.id]
        if (answer === undefined) violated(`entry ${step} of a batch has no answer`)
        return JSON.stringify(
          answer._tag === "Answered" ? { ...answer, id, exit: portable(answer.exit) } : { ...answer, id },
        )
      }
      if (step._tag === "Refused") return JSON.stringify(step.response)
      if (room <= 0) return JSON.stringify(messages.Unavailable({ id: step.id, why: "too much is read at once" }))
      const response = step._tag === "Query" ? this.query(step, seed ^ index) : this.positionOf(step)
      const text = encodeWithinLimit(response) ?? JSON.stringify(answerTooLarge(step.id))
      room -= step._tag === "Query" ? text.length : watchLength
      return text
    })
    return `[${texts.join()}]`
  }

  /** Answers a query from the present state. */
  query(query: messages.Query, seed: number, ageMs = 0): messages.Response {
    const { id, procedure } = query
    const checked = checkPayload(this.with.machine, query)
    if (checked.problem !== undefined) return messages.Invalid({ id, problem: checked.problem })
    const exit = this.with.machine.query(checked.located, procedure, checked.payload, seed)
    return messages.Answered({ id, exit: portable(exit), ageMs })
  }

  /** The first response to a watch. */
  private positionOf({ epoch, from, id, service, topics }: messages.Watch): messages.Response {
    const { machine, watches } = this.with
    let first: messages.Response = messages.Invalid({ id, problem: `there is no service "${service}"` })
    const respond = (response: messages.Response) => {
      first = response
      watches.end(watch)
    }
    const watch: Watcher = { id, service, topics, respond, onEnd: () => {} }
    const history = machine.records.get(service)?.history
    if (history !== undefined) {
      watches.begin(watch, from === null ? null : { index: Math.max(from, 1) - 1, epoch }, history)
    }
    watches.end(watch)
    return first
  }

  private batchOf({ bundles, limits, nowMs, origin, rules, seed, unique }: Proposal.Proposal): Batch {
    const { machine, signers } = this.with
    const timeMs = Math.max(nowMs, machine.nowMs)
    const entries: Array<Entry> = limits === undefined ? [] : [{ _tag: "Configure", limits }]
    signers.expire(timeMs - machine.limits.sessionTimeToLiveMs)
    this.applied = bundles.flatMap(({ bundle, notes }) => {
      const parsed = this.with.bundles.parse(bundle)
      if (typeof parsed === "string") throw new UnsupportedEntry({ problem: parsed })
      if (signers.isSpent(parsed)) return []
      signers.spend(parsed.signer, parsed.number, timeMs)
      const byIndex = new Map(notes.map((note) => [note.index, note]))
      const steps = parsed.requests.map((request, index) => {
        const step = this.entryOf(request, parsed.signer, byIndex.get(index), timeMs)
        return step._tag === "Query" || step._tag === "Watch" || step._tag === "Refused" ? step : entries.push(step) - 1
      })
      return [{ ...parsed, steps }]
    })
    const length = bundles.reduce((sum, { bundle }) => sum + bundle.text.length, 0)
    // `seen` guards against the time of a deposed leader. Here the backups have checked the time, so every batch counts.
    return { origin, number: 0, seen: machine.batches, nowMs: timeMs, seed, rules, unique, length, entries }
  }

  private entryOf(
    given: messages.Request,
    signer: string,
    note: Proposal.Note | undefined,
    nowMs: number,
  ): Entry | Exclude<Step, number> {
    switch (given._tag) {
      case "Open":
        return { _tag: "Open", nonce: signer }
      case "KeepAlive":
      case "Close":
        return { _tag: given._tag, session: given.session }
      case "Query":
      case "Watch":
        return given
      case "Call": {
        const { payload, procedure, request, service, session, settled } = given
        const { idempotencyCache, sessions } = this.with.machine
        const { keys, refusal } = note ?? {}
        if (refusal && !sessions.knows(session, request) && !keys?.some((key) => idempotencyCache.knows(key, nowMs))) {
          return { _tag: "Refused", response: responseTo(given, refusal) }
        }
        return { _tag: "Call", session, request, settled, service, procedure, payload, ...keys && { keys } }
      }
      default:
        throw new UnsupportedEntry({
          problem: `a bundle has the request ${given._tag}, which this version does not apply`,
        })
    }
  }
}
