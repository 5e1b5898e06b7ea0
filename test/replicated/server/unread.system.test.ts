import { expect, it } from "vitest"
import { Effect } from "effect"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Replica } from "../../../src/replicated/replica/Replica.ts"
import { maxFullSockets } from "../../../src/replicated/server/limits.ts"
import * as ReplicaServer from "../../../src/replicated/server/ReplicaServer.ts"
import { Changed, Watch } from "../../../src/replicated/wire/messages.ts"
import { counted, run, until } from "../../network/websocket/nodes.ts"
import { connect } from "../../network/websocket/Stranger.ts"

it("the unread responses of all connections have a limit, although each keeps its own", () =>
  run(Effect.gen(function* () {
    const changes = ["x".repeat(15 * 2 ** 20)]
    const replica = Replica.of({
      connect: (respond) => ({ request: ({ id }) => respond(Changed({ id, index: 0, changes })), close: () => {} }),
      failure: Effect.never,
    })
    const options = { node: NodeId.make("a"), listen: { hostname: "127.0.0.1", port: 0 } }
    const { url } = yield* Effect.provideService(ReplicaServer.make(options), Replica, replica)
    const readers = yield* Effect.replicateEffect(connect(`${url}/synod/v1`), maxFullSockets + 3)
    for (const reader of readers) {
      reader.pause()
      reader.say([Watch({ id: 1, service: "Any", from: 0 })])
    }
    const closed = counted("synod_clients_refused_total", { why: "Backlog" })
    yield* until(() => Effect.map(closed, (count) => count > 0))
    expect(yield* closed).toBeLessThan(3)
  })))
