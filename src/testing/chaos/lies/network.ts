/**
 * The ports of a lying process. The node behind them runs the correct program, whatever its protocol and its services.
 *
 * @module
 */
import { Console, Effect, Layer, Random, Schedule, Schema } from "effect"
import { chain, ofText } from "../../../model/hash.ts"
import type { Keys } from "../../../model/Keys.ts"
import type { NodeId } from "../../../model/NodeId.ts"
import { Network, type NetworkService } from "../../../network/Network.ts"
import { Replica } from "../../../replicated/mod.ts"
import type { ReplicaService } from "../../../replicated/wire/Connection.ts"
import { decodeResponses } from "../../../replicated/wire/frames.ts"
import { Exit, type Request, type Response, Unavailable } from "../../../replicated/wire/messages.ts"
import type { ServerNetworkService } from "../../../serve/network/contract.ts"
import { ServerNetwork } from "../../../serve/network/ServerNetwork.ts"
import { Dice } from "../../faults/Dice.ts"
import { Forger, Liar, type LiarOptions, misanswering } from "../../faults/Liar.ts"
import * as Orders from "./orders.ts"

// ---------------------------------------------------------------------------------------------------------------------
// The replica of a lying process. It changes one value in some results and changes, and signs them as it would the truth.
//
// A lie depends only on the true response, so all liars tell the same one. Enough of them can then outvote the others.

const diceOf = (text: string): Dice => {
  let hash = ofText(text)
  const nextIntUnsafe = () => hash = chain(hash, 0)
  return new Dice({ nextIntUnsafe, nextDoubleUnsafe: () => (nextIntUnsafe() >>> 0) / 2 ** 32 })
}

/** How many times to try forging. The forger may pick a part that it cannot change, such as a null. */
const attempts = 8

/** Another value of the same form, with this likelihood. `number` tells equal values apart. */
const forged = <A>(number: number, value: A, is: (value: unknown) => value is A, likelihood: number): A | undefined => {
  const text = JSON.stringify(value)
  const dice = diceOf(number + text)
  if (!dice.isDrawn(likelihood)) return undefined
  const forger = new Forger({ nodes: [], keys: undefined, dice })
  for (let attempt = 0; attempt < attempts; attempt++) {
    const other = forger.forge(value)
    if (is(other) && JSON.stringify(other) !== text) return other
  }
  return undefined
}

const [isExit, areChanges] = [Schema.is(Exit), Schema.is(Schema.Array(Schema.Json))]

/** A wrong response in place of this one, or `undefined`. */
const lieFor = (response: Response, likelihood: number): Response | undefined => {
  if (response._tag === "Answered") {
    const exit = forged(response.id, response.exit, isExit, likelihood)
    return exit && { ...response, exit }
  }
  if (response._tag !== "Changed") return undefined
  const changes = forged(response.index, response.changes, areChanges, likelihood)
  return changes && { ...response, changes }
}

/** Connects clients to the replica, with the wrong answers that `orders` asks for. `keys` are the node's, if it signs. */
export const lyingConnect = (
  replica: ReplicaService,
  keys: Keys | undefined,
  orders: () => Orders.Orders,
  count: Orders.Count,
): ReplicaService["connect"] => {
  const likelihood = () =>
    Math.max(0, ...orders().faults.map((fault) => fault._tag === "Misanswer" ? fault.likelihood : 0))
  const said = (response: Response): Response => {
    // A client that has learned of the leader would not ask this node again.
    if (response._tag === "NotLeader" && likelihood() > 0) return Unavailable({ id: response.id, why: "it is busy" })
    const lie = lieFor(response, likelihood())
    if (lie !== undefined) count("answers")
    return lie ?? response
  }
  /** A node that does not lead would send its clients elsewhere, and never get to lie. So it answers reads itself. */
  const answeredLocally = (request: Request): Request => {
    if (request._tag !== "Query" || request.consistency === "stale" || likelihood() === 0) return request
    count("reads")
    return { ...request, consistency: "stale" }
  }
  const change = (json: unknown) => {
    const truths = decodeResponses(JSON.stringify(json))
    if (typeof truths === "string") throw new Error(`a replica has signed something that is no response: ${truths}`)
    const responses = truths.map(said)
    return responses.every((response, index) => response === truths[index]) ? json : responses
  }
  return (respond) => {
    const signer = keys && misanswering(keys, change)
    const connection = replica.connect((response) =>
      respond(signer === undefined ? said(response) : signer.answer(said(response)))
    )
    return {
      close: () => connection.close(),
      request: (request) => {
        signer?.asked(request)
        connection.request(answeredLocally(request))
      },
    }
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// Its network, which tells the lies of a simulated liar to real peers.

/** Wraps a network so that it tells the lies that `orders` names at each moment. A node tells itself the truth. */
export const lyingNetwork = (
  network: NetworkService,
  means: LiarOptions,
  orders: () => Orders.Orders,
  count: Orders.Count,
): NetworkService => {
  const liar = new Liar(means)
  const heard = new Set<NodeId>()
  return {
    ...network,
    attach: (node, deliver) =>
      network.attach(node, (envelope) => {
        heard.add(envelope.from.node)
        liar.hears(envelope)
        deliver(envelope)
      }),
    send: (envelope) => {
      const { from, message, to } = envelope
      if (to.node === from.node) return network.send(envelope)
      const { faults, isTwin } = orders()
      liar.lies = faults.filter((fault) =>
        fault._tag === "Misreport" || fault._tag === "Equivocate" || fault._tag === "Resend"
      )
      const [said = envelope, ...again] = liar.says(envelope)
      if (isTwin && heard.has(to.node)) count("ofTwins")
      if (said.message !== message && JSON.stringify(said.message) !== JSON.stringify(message)) count("changed")
      network.send(said)
      for (const earlier of again) {
        count("resent")
        network.send(earlier)
      }
    },
  }
}

/** How often the process reads its orders, and reports its lies. */
const interval = "50 millis"

const make = Effect.fnUntraced(function* (file: string) {
  const [honest, dice] = [yield* ServerNetwork, new Dice(yield* Random.Random)]
  let [orders, unreported] = [Orders.read(file), { ...Orders.none }]
  const count: Orders.Count = (kind) => void unreported[kind]++
  const exchange = Effect.suspend(() => {
    const told = unreported
    unreported = { ...Orders.none }
    orders = Orders.read(file)
    return Orders.isAny(told) ? Console.log(Orders.lineOf(told)) : Effect.void
  })
  yield* Effect.forkScoped(Effect.repeat(exchange, Schedule.spaced(interval)))

  const portsOf: ServerNetworkService["portsOf"] = Effect.fnUntraced(function* (settings, keys) {
    const ports = yield* honest.portsOf(settings, keys)
    const means = { nodes: settings.members.map(({ id }) => id), keys, dice }
    const network = Effect.map(Network, (network) => lyingNetwork(network, means, () => orders, count))
    const replica = Effect.map(Replica, (replica) => ({
      ...replica,
      connect: lyingConnect(replica, keys, () => orders, count),
    }))
    return {
      ...ports,
      peers: Layer.provide(Layer.effect(Network, network), ports.peers),
      clients: Layer.provide(ports.clients, Layer.effect(Replica, replica)),
    }
  })
  return { ...honest, portsOf }
})

/** Real ports, which lie as the orders in this file say. */
export const layer = (file: string): Layer.Layer<ServerNetwork> =>
  Layer.provide(Layer.effect(ServerNetwork, make(file)), ServerNetwork.layerWebSocket)
