/**
 * Runs handlers with the time and the random numbers of a log entry.
 *
 * @module
 */
import { Clock, ConfigProvider, Context, Duration, Effect, Exit, Metric, Random } from "effect"
import { textOfDefect } from "../../../internal/messageOf.ts"
import { Entropy } from "../../../model/Entropy.ts"
import { complete, forbidden, sealed } from "../../../role/complete.ts"
import type { Restoration } from "../Batch.ts"
import * as ClusterVersion from "../log/ClusterVersion.ts"
import { hasDepthLimit } from "../commands/depth.ts"
import { digestOf } from "../sessions/IdempotencyCache.ts"
import { maxRetries } from "../limits.ts"
import { Dispatch } from "../service/Local.ts"
import { programOf } from "../service/programOf.ts"
import type { Body, OwnPartition } from "../service/Service.ts"
import { type Emit, standIns, type TelemetrySink, WriteOnlyMetrics } from "./telemetry.ts"
import type { Timestamp } from "./Timestamp.ts"

const warmUp = 12

/**
 * Random numbers for handlers. All replicas of all versions must draw the same ones, so they do not depend on a
 * library.
 *
 * The generator is sfc32 (C. Doty-Humphrey, PractRand). It has 128 bits of state; 32 of them are a counter, which rules
 * out short cycles.
 */
export class SeededRandom {
  private a = 0
  private b = 0
  private c = 0
  private counter = 0

  /**
   * Starts again: the same arguments give the same numbers.
   *
   * `seed` is any safe integer. Each call of a log has another `ordinal`, so no two calls draw the same numbers by
   * accident.
   */
  reseed(seed: number, ordinal: number): void {
    this.a = seed | 0
    this.b = Math.floor(seed / 2 ** 32) | 0
    this.c = ordinal | 0
    this.counter = 1
    for (let i = 0; i < warmUp; i++) this.next()
  }

  /** A number from 0 inclusive to 1 exclusive, in steps of 2^-53. */
  nextDouble(): number {
    const high = this.next() >>> 5
    const low = this.next() >>> 6
    return (high * 2 ** 26 + low) / 2 ** 53
  }

  private next(): number {
    const sum = (this.a + this.b + this.counter) | 0
    this.counter = (this.counter + 1) | 0
    this.a = this.b ^ (this.b >>> 9)
    this.b = (this.c + (this.c << 3)) | 0
    this.c = ((this.c << 21) | (this.c >>> 11)) + sum | 0
    return sum
  }
}

const waits =
  "it suspended; a handler runs to completion by itself and waits for nothing, so leave that to a job, a due row or a singleton"

const endless = `it retried or repeated more than ${maxRetries} times; give the schedule a limit, or write a loop`

const configCure = "keep the value in the state, pass it in the payload, or let a middleware provide it"
const noConfig = forbidden("Config, which may differ between nodes", configCure)
const noReadings = forbidden("the value of a metric, which differs between nodes", "keep the number in the state")

const noService =
  `handlers have none of their node's services; let a middleware provide it, and give it a Schema in "provided"`

const noClient = "a handler has no client; reach an actor with send or local, and a service with local"

const noCaller =
  "nothing has provided it to this run. A message, a timer, a job's result and a direct call get only what their sender had, so " +
  "give the sender's procedure the middleware too, or provide a value to the send with Effect.provideService. " +
  "For work that waits already, read it with Effect.serviceOption"

/** The message of a defect, with the cure if there is a usual one. `provided` has the keys in the option of that name. */
export const describeDefect = (defect: unknown, provided?: ReadonlyMap<string, unknown>): string => {
  const message = textOfDefect(defect)
  if (!message.startsWith("Service not found")) return message
  const isDeclared = provided?.keys().some((key) => message === `Service not found: ${key}`)
  return `${message}; ${isDeclared ? noCaller : message.includes("ReplicatedClient") ? noClient : noService}`
}

