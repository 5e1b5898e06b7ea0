/**
 * The ways from a client to deployed nodes: through a node or a balancer, to any member, to a liar, and over a faulty link.
 *
 * @module
 */
import { Deferred, Effect, Random } from "effect"
import { make, ReplicatedClient } from "../../../connect/ReplicatedClient.ts"
import { monotonicMs } from "../../../internal/time/monotonicMs.ts"
import { Timers } from "../../../internal/time/Timers.ts"
import type { Keys } from "../../../model/Keys.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { Recorder } from "../../../model/Trace.ts"
import * as View from "../../../model/View.ts"
import { atClientPort } from "../../../replicated/client/Discovery.ts"
import { OutcomeUnknown, Unavailable } from "../../../replicated/client/errors.ts"
import type { ReplicatedClientService } from "../../../replicated/client/ReplicatedClientService.ts"
import type { Listener, Transport } from "../../../replicated/client/Transport.ts"
import type { Request } from "../../../replicated/wire/messages.ts"
import * as Urls from "../../../replicated/wire/urls.ts"
import { unreachable } from "../../cluster/Site.ts"
import { Dice } from "../../faults/Dice.ts"
import { misanswering } from "../../faults/Liar.ts"
import { timeoutMs } from "../services/Workload.ts"
import type { Stage } from "../Subject.ts"
import type { Deployment } from "./Deployment.ts"

const problem = "the node that was asked is down, or did not answer in time"

/**
 * A client that lets a node pass its calls on, as with calls over HTTP. It keeps to one member until that fails, as a
 * load balancer does. Watches and the status come from `direct`.
 */
export const forwarding = (
  direct: ReplicatedClientService,
  { members, site }: Deployment,
  { situations }: Stage,
  first: number,
): ReplicatedClientService => {
  let turn = first
  const ask = <A, E, Lost>(use: (own: ReplicatedClientService) => Effect.Effect<A, E>, lost: () => Lost) =>
    Effect.suspend((): Effect.Effect<A, E | Lost | Unavailable> => {
      const node = members()[turn % members().length]
      if (node === undefined) return Effect.die(new Error("a view has no members"))
      let hasArrived = false
      const passOn = ReplicatedClient.use((own) => {
        hasArrived = true
        return Effect.result(use(own))
      })
      return site.on(node)(passOn).pipe(
        Effect.timeout(timeoutMs),
        Effect.mapError(() => hasArrived ? lost() : new Unavailable({ problem })),
        Effect.flatMap(Effect.fromResult),
        Effect.tapError(() => Effect.sync(() => turn++)),
      )
    })
  return {
    ...direct,
    call: (call) =>
      Effect.tap(
        ask((own) => own.call(call), () =>
          new OutcomeUnknown({ service: call.service, procedure: call.procedure, problem })),
        Effect.sync(() =>
          situations.reached("a call that a node passed on")
        ),
      ),
    query: (query, consistency) => ask((own) => own.query(query, consistency), () => new Unavailable({ problem })),
  }
}

/**
 * A client that sends each query to any member, as one `synod kv get` after another does. Other clients keep to the
 * leader, so only these queries reach nodes that lag or are cut off.
 */
export const scattering = (own: ReplicatedClientService, { route }: Deployment): ReplicatedClientService => ({
  ...own,
  query: Effect.fnUntraced(function* (query, consistency) {
    const client = yield* make(route().transports, { timeout: timeoutMs })
    return yield* client.query(query, consistency)
  }, Effect.scoped),
})

/**
 * Gives clients only the address of a balancer, which picks any member, even a dead one. A forwarded connection breaks
 * if either of its two hops does.
 */
export const behindBalancer = (deployment: Deployment, hidesNodes: boolean, dice: Dice): Deployment => {
  const { checker, route } = deployment
  const connectTo = (contact: View.Contact | undefined, listener: Listener) =>
    ((contact && route().transportTo(contact)) ?? unreachable("the node")).connect(listener)
  const connect = (listener: Listener) => connectTo(dice.shuffled(checker.latest.members)[0], listener)
  const forwardedTo = (node: NodeId): Transport => ({
    address: Urls.forwardedTo("balancer", node),
    connect: (listener) => {
      const hops: Array<() => void> = []
      const close = () => hops.splice(0).forEach((closeHop) => closeHop())
      const lost: Listener["lost"] = (problem) => {
        close()
        listener.lost(problem)
      }
      const opened = () => hops.push(connectTo(View.find(View.nodesOf(checker.latest), node), { ...listener, lost }))
      hops.push(connect({ ...listener, opened, lost }))
      return close
    },
  })
  const transportTo = hidesNodes ? atClientPort(unreachable) : route().transportTo
  return { ...deployment, route: () => ({ transports: [{ address: "balancer", connect, forwardedTo }], transportTo }) }
}

