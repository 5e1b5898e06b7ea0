/**
 * The ports of a lying process. The node behind them runs the correct program, whatever its protocol and its services.
 *
 * @module
 */
import { Console, Effect, Layer, Random, Schedule } from "effect"
import { Network } from "../../../network/Network.ts"
import { Replica } from "../../../replicated/mod.ts"
import type { ServerNetworkService } from "../../../serve/network/contract.ts"
import { ServerNetwork } from "../../../serve/network/ServerNetwork.ts"
import { Dice } from "../../faults/Dice.ts"
import { lyingConnect } from "./answers.ts"
import { lyingNetwork } from "./messages.ts"
import * as Orders from "./orders.ts"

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
