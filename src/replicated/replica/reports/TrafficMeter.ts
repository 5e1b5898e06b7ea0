/**
 * Counts and times the calls that a replica answers, but only while somebody reads the figures. At other times a call
 * costs no look at the clock.
 *
 * @module
 */
import { ownerOf } from "../../machine/Ownership.ts"
import type { StateMachine } from "../../machine/StateMachine.ts"
import { tagOf } from "../../wire/envelopes.ts"
import type { Request, Response } from "../../wire/messages.ts"
import type { Traffic } from "../../wire/Status.ts"

/** A measurement ends this long after its latest reading. */
const unreadMs = 30_000

/** The bound of each bucket is 9 % above that of the one before. */
const bucketsPerDoubling = 8

const shortestMs = 0.01

/** Whether a request is a call or a read of a service. Requests of operators and about partitions do not count. */
export const isTraffic = (request: Request, { services }: StateMachine): boolean => {
  if (request._tag !== "Call" && request._tag !== "Query") return false
  const control = tagOf(request)
  if (control !== undefined) return control === "Enlist"
  const service = services.get(request.service)?.service
  if (service === undefined || ownerOf(service) !== undefined) return false
  const procedure = service.procedures.get(request.procedure)
  return procedure !== undefined && procedure.isForOperators !== true
}

interface Measurement {
  readonly id: string
  readonly startMs: number
  readMs: number
  /** The number of calls, by bucket. */
  readonly counts: Map<number, number>
}

/** Times the calls of one connection. */
export interface CallTimer {
  readonly start: (request: Request) => void
  /** Call it for each response. It counts only the first to a request, and only if that is an answer. */
  readonly stop: (response: Response) => void
}

export class TrafficMeter {
  private measurement: Measurement | undefined
  private readonly origin: string
  private readonly nowMs: () => number

  constructor(origin: string, nowMs: () => number) {
    this.origin = origin
    this.nowMs = nowMs
  }

  /** The figures so far. Starts a measurement if none is under way. */
  read(): Traffic {
    const nowMs = this.nowMs()
    this.measurement ??= { id: `${this.origin}.${Math.floor(nowMs)}`, startMs: nowMs, readMs: nowMs, counts: new Map() }
    this.measurement.readMs = nowMs
    const { counts, id, startMs } = this.measurement
    const latencies = [...counts].sort(([a], [b]) => a - b).map(([bucket, calls]) => ({
      upToMs: Number((2 ** (bucket / bucketsPerDoubling)).toPrecision(3)),
      calls,
    }))
    return { measurement: id, elapsedMs: Math.round(nowMs - startMs), latencies }
  }

  /** Makes the timer of a connection. `callsIn` says how many calls a request holds. */
  timer(callsIn: (request: Request) => number): CallTimer {
    const waiting = new Map<number, { readonly calls: number; readonly sinceMs: number }>()
    return {
      start: (request) => {
        const calls = this.measurement === undefined ? 0 : callsIn(request)
        if (calls > 0) waiting.set(request.id, { calls, sinceMs: this.nowMs() })
      },
      stop: ({ _tag, id }) => {
        const asked = waiting.size === 0 ? undefined : waiting.get(id)
        if (asked === undefined) return
        waiting.delete(id)
        if (_tag === "Answered" || _tag === "Attested") this.count(asked.calls, asked.sinceMs)
      },
    }
  }

  private count(calls: number, sinceMs: number): void {
    if (this.measurement === undefined) return
    const { counts, readMs } = this.measurement
    const nowMs = this.nowMs()
    const bucket = Math.ceil(Math.log2(Math.max(nowMs - sinceMs, shortestMs)) * bucketsPerDoubling)
    counts.set(bucket, (counts.get(bucket) ?? 0) + calls)
    if (nowMs - readMs > unreadMs) this.measurement = undefined
  }
}