/** No client uses this id, so it ignores the answer. */
const echoId = 2 ** 31 - 1

/**
 * Wraps the transports of one client. When its calls move to another connection, a copy of its last successful call goes
 * ahead, as if that answer had been lost. The node there must know the call, from its log or from a snapshot.
 */
export const echoing = (): (transport: Transport) => Transport => {
  let last: { readonly call: Request; readonly heardBy: Listener } | undefined
  return ({ address, connect }) => ({
    address,
    connect: (listener) => {
      const calls = new Map<number, Request>()
      const behindEcho = (send: (request: Request) => void) => (request: Request) => {
        if (request._tag !== "Call") return send(request)
        if (last !== undefined && last.heardBy !== listener) send(last.call)
        calls.set(request.id, { ...request, id: echoId, isFirst: false })
        send(request)
      }
      return connect({
        ...listener,
        opened: (node, send, ...rest) => listener.opened(node, behindEcho(send), ...rest),
        responded: (response) => {
          const call = calls.get(response.id)
          if (call && response._tag === "Answered" && response.exit._tag === "Success") {
            last = { call, heardBy: listener }
          }
          listener.responded(response)
        },
      })
    },
  })
}

// ---------------------------------------------------------------------------------------------------------------------
// The way from a client to a deployed node that lies.

/** The responses over this transport are changed, and signed again with the node's keys. */
export const withWrongAnswers = (
  { address, connect }: Transport,
  keys: Keys,
  change: (responses: unknown) => unknown,
): Transport => ({
  address,
  connect: (listener) => {
    const { answer, asked } = misanswering(keys, change)
    const noting = (send: (request: Request) => void) => (request: Request) => {
      asked(request)
      send(request)
    }
    return connect({
      ...listener,
      opened: (node, send, cluster) => listener.opened(node, noting(send), cluster),
      responded: (response) => {
        const told = answer(response)
        // A client may count one node twice.
        if (told !== response && told._tag === "Attested" && !told.isLive) listener.responded({ ...told, isLive: true })
        listener.responded(told)
      },
    })
  },
})

/** A connection that is open once it has `send`. */
interface TwinConnection {
  send?: (request: Request) => void
  close?: () => void
}

/** While the node has a twin, that gets the requests too, and both answer. */
export const withTwin = (node: Transport, twin: Transport): Transport => ({
  address: node.address,
  connect: (listener) => {
    let link: TwinConnection | undefined
    const ofTwin = (own: TwinConnection): Listener => ({
      opened: (_, send) => own.send = send,
      responded: listener.responded,
      silent: () => {},
      lost: () => link = undefined,
    })
    const toTwin = (request: Request) => {
      if (link !== undefined) return link.send?.(request)
      const own: TwinConnection = {}
      link = own
      own.close = twin.connect(ofTwin(own))
    }
    const toBoth = (send: (request: Request) => void) => (request: Request) => {
      send(request)
      toTwin(request)
    }
    const close = node.connect({
      ...listener,
      opened: (name, send, cluster) => listener.opened(name, toBoth(send), cluster),
      lost: (problem) => {
        link?.close?.()
        listener.lost(problem)
      },
    })
    return () => {
      link?.close?.()
      close()
    }
  },
})

// ---------------------------------------------------------------------------------------------------------------------
// The link to a cluster, from a client or from the nodes of another cluster. The nemesis does not reach such
// connections, so a link has faults of its own.

/** Each completes the sentence "The line from a to b …". */
const linkFaults = ["is cut", "loses answers", "delays requests", "delays answers"] as const

type LinkFault = typeof linkFaults[number]

/** Longer than most timeouts of calls and of transactions. */
const maxFaultMs = 6000

/** How long a client may take to notice that its connection is dead. */
const noticeMs = 2000

interface World {
  readonly dice: Dice
  readonly timers: Timers
  readonly nowMs: () => number
}

/** Runs each task after its delay, but never before an earlier one. */
const inOrder = ({ nowMs, timers }: World): (delayMs: number, task: () => void) => void => {
  const queue: Array<() => void> = []
  let lastMs = 0
  return (delayMs, task) => {
    lastMs = Math.max(lastMs, nowMs() + delayMs)
    queue.push(task)
    timers.after(lastMs - nowMs(), () => queue.shift()?.())
  }
}

