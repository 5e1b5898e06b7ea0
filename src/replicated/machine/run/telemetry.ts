/**
 * Passes what handlers log, trace and count to their node. A handler sees the same stand-ins on every replica, so its
 * outcome cannot depend on how a node is set up, or on an exporter that throws.
 *
 * @module
 */
import {
  Clock,
  Console,
  Context,
  Effect,
  ErrorReporter,
  type Exit,
  Logger,
  Metric,
  Option,
  References,
  Scheduler,
  Tracer,
} from "effect"

/** Runs an effect in its turn with the node's own services, or drops it if another replica speaks for the handler. */
export type Emit = (effect: Effect.Effect<unknown>) => void

/** Names a new span. The function that it returns gives 32 hexadecimal digits, the same on every replica. */
export type NextId = () => () => string

/** A span that the node's tracer records too, by the node's clock: that of a handler stands still. The node's has other ids. */
class MirroredSpan extends Tracer.NativeSpan {
  private mirror: Tracer.Span | undefined
  private readonly emit: Emit
  private readonly id: () => string

  constructor(options: Parameters<Tracer.Tracer["span"]>[0], emit: Emit, id: () => string) {
    super(options)
    this.id = id
    this.emit = emit
    const { annotations, kind, links, name, parent, sampled } = options
    const make = () =>
      Effect.makeSpan(name, {
        ...Option.isSome(parent) ? { parent: MirroredSpan.atNode(parent.value) } : { root: true },
        ...!sampled && { sampled },
        annotations,
        kind,
        links: linksAtNode(links),
      })
    emit(Effect.map(Effect.suspend(make), (mirror) => this.mirror = mirror))
  }

  static atNode(span: Tracer.AnySpan): Tracer.AnySpan {
    return span instanceof MirroredSpan && span.mirror !== undefined ? span.mirror : span
  }

  override get traceId(): string {
    return Option.isSome(this.parent) ? this.parent.value.traceId : this.id()
  }

  override get spanId(): string {
    return this.id().slice(16)
  }

  override attribute(key: string, value: unknown): void {
    super.attribute(key, value)
    this.repeat((mirror) => mirror.attribute(key, value))
  }

  override event(name: string, time: bigint, attributes?: Record<string, unknown>): void {
    super.event(name, time, attributes)
    this.repeat((mirror, now) => mirror.event(name, now, attributes))
  }

  override addLinks(links: ReadonlyArray<Tracer.SpanLink>): void {
    super.addLinks(links)
    this.repeat((mirror) => mirror.addLinks(linksAtNode(links)))
  }

  override end(time: bigint, exit: Exit.Exit<unknown, unknown>): void {
    super.end(time, exit)
    this.repeat((mirror, now) => mirror.end(now, exit))
  }

  private repeat(use: (mirror: Tracer.Span, now: bigint) => void): void {
    this.emit(Effect.map(Clock.currentTimeNanos, (now) => this.mirror && use(this.mirror, now)))
  }
}

const linksAtNode = (links: ReadonlyArray<Tracer.SpanLink>): ReadonlyArray<Tracer.SpanLink> =>
  links.map((link) => ({ ...link, span: MirroredSpan.atNode(link.span) }))

/** The topic of a handler's lines, if they may come in floods. The node logs only so many of each topic. */
export const LogTopic: Context.Reference<string | undefined> = Context.Reference<string | undefined>(
  "@synod/synod/replicated/LogTopic",
  { defaultValue: () => undefined },
)

/** Whether the node logs a line with a topic. */
type Admits = (topic: string, message: string) => boolean
const Admits = Context.Reference<Admits>("@synod/synod/replicated/Admits", { defaultValue: () => () => true })

const withinBudget = (line: Effect.Effect<void>, topic: string, message: string): Effect.Effect<void> =>
  Effect.flatMap(Admits, (admits) => admits(topic, message) ? line : Effect.void)

