import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import * as View from "../../../src/model/View.ts"
import { askStatus, awaitInvitation, type Reach } from "../../../src/serve/membership/lookUp.ts"
import { parse } from "../../../src/serve/settings/load.ts"
import { FakeCluster } from "../../replicated/client/FakeCluster.ts"
import { simulate } from "../../support/simulate.ts"

const [a, c] = [NodeId.make("a"), NodeId.make("c")]

const viewWith = (address: string) => View.first([{ node: a, address: "a:1:2" }, { node: c, address }], "raft")

it.effect("a founder that joins again waits for a view that has its address", () =>
  simulate(Effect.gen(function* () {
    const { address, connect } = (yield* FakeCluster.make(a)).transport(a)
    const invitation = { ...viewWith("c:1:2"), number: 5 }
    const views = [viewWith(""), invitation]
    const reach: Reach = () => {
      const view = views.shift() ?? invitation
      return {
        address,
        connect: (listener) =>
          connect({
            ...listener,
            responded: (one) => listener.responded(one._tag === "Status" ? { ...one, view } : one),
          }),
      }
    }
    const settings = yield* parse({ node: c, join: "a:2", directory: "unused", secret: "unused" })
    expect(yield* awaitInvitation(settings, reach)).toEqual(invitation)
  })))

it.effect("a member without an address gives no status, and that is no defect", () =>
  Effect.gen(function* () {
    const problem = yield* Effect.flip(askStatus({ node: c, address: "" }, () => expect.unreachable()))
    expect(problem).toBe('the setting "members" does not say where c is')
  }))