/** As with TCP, messages arrive in order, and a connection that loses one is dead. */
export class FaultyTransport {
  readonly #name: string
  readonly #latencyMs: number
  readonly #world: World
  #fault: LinkFault | undefined
  /** The longest delay while the fault is one. */
  #delayMs = 0
  #scale = 1
  #onCall: (() => void) | undefined

  private constructor(name: string, latencyMs: number, world: World) {
    this.#name = name
    this.#latencyMs = latencyMs
    this.#world = world
  }

  /** Half of all links have this latency, and the others almost none. So a message can overtake one on another link. */
  static readonly make: (from: string, to: string, latencyMs: number) => Effect.Effect<FaultyTransport> = Effect
    .fnUntraced(
      function* (from, to, latencyMs) {
        const nowMs = yield* Effect.clockWith((clock) => Effect.succeed(() => monotonicMs(clock)))
        const world = { dice: new Dice(yield* Random.Random), timers: yield* Timers, nowMs }
        return new FaultyTransport(`the line from ${from} to ${to}`, world.dice.oneOf(2, latencyMs), world)
      },
    )

  /**
   * Has faults until it is interrupted. Each begins with one of the next few calls, so that it hits every step.
   * `scale` multiplies all their times.
   */
  readonly injectFaults: (everyMs: number, scale?: number) => Effect.Effect<never> = Effect.fnUntraced(
    { self: this },
    function* (everyMs, scale = 1) {
      this.#scale = scale
      const [{ dice }, recorder] = [this.#world, yield* Recorder]
      const name = this.#name
      yield* Effect.addFinalizer(() => Effect.sync(() => this.#onCall = undefined))
      while (true) {
        yield* Effect.sleep(scale * dice.below(2 * everyMs))
        const [fault, hasBegun] = [dice.oneOf<LinkFault>(...linkFaults), yield* Deferred.make<void>()]
        let calls = dice.below(4)
        this.#onCall = () => {
          if (calls-- > 0) return
          this.#onCall = undefined
          this.#fault = fault
          this.#delayMs = scale * dice.spread(300, maxFaultMs)
          recorder?.({ _tag: "FaultBegan", fault: name, label: `${name} ${fault}`, nodes: [] })
          Deferred.doneUnsafe(hasBegun, Effect.void)
        }
        yield* Effect.ensuring(
          Effect.andThen(Deferred.await(hasBegun), Effect.sleep(scale * dice.spread(500, maxFaultMs))),
          Effect.sync(() => {
            if (this.#fault !== undefined) recorder?.({ _tag: "FaultEnded", fault: name })
            this.#fault = undefined
          }),
        )
      }
    },
    Effect.scoped,
  )

  /** Sends a transport's messages over this link. Nothing leaves a client that `isDead`. */
  carrying({ address, connect }: Transport, isDead: () => boolean = () => false): Transport {
    const { dice } = this.#world
    const delayBy = (fault: LinkFault) => dice.below(this.#fault === fault ? this.#delayMs : this.#latencyMs)
    return {
      address,
      connect: ({ lost, opened, responded, silent }) => {
        const [out, back] = [inOrder(this.#world), inOrder(this.#world)]
        let [isBroken, isOver] = [false, false]
        const tell = (delayMs: number, event: () => void) => back(delayMs, () => isOver ? undefined : event())
        const lose = (delayMs: number, problem: Parameters<typeof lost>[0]) => {
          if (isBroken) return
          isBroken = true
          out(0, () => close())
          tell(delayMs, () => lost(problem))
        }
        const passes = (...fatal: ReadonlyArray<LinkFault>): boolean => {
          const isFatal = isDead() || fatal.some((fault) => fault === this.#fault)
          if (isFatal) lose(this.#scale * dice.below(noticeMs), "it has fallen silent")
          return !isBroken
        }
        const close = connect({
          opened: (node, send, cluster) => {
            const carry: typeof send = (request) => {
              if (request._tag === "Call") this.#onCall?.()
              if (passes("is cut")) out(delayBy("delays requests"), () => send(request))
              // Among brief faults, a client may give a connection up while its requests are still on their way.
              if (this.#scale < 1 && request._tag === "Call" && dice.isDrawn(1 / 2)) passes("delays requests")
            }
            if (passes("is cut")) tell(delayBy("delays answers"), () => opened(node, carry, cluster))
          },
          responded: (response) => {
            if (passes("is cut", "loses answers")) tell(delayBy("delays answers"), () => responded(response))
          },
          silent: () => isBroken ? undefined : tell(0, silent),
          lost: (problem) => lose(0, problem),
        })
        return () => {
          isOver = true
          lose(0, "it is closed")
        }
      },
    }
  }
}