/** The node's own level filters the lines, unless the handler has set one. */
const loggerOf = (emit: Emit): Logger.Logger<unknown, void> =>
  Logger.make(({ cause, fiber, logLevel, message }) => {
    if (logLevel === "All" || logLevel === "None") return
    const minLevel = fiber.getRef(References.MinimumLogLevel)
    const span = Context.getOrUndefined(fiber.context, Tracer.ParentSpan)
    let line = Effect.annotateLogs(
      Effect.logWithLevel(logLevel)(...[message].flat(), cause),
      fiber.getRef(References.CurrentLogAnnotations),
    )
    for (const [label] of fiber.getRef(References.CurrentLogSpans)) line = Effect.withLogSpan(line, label)
    if (minLevel !== "All") line = Effect.provideService(line, References.MinimumLogLevel, minLevel)
    const topic = fiber.getRef(LogTopic)
    if (topic !== undefined) line = withinBudget(line, topic, String(message))
    emit(span === undefined ? line : Effect.suspend(() => Effect.withParentSpan(line, MirroredSpan.atNode(span))))
  })

const consoleOf = (emit: Emit): Console.Console =>
  // No method of a console returns anything.
  new Proxy({} as Console.Console, {
    get: (_, method) => (...args: ReadonlyArray<unknown>) =>
      emit(Effect.map(Console.Console, (own) => Reflect.apply(Reflect.get(own, method), own, args))),
  })

/** Stand-ins for Effect's loggers, tracer, console and error reporters. */
export const standIns = (emit: Emit, nextId: NextId): Context.Context<never> =>
  Context.empty().pipe(
    Context.add(Logger.CurrentLoggers, new Set([loggerOf(emit)])),
    Context.add(References.MinimumLogLevel, "All"),
    Context.add(Tracer.Tracer, Tracer.make({ span: (options) => new MirroredSpan(options, emit, nextId()) })),
    Context.add(Console.Console, consoleOf(emit)),
    Context.add(
      ErrorReporter.CurrentErrorReporters,
      new Set([ErrorReporter.make(({ cause }) => emit(ErrorReporter.report(cause)))]),
    ),
  )

type Series = Metric.Metric.Metadata<unknown, unknown>

/** A registry of metrics that passes updates to that of the node. Reading a metric calls `refuse`. */
export class WriteOnlyMetrics extends Map<string, Series> {
  private readonly emit: Emit
  private readonly refuse: () => never

  constructor(emit: Emit, refuse: () => never) {
    super()
    this.emit = emit
    this.refuse = refuse
  }

  /** `Metric.snapshot` reads these. Which of them exist depends on when the node started. */
  override values(): never {
    return this.refuse()
  }

  override delete(key: string): boolean {
    this.emit(Effect.map(Metric.MetricRegistry, (registry) => registry.delete(key)))
    return super.delete(key)
  }

  /** Effect goes on to use the object that it has registered, so its hooks are replaced in place. */
  override set(key: string, series: Series): this {
    const original = { ...series }
    const pass = (hook: "update" | "modify") => (input: unknown, context: Context.Context<never>) =>
      this.emit(Effect.map(Metric.MetricRegistry, (registry) => {
        const own = registry.get(key) ?? original
        registry.set(key, own)
        own.hooks[hook](input, context)
      }))
    const hooks = { get: this.refuse, update: pass("update"), modify: pass("modify") }
    return super.set(key, Object.assign(series, { hooks }))
  }
}

/** The way from handlers to the loggers, the tracer and the metrics of their node. */
export interface TelemetrySink {
  /** The origin of the batches that it proposes. */
  readonly origin: string
  /** Runs an effect with the node's services: at once, unless a time limit could stop it. Never throws. */
  readonly run: (effect: Effect.Effect<unknown>) => void
}

/** Makes the sink of a node with these services. `safely` runs a task where no time limit stops it. */
export const makeTelemetrySink = (
  origin: string,
  services: Context.Context<never>,
  safely: (task: () => void) => void,
  admits: Admits,
): TelemetrySink => {
  // A fiber that yields would be overtaken by the next one.
  const runFork = Effect.runForkWith(
    services.pipe(Context.add(Scheduler.PreventSchedulerYield, true), Context.add(Admits, admits)),
  )
  const guarded = Effect.catchCause((cause) => Effect.logWarning("a handler's log, span or metric is lost", cause))
  return { origin, run: (effect) => safely(() => runFork(guarded(effect))) }
}
