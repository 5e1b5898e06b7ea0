/** A page's client on a test cluster, in virtual time, and the device that it runs on. */
import { Effect, Option, References, type Scope } from "effect"
import { type ClientOptions, createClientOn } from "../../src/client/createClient.ts"
import { SynodError } from "../../src/client/errors.ts"
import type { Host, SocketListener } from "../../src/client/Host.ts"
import type { Client, Live, Snapshot } from "../../src/client/mod.ts"
import type { ReplicatedClient } from "../../src/mod.ts"
import type { Request, Response } from "../../src/replicated/wire/messages.ts"
import { PageHosts } from "../../src/testing/cluster/pageHost.ts"
import { TestCluster, type TestClusterOptions } from "../../src/testing/cluster/TestCluster.ts"
import * as Shop from "./shop.ts"

interface Line {
  readonly listener: SocketListener
  readonly close: () => void
  isDead: boolean
}

/** Stands between a client and its host. */
export class Device {
  readonly sent: Array<Request> = []
  readonly lines = new Set<Line>()
  readonly timers = new Set<object>()
  readonly wakers = new Set<() => void>()
  dials = 0
  /** As in a hidden tab at its worst: a timer that comes due meanwhile never fires. */
  isHidden = false
  isVisible = true
  /** As in a hidden tab whose timers are set by the events of a socket: each takes at least this long. */
  minDelayMs = 0
  isOffline = false
  sleptMs = 0
  /** The socket breaks in place of the next response that this picks. */
  losesNext: ((response: Response) => boolean) | undefined
  /** How long a request is held up on its way. */
  delayMsOf: (request: Request) => number = () => 0
  readonly host: Host

  constructor(world: Host) {
    this.host = {
      ...world,
      connect: (via, listener) => this.connect(world, via, listener),
      after: (delayMs, run) => {
        const timer = {}
        this.timers.add(timer)
        const cancel = world.after(
          Math.max(delayMs, this.minDelayMs),
          () => this.timers.delete(timer) && !this.isHidden && run(),
        )
        return () => this.timers.delete(timer) && cancel()
      },
      nowMs: () => world.nowMs() + this.sleptMs,
      isHidden: () => !this.isVisible,
      onWake: (listener) => {
        this.wakers.add(listener)
        return () => this.wakers.delete(listener)
      },
    }
  }

  count(tag: Request["_tag"]): number {
    return this.sent.filter(({ _tag }) => _tag === tag).length
  }

  /** Breaks all sockets, and the client hears of it. */
  cut(): void {
    for (const { close, listener } of [...this.lines]) {
      close()
      listener.lost(new SynodError("Unavailable", "the test has cut the connection"))
    }
  }

  /** Its sockets are dead afterwards, and nothing says so. */
  sleep(durationMs: number): void {
    this.sleptMs += durationMs
    for (const line of this.lines) line.isDead = true
  }

  wake(): void {
    for (const listener of this.wakers) listener()
  }

  private connect(world: Host, via: string | undefined, listener: SocketListener) {
    this.dials++
    const socket = world.connect(via, {
      lost: listener.lost,
      opened: (...welcome) => this.isOffline ? this.cut() : listener.opened(...welcome),
      received: (response) => {
        if (line.isDead) return
        if (this.losesNext?.(response) !== true) return listener.received(response)
        this.losesNext = undefined
        this.cut()
      },
    })
    const close = () => void (this.lines.delete(line) && socket.close())
    const line: Line = { listener, close, isDead: false }
    this.lines.add(line)
    const send = (request: Request) => {
      this.sent.push(request)
      const deliver = () => line.isDead || socket.send(JSON.parse(JSON.stringify(request)))
      const delayMs = this.delayMsOf(request)
      if (delayMs === 0) deliver()
      else world.after(delayMs, deliver)
    }
    return { send, close }
  }
}

/** Opens a client of the present test cluster, until the scope closes. */
export const openPage = <App = typeof Shop>(
  options: Omit<ClientOptions, "url" | "nodeToken"> = {},
): Effect.Effect<{ readonly synod: Client<App>; readonly device: Device }, never, Scope.Scope> =>
  Effect.gen(function* () {
    const device = new Device(yield* Option.getOrThrow(yield* Effect.serviceOption(PageHosts)))
    const synod = createClientOn<App>(device.host, options)
    yield* Effect.addFinalizer(() => Effect.promise(synod.close))
    return { synod, device }
  })

/** Runs a test on a cluster of the shop. */
export const inShop = <E>(
  test: () => Generator<Effect.Effect<unknown, E, TestCluster | ReplicatedClient | Scope.Scope>, void>,
  options: TestClusterOptions = {},
) =>
(): Promise<void> =>
  Effect.scoped(Effect.gen(test)).pipe(
    Effect.provide(TestCluster.layer({ services: Shop.services, ...options })),
    Effect.provideService(References.MinimumLogLevel, "None"),
    Effect.runPromise,
  )

export const wait = <A>(promise: Promise<A>): Effect.Effect<A> => Effect.promise(() => promise)

/** Subscribes to a live query, and returns the list of all that it shows. */
export const record = <A, E>(live: Live<A, E>): Array<Snapshot<A, E>> => {
  const shown: Array<Snapshot<A, E>> = []
  live.subscribe(() => shown.push(live.get()))
  return shown
}

/** Waits for up to a minute of virtual time. */
export const until = (holds: () => boolean): Effect.Effect<void> =>
  Effect.gen(function* () {
    for (let waitedMs = 0; !holds(); waitedMs += 20) {
      if (waitedMs > 60_000) throw new Error(`this does not come true: ${holds}`)
      yield* Effect.sleep(20)
    }
  })
