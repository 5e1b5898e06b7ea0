/**
 * Runs a program's singletons and routes on simulated nodes. They may use the real world, so that fails no day: the part
 * stops there, and the report says so.
 *
 * @module
 */
import { Cause, Context, Deferred, Effect, Predicate, Record, Scheduler, Schema, Stream } from "effect"
import * as HttpClientRequest from "effect/http/HttpClientRequest"
import * as HttpMethod from "effect/http/HttpMethod"
import * as HttpServerRequest from "effect/http/HttpServerRequest"
import type { NodeId } from "../../../model/NodeId.ts"
import type { Procedure } from "../../../replicated/client/calls.ts"
import { liveQueries } from "../../../replicated/client/live/sources.ts"
import type { Follow } from "../../../replicated/client/live/View.ts"
import { ReplicatedClient } from "../../../replicated/client/ReplicatedClient.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import { propsOf } from "../../../replicated/machine/service/annotations.ts"
import * as Wire from "../../../replicated/wire/transactions.ts"
import { type Routes, runSingletons, type Singleton } from "../../../serve/Application.ts"
import { type Address, buildRoutes } from "../../../serve/ownRouter.ts"
import type { Site } from "../../cluster/Site.ts"
import { areTrapsSet, OnRealWorld } from "../../simulation/RealWorldTraps.ts"
import { pick, sleepAbout } from "../chance.ts"
import type { Judged } from "../Verdict.ts"
import { asLogged } from "./audit/Failure.ts"
import { withPlace } from "./audit/Journal.ts"
import { leavesOf, type RandomCaller } from "./randomCalls.ts"
import { callFrom, routesInWords, singletonInWords, type Suite } from "./Suite.ts"
import { timeoutMs } from "./Workload.ts"

/** A singleton, a route, or the Layers that make the routes. */
class Part {
  readonly name: string
  /** All routes, if this is one of them. */
  readonly whole: Part | undefined
  calls = 0
  /** Why some of it was not judged. */
  readonly gaps = new Set<string>()
  readonly #stopped = Deferred.makeUnsafe<void>()

  constructor(name: string, whole?: Part) {
    this.whole = whole
    this.name = name
  }