const perform = <A, E>(effect: Effect.Effect<A, E>, services: Context.Context<never>): Exit.Exit<A, E> =>
  Exit.isExit(effect) ? effect as Exit.Exit<A, E> : complete(effect, services) ?? Exit.die(new Error(waits))

/** The environment, as the entries of older versions have read it. Warns the first time. */
const environment = (telemetry: TelemetrySink | undefined): ConfigProvider.ConfigProvider => {
  let hasWarned = false
  return ConfigProvider.make((path) => {
    const name = path.join("_")
    const warning = `a handler reads ${name} from Config, and will die once all nodes are upgraded; ${configCure}`
    if (!hasWarned) telemetry?.run(Effect.logWarning(warning))
    hasWarned = true
    return Context.get(Context.empty(), ConfigProvider.ConfigProvider).load(path)
  })
}

/**
 * The default services of handlers. `Clock` and `Random` have values from the log, and the clock stands still while a
 * handler runs. Logs, spans and metrics come out at one node: the one that has proposed the entry, or answers the read.
 */
export class EntryContext {
  /** Whether a handler has asked for the time since the last `set`. Logs and spans do not count. */
  hasToldTime = false
  /** Whether a handler has run an effect since the last `set`. Without one, it cannot reach any service. */
  hasRunEffect = false
  /** See `Call.dateMs`. */
  dateMs: number | undefined
  /** See `Call.isFull`. */
  isFull: boolean | undefined
  /** See `Call.restoreIndex`. */
  restoration: Restoration | undefined
  /** See `Call.longestRunMs`. */
  longestRunMs: number | undefined
  /** See `Call.expectsMigration`. */
  expectsMigration: ((service: string) => boolean) | undefined
  /** See `Call.partition`. */
  partition: OwnPartition | undefined
  /** Whether the log holds the batch itself, so that every replica runs it, in this version and in all later ones. */
  isReplayed = true
  /** Whether a handler dies if its outcome nests too deeply. */
  limitsDepth = false
  private nowMs = 0
  private seed = 0
  private ordinal = 0
  private provided: Context.Context<never> | undefined
  private isSeeded = false
  private spans = 0
  private retries = 0
  private mayRetry = true
  private isOwnBatch = false
  isReading = false
  private defaults: Context.Context<never>
  private readonly sealedDefaults: Context.Context<never>
  private readonly olderDefaults: Context.Context<never>
  private readonly random = new SeededRandom()
  private readonly telemetry: TelemetrySink | undefined

  /** Without a sink, the logs, spans and metrics of handlers are dropped. So are those of a run that is known not to count. */
  constructor(telemetry?: TelemetrySink, isVoid: () => boolean = () => false) {
    this.telemetry = telemetry
    const emit: Emit = (effect) => {
      if ((this.isOwnBatch || this.isReading) && !isVoid()) telemetry?.run(effect)
    }
    const random = this.makeRandom()
    const common = sealed(standIns(emit, () => this.nextSpanId())).pipe(
      Context.add(Clock.Clock, this.makeClock()),
      Context.add(Random.Random, random),
      Context.add(Entropy, random),
    )
    this.olderDefaults = Context.add(common, ConfigProvider.ConfigProvider, environment(telemetry))
    this.sealedDefaults = common.pipe(
      Context.add(ConfigProvider.ConfigProvider, ConfigProvider.make(() => Effect.sync(noConfig))),
      Context.add(Metric.MetricRegistry, new WriteOnlyMetrics(emit, noReadings)),
    )
    this.defaults = this.sealedDefaults
  }

  /** Begins a batch. Unless it or its rules are sealed, handlers see the environment and the metrics of their process. */
  enter(origin: string, rules: number, isSealed: boolean): void {
    this.isOwnBatch = origin === this.telemetry?.origin
    this.isReplayed = rules < ClusterVersion.withWriteSets
    this.limitsDepth = !this.isReplayed || hasDepthLimit(origin)
    this.mayRetry = rules >= ClusterVersion.withRetries
    this.defaults = isSealed || rules >= ClusterVersion.sealed ? this.sealedDefaults : this.olderDefaults
  }

