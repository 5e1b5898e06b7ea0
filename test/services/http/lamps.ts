/** The program of `live.system.test.ts`: lamps that guests can follow while their tickets last. */
import { Clock, DateTime, Effect, Layer, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, ReadOnly } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { validUntil } from "../../../src/replicated/machine/service/admitting.ts"

class Expired extends Schema.TaggedError<Expired>()("Expired", {}) {}
class Ticket extends RpcMiddleware.Service<Ticket>()("Ticket", { error: Expired }) {}

const Lamp = Actor.make("Lamp", {
  key: Schema.Int,
  rpcs: RpcGroup.make(
    Rpc.make("Dim", { payload: Schema.Int }),
    Rpc.make("Level", { success: Schema.Int }).annotate(ReadOnly, true),
  ).middleware(Ticket),
})

const tickets = Layer.succeed(Ticket, (request, { headers }) =>
  Effect.flatMap(Clock.currentTimeMillis, (nowMs) => {
    if (headers["x-until"] === undefined) return request
    const untilMs = Number(headers["x-until"])
    return nowMs < untilMs ? validUntil(request, DateTime.makeUnsafe(untilMs)) : new Expired()
  }))

const lamps = Actor.implement(Lamp, {
  state: Schema.Int,
  initial: 0,
  open: true,
  handlers: { Dim: (level, lamp) => lamp.set(level), Level: (_, lamp) => lamp.state },
})

main({ services: [lamps.provide(tickets)] })
