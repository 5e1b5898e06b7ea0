/** The client without Effect, signed in with tokens of one minute, in virtual time. */
import { ReplicatedClient } from "@synod/synod"
import { Oidc } from "@synod/synod/oidc"
import { Clock, Effect, Layer } from "effect"
import { expect } from "vitest"
import { List, ListServer } from "../../examples/sign-in/lists.ts"
import { createClientOn } from "../../src/client/createClient.ts"
import type { ReplicatedLogService } from "../../src/protocols/ReplicatedLog.ts"
import { memory } from "../../src/replicated/client/Transport.ts"
import { pageHost } from "../../src/testing/cluster/pageHost.ts"
import { Device, record, until } from "../client/fixture.ts"
import { replicaOn, self, world } from "../replicated/fixture.ts"

const services = [ListServer.provide(Oidc.layer({ issuer: undefined, audience: undefined }))]

/** A page that follows Ann's list, and a way to add to that from another device. */
const setUp = Effect.fnUntraced(function* (log: ReplicatedLogService) {
  const clock = yield* Clock.Clock
  const transports = [memory(self, yield* replicaOn(log, { services }))]
  const session: { user: string | null } = { user: "ann" }
  const token = () => {
    const iat = Math.floor(clock.currentTimeMillisUnsafe() / 1000)
    return session.user && Oidc.as(session.user, { iat, exp: iat + 60 }).headers.authorization.replace("Bearer ", "")
  }
  const device = new Device(yield* pageHost({ transports, transportTo: () => undefined }))
  const synod = createClientOn<{ List: typeof List }>(device.host, { token })
  const shown = record(synod.List("ann").Items.live())
  yield* until(() => shown.length > 0)
  const lists = yield* Effect.provide(List.client, yield* Layer.build(ReplicatedClient.layer(transports)))
  const add = (item: string) =>
    Effect.andThen(lists("ann").Add({ item }, Oidc.as("ann")), until(() => shown.at(-1)?.data?.at(-1) === item))
  return { add, device, session, shown, synod }
})

world("a page stays live for an hour without a flicker, and asks once", (log) =>
  Effect.gen(function* () {
    const { add, device, shown } = yield* setUp(log)
    for (const item of ["milk", "tea"]) yield* Effect.delay(add(item), "30 minutes")
    expect(shown.map(({ data }) => data)).toEqual([[], ["milk"], ["milk", "tea"]])
    expect(device.sent.filter((one) => one._tag === "Query" && one.procedure === "Items")).toHaveLength(1)
  }))

world("a hidden tab stays signed in, although its timers never fire", (log) =>
  Effect.gen(function* () {
    const { add, device, shown } = yield* setUp(log)
    device.isHidden = true
    yield* Effect.delay(add("milk"), "3 minutes")
    expect(shown.map(({ data }) => data)).toEqual([[], ["milk"]])
  }))

world(
  "a page keeps nothing of a user who signs out, and needs no reload for the next",
  (log) =>
    Effect.gen(function* () {
      const { add, session, shown, synod } = yield* setUp(log)
      yield* add("milk")
      const become = Effect.fnUntraced(function* (user: string | null) {
        const before = shown.length
        session.user = user
        synod.refreshToken()
        yield* Effect.sleep("1 second")
        return shown.slice(before).map(({ data, error, status }) => data ?? error?.declared?._tag ?? status)
      })
      expect(yield* become(null)).toEqual(["loading", "Unauthenticated"])
      expect(yield* become("eve")).toEqual(["loading", "Forbidden"])
      expect(yield* become("ann")).toEqual(["loading", ["milk"]])
    }),
)