  /** Sets the time and the seed. See `SeededRandom.reseed`. `provided` comes from middleware. */
  set({ dateMs, nowMs }: Timestamp, seed: number, ordinal: number, provided?: Context.Context<never>): void {
    this.nowMs = nowMs
    this.dateMs = dateMs
    this.seed = seed
    this.ordinal = ordinal
    this.provided = provided
    this.hasToldTime = this.hasRunEffect = false
    this.isReading = false
  }

  /** Sets the time and the seed for a read, which only this node runs. */
  setForRead(timestamp: Timestamp, seed: number, ordinal: number, provided?: Context.Context<never>): void {
    this.set(timestamp, seed, ordinal, provided)
    this.isReading = true
  }

  /**
   * Runs a handler's program to its end. Every program that runs in the same context draws the same random numbers. A
   * program that yields nothing, or only exits, needs no fiber.
   *
   * A handler that another one has called `inherits` its services, and draws the next of its random numbers.
   */
  runToCompletion<A, E>(
    begin: () => Body<A, E>,
    dispatch?: Dispatch,
    inherits?: Context.Context<never>,
  ): Exit.Exit<A, E> {
    if (inherits === undefined) {
      this.isSeeded = false
      this.spans = this.retries = 0
    }
    const own = inherits ?? (this.provided === undefined ? this.defaults : Context.merge(this.provided, this.defaults))
    const services = dispatch === undefined ? own : Context.add(own, Dispatch, dispatch)
    try {
      const program = programOf(begin())
      let result = program.next()
      while (result.done !== true) {
        this.hasRunEffect ||= !Exit.isExit(result.value)
        const exit = perform(result.value, services)
        if (Exit.isFailure(exit)) return Exit.failCause(exit.cause)
        result = program.next(exit.value)
      }
      return Exit.succeed(result.value)
    } catch (defect) {
      return Exit.die(defect)
    }
  }

  /** A digest, so an id does not show the seed. It is computed only for a handler that asks. */
  private nextSpanId(): () => string {
    const place = [this.seed, this.ordinal, this.spans++]
    return () => digestOf(place)
  }

  /** Schedules sleep between attempts, even without a delay. One without an end would stop every replica for good. */
  private sleep(duration: Duration.Duration): Effect.Effect<void> {
    if (!this.mayRetry || Duration.isPositive(duration)) return Effect.die(new Error(waits))
    return ++this.retries > maxRetries ? Effect.die(new Error(endless)) : Effect.void
  }

  private makeClock(): Clock.Clock {
    const millis = () => this.nowMs
    const nanos = () => BigInt(this.nowMs) * 1_000_000n
    const told = <A>(read: () => A) =>
      Effect.sync(() => {
        this.hasToldTime = true
        return read()
      })
    return {
      currentTimeMillisUnsafe: millis,
      currentTimeNanosUnsafe: nanos,
      monotonicTimeNanosUnsafe: nanos,
      currentTimeMillis: told(millis),
      currentTimeNanos: told(nanos),
      monotonicTimeNanos: Effect.sync(nanos),
      sleep: (duration) => this.sleep(duration),
    }
  }

  private makeRandom(): Random.Random {
    const draw = () => {
      if (!this.isSeeded) {
        this.random.reseed(this.seed, this.ordinal)
        this.isSeeded = true
      }
      return this.random.nextDouble()
    }
    const integers = Number.MAX_SAFE_INTEGER - Number.MIN_SAFE_INTEGER
    return { nextDoubleUnsafe: draw, nextIntUnsafe: () => Math.floor(draw() * integers) + Number.MIN_SAFE_INTEGER }
  }
}