  get isStopped(): boolean {
    return Deferred.isDoneUnsafe(this.#stopped)
  }

  /** To the services this looks like a crash, which may happen at any time. */
  stop(why: string): void {
    if (!this.isStopped) this.gaps.add(why)
    Deferred.doneUnsafe(this.#stopped, Effect.void)
  }

  /** Runs its author's code until the part is stopped. */
  run<E, R>(work: () => Effect.Effect<unknown, E, R>): Effect.Effect<unknown, E, R> {
    const watched = Effect.suspend(() => this.isStopped ? Effect.void : work()).pipe(
      Effect.tapCause((cause) => Effect.sync(() => this.#failed(cause))),
      Effect.provideService(CurrentPart, this),
      Effect.provideService(
        OnRealWorld,
        ({ what, where }) => this.stop(what.startsWith("Promise") ? "waits for a promise" : `uses ${what} ${where}`),
      ),
      Effect.updateService(Scheduler.Scheduler, (own) => this.#withinWorld(own)),
    )
    return Effect.raceFirst(watched, Effect.andThen(Deferred.await(this.#stopped), Effect.yieldNow))
  }

  /** A deployed node only logs a failure. Here its cause may be a missing setting, or a permission of the sandbox. */
  #failed(cause: Cause.Cause<unknown>): void {
    const error = Cause.squash(cause)
    const isExpected = !Cause.hasDies(cause) && this.calls > 0 && !Predicate.hasProperty(error, "cause")
    if (this.isStopped || isExpected || Cause.hasInterruptsOnly(cause)) return
    this.gaps.add(
      withPlace(`fails with ${error instanceof Error ? error.name : "an error"}`, error).replace("\n", ". "),
    )
  }

  /** A real callback comes at a time that no seed decides, so the fiber that it resumes never goes on. */
  #withinWorld(own: Scheduler.Scheduler): Scheduler.Scheduler {
    const tasks = own.makeDispatcher()
    const dispatcher: Scheduler.SchedulerDispatcher = {
      scheduleTask: (task, priority) =>
        areTrapsSet() ? tasks.scheduleTask(task, priority) : void this.gaps.add("waits for the real world"),
      flush: () => tasks.flush(),
    }
    return {
      executionMode: own.executionMode,
      shouldYield: (fiber) => !areTrapsSet() || own.shouldYield(fiber),
      makeDispatcher: () => dispatcher,
    }
  }
}

const CurrentPart = Context.Reference<Part | undefined>("synod/campaign/CurrentPart", { defaultValue: () => undefined })

/** A request that has the values of a random call in its path, its query and its body. */
const requestTo = Effect.fnUntraced(function* ({ method, path }: Address, { payload }: Procedure) {
  const fields = new Map(leavesOf(payload).map(([leaf, field]) => [field, `${leaf}`.toWellFormed()]))
  const any = yield* pick(["1", ...fields.values()])
  const filled = path.replace(/:(\w+)\??|\*/g, (_, name) => encodeURIComponent(fields.get(name) || any || "1"))
  const verb = HttpMethod.isHttpMethod(method) ? method : "POST"
  const request = HttpClientRequest.make(verb)(`http://localhost/${filled.replace(/^\//, "")}`, {
    urlParams: [...fields],
  })
  return HttpServerRequest.fromClientRequest(
    HttpMethod.hasBody(verb) ? HttpClientRequest.bodyJsonUnsafe(request, payload) : request,
  )
})

/** Runs an effect until the scope closes. Nobody waits for its finalizers, which may wait for the real world. */
const inBackground = <E, R>(effect: Effect.Effect<unknown, E, R>) =>
  Effect.acquireRelease(
    Effect.forkDetach(Effect.interruptible(effect)),
    (fiber) => Effect.sync(() => fiber.interruptUnsafe()),
  )

/** The average pause before a call, so that time passes in a loop of calls; and that between two requests to a node. */
const [callPauseMs, requestPauseMs] = [10, 200]

type Recording = (own: ReplicatedClientService, client: string) => ReplicatedClientService

/** The singletons and routes of one day. */
export class SimulatedApplication {
  readonly #suite: Suite
  readonly #caller: RandomCaller
  readonly #recording: Recording
  readonly #parts = new Map<string, Part>()

  constructor(suite: Suite, caller: RandomCaller, recording: Recording) {
    this.#suite = suite
    this.#caller = caller
    this.#recording = recording
  }

  get judged(): Judged {
    return Object.fromEntries(
      this.#parts.values().flatMap(({ calls, gaps, name }) => [
        [callFrom(name), calls] as const,
        ...gaps.values().map((gap) => [`${name}, once it ${gap}`, 0] as const),
      ]),
    )
  }

  /** Runs them on a machine whenever its node serves. */
  on(site: Site, node: NodeId): Effect.Effect<never> {
    const { openRoutes, routes, singletons = {} } = this.#suite.application
    const withClient = Effect.updateService(ReplicatedClient, (own) => this.#clientOf(own, node))
    const watched = Record.map(singletons, (work, name): Singleton => {
      const part = this.#part(singletonInWords(name))
      return (run) => withClient(part.run(() => work(run)))
    })
    const all = [
      Effect.andThen(runSingletons(watched, node), Effect.never),
      ...[routes, openRoutes].flatMap((some) => some === undefined ? [] : [withClient(this.#serve(some))]),
    ]
    const start = Effect.forEach(all, (one) => inBackground(Effect.scoped(one)))
    const life = site.on(node)(Effect.scoped(Effect.andThen(start, Effect.never)))
    return Effect.forever(Effect.andThen(Effect.ignore(life), Effect.sleep(100)))
  }

  #part(name: string, whole?: Part): Part {
    const part = this.#parts.get(name) ?? new Part(name, whole)
    this.#parts.set(name, part)
    return part
  }

  /** Builds routes, and sends them random requests. */
  #serve(routes: Routes) {
    const whole = this.#part(routesInWords)
    return whole.run(Effect.fnUntraced({ self: this }, function* () {
      const { addresses, routed, services } = yield* buildRoutes(routes)
      const all = addresses.map((address) => ({
        address,
        part: this.#part(`the route ${address.method} ${address.path}`, whole),
      }))
      while (all.length > 0) {
        const { address, part } = yield* Effect.andThen(sleepAbout(requestPauseMs), pick(all))
        const request = yield* requestTo(address, this.#caller.next().call)
        yield* part.run(() => Effect.scoped(Effect.catchIf(routed, Schema.isSchemaError, () => Effect.void))).pipe(
          Effect.provideContext(Context.add(services, HttpServerRequest.HttpServerRequest, request)),
          Effect.timeout(timeoutMs),
          Effect.forkChild,
        )
      }
    }))
  }

  /** The node's client, whose calls the audit judges. A part that has stopped can only give up its transactions. */
  #clientOf(own: ReplicatedClientService, node: NodeId): ReplicatedClientService {
    const admit = (obstacle: string | undefined) =>
      Effect.flatMap(CurrentPart, (part) => {
        if (obstacle !== undefined) part?.stop(obstacle)
        if (part === undefined || part.isStopped) return Effect.never
        part.calls++
        if (part.whole !== undefined) part.whole.calls++
        return Effect.as(sleepAbout(callPauseMs), this.#recording(own, `${part.name} at ${node}`))
      })
    return {
      ...own,
      call: (request) => {
        const logged = asLogged(request)
        if (logged === undefined) return own.call(request)
        const isKnown = logged.service === Wire.service || this.#find(logged.service) !== undefined
        const obstacle = isKnown ? this.#guardOf(logged) : `calls ${logged.service}, which is no service of the program`
        return Effect.flatMap(admit(obstacle), ({ call }) => call(request))
      },
      query: (read, consistency) =>
        this.#find(read.service) === undefined
          ? Effect.andThen(admit(undefined), own.query(read, consistency))
          : Effect.flatMap(admit(this.#guardOf(read)), ({ query }) => query(read, consistency)),
      live: (read) => Stream.unwrap(Effect.map(admit(this.#guardOf(read)), ({ live }) => live(read))),
      liveQueries: this.#liveQueriesOf(admit(undefined)),
      watch: (name, ...rest) => {
        const obstacle = this.#find(name)?.watchMiddleware?.length ? `watches ${name} through middleware` : undefined
        return Stream.unwrap(Effect.map(admit(obstacle), ({ watch }) => watch(name, ...rest)))
      },
    }
  }

  /** A stream may name new queries at any time, so each list of them is checked. */
  #liveQueriesOf(admitted: Effect.Effect<ReplicatedClientService>): Effect.Success<typeof liveQueries> {
    const queries = Effect.provideServiceEffect(liveQueries, ReplicatedClient, admitted)
    const guarded = (follow: Follow, part: Part | undefined): Follow => (reads) => {
      const obstacle = reads.map((read) => this.#guardOf(read)).find(Predicate.isString)
      if (obstacle === undefined) follow(reads)
      else part?.stop(obstacle)
    }
    return {
      all: (begin) =>
        Stream.unwrap(
          Effect.zipWith(queries, CurrentPart, ({ all }, part) => all((follow) => begin(guarded(follow, part)))),
        ),
      caughtUp: Effect.flatMap(queries, ({ caughtUp }) => caughtUp),
      stall: Stream.unwrap(Effect.map(queries, ({ stall }) => stall)),
    }
  }

  #find(service: string) {
    return this.#suite.deployed.find(({ name }) => name === service)
  }

  /** The nodes run stand-ins for middleware, which cannot tell who the caller is. */
  #guardOf({ procedure, service }: Procedure): string | undefined {
    const rpc = this.#find(service)?.rpcs.requests.get(procedure)
    return rpc && propsOf(rpc).middlewares.size > 0 ? `calls ${service}.${procedure} through middleware` : undefined
  }
}
