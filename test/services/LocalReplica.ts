/** A single machine behind typed clients, without a log. It shows what a service does, apart from replication. */
import { Clock, Effect } from "effect"
import { ReplicatedClient } from "../../src/connect/ReplicatedClient.ts"
import { Timers } from "../../src/internal/time/Timers.ts"
import type { Options as ClientOptions } from "../../src/replicated/client/ReplicatedClient.ts"
import type { Batch, Entry } from "../../src/replicated/machine/Batch.ts"
import { CommandMachine } from "../../src/replicated/machine/commands/CommandMachine.ts"
import { inCharge, restoring } from "../../src/replicated/machine/engines.ts"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import type { StateMachineImage } from "../../src/replicated/machine/snapshot/Image.ts"
import { finish } from "../../src/replicated/machine/snapshot/Work.ts"
import { StateMachine } from "../../src/replicated/machine/StateMachine.ts"
import { type Watcher, Watches } from "../../src/replicated/replica/reads/Watches.ts"
import type * as ReplicatedService from "../../src/replicated/ReplicatedService.ts"
import type { Connection, ReplicaService } from "../../src/replicated/wire/Connection.ts"
import * as messages from "../../src/replicated/wire/messages.ts"

type Respond = (response: messages.Response) => void

/** A replica without a log. Its service's time follows the clock, and advances when it is used or ticks. */
export class LocalReplica implements ReplicaService {
  readonly machine: StateMachine
  readonly defects: Array<unknown> = []
  /** How many times changes were sent to a watch. */
  sent = 0
  /** Identifies this run of the replica. Each run has another. */
  private origin = "first"
  /** Requests that arrive while it is disconnected. */
  private waiting: Array<() => void> | undefined
  private watches: Watches
  private readonly own = new Map<number, Watcher>()
  private readonly clock: Clock.Clock
  private readonly after: Timers["after"]
  private batches = 0

  constructor(clock: Clock.Clock, after: Timers["after"], services: ReadonlyArray<ReplicatedService.Any>) {
    this.clock = clock
    this.after = after
    this.watches = new Watches(after)
    this.machine = new StateMachine(
      services.map(compile),
      (where, defect) => this.defects.push([where, defect]),
      (...change) => this.watches.changed(...change),
    )
    CommandMachine.start(this.machine)
  }

  /** What its snapshot holds. */
  get contents(): StateMachineImage {
    return inCharge(this.machine).image
  }

  restore(image: StateMachineImage): void {
    finish(restoring(this.machine, image))
  }

  connect(answer: Respond): Connection {
    const respond: Respond = (response) => {
      if (response._tag === "Changed") this.sent++
      answer(response)
    }
    const take = (request: messages.Request) => this.take(request, respond)
    return {
      request: (request) => this.waiting === undefined ? take(request) : void this.waiting.push(() => take(request)),
      close: () => {},
    }
  }

  /** Holds back all requests until it is reconnected. */
  disconnect(): void {
    this.waiting = []
  }

  reconnect(): void {
    const waiting = this.waiting ?? []
    this.waiting = undefined
    for (const take of waiting) take()
  }

  /** Becomes a replica of another cluster, which was restored from this backup. */
  restoreFrom(backup: StateMachineImage): void {
    this.restore(backup)
    this.watches = new Watches(this.after)
    this.batches = backup.batches
    this.origin = `${this.origin}, restored`
  }

  /** The number of open watches. */
  get watching(): number {
    return this.own.size
  }

  /** Handles everything that is due. */
  tick(): void {
    this.apply()
  }

  private apply(...entries: ReadonlyArray<Entry>) {
    const number = this.batches++
    const batch: Batch = {
      origin: this.origin,
      number,
      seen: number,
      nowMs: this.clock.currentTimeMillisUnsafe(),
      seed: number,
      length: 0,
      entries,
    }
    const answers = CommandMachine.of(this.machine)?.apply(batch)?.answers
    if (answers === undefined) throw new Error("a proposal was void although there is only one proposer")
    return answers
  }

  private take(request: messages.Request, respond: Respond): void {
    const { id } = request
    switch (request._tag) {
      case "Open":
        return this.answer(id, { _tag: "Open", nonce: `${id}` }, respond)
      case "Call":
      case "KeepAlive":
      case "Close":
        return this.answer(id, request, respond)
      case "Query": {
        this.apply()
        const found = this.machine.find(request.service, request.procedure)
        if (typeof found === "string") return respond(messages.Invalid({ id, problem: found }))
        const payload = Effect.runSync(found.procedure.payload.decode(request.payload))
        const exit = this.machine.query(found, request.procedure, payload, this.batches)
        return respond(messages.Answered({ id, exit, ageMs: 0 }))
      }
      case "Watch": {
        const { epoch, from, service, topics } = request
        const { history } = this.machine.records.get(service) ?? {}
        if (history === undefined) return respond(messages.Invalid({ id, problem: "no such service" }))
        const watch: Watcher = { id, service, topics, respond, onEnd: () => this.own.delete(id) }
        this.own.set(id, watch)
        return this.watches.begin(watch, from === null ? null : { index: Math.max(from, 1) - 1, epoch }, history)
      }
      case "Unwatch": {
        const watch = this.own.get(id)
        this.own.delete(id)
        return watch && this.watches.end(watch)
      }
      case "AskStatus":
        return respond(messages.Unavailable({ id, why: "it has no log" }))
    }
  }

  private answer(id: number, entry: Entry, respond: Respond): void {
    for (const answer of this.apply(entry)) respond({ ...answer, id })
  }
}

/** Runs a test with a replica of these services and a client. Meanwhile the replica ticks every 10 ms. */
export const run = <A, E>(
  services: ReadonlyArray<ReplicatedService.Any>,
  program: (replica: LocalReplica) => Effect.Effect<A, E, ReplicatedClient>,
  options?: ClientOptions,
): Effect.Effect<A, E> =>
  Effect.gen(function* () {
    const replica = new LocalReplica(yield* Clock.Clock, (yield* Timers).after, services)
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(Effect.sleep(10), Effect.sync(() => replica.tick()))))
    const result = yield* Effect.provide(program(replica), ReplicatedClient.layerMemory({ a: replica }, options))
    if (replica.defects.length > 0) return yield* Effect.die(replica.defects)
    return result
  }).pipe(Effect.scoped)
