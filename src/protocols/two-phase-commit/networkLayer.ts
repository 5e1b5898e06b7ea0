/**
 * The network of a node with a replicated coordinator. Participants see one coordinator, wherever it runs.
 *
 * @module
 */
import { Effect, type Scope } from "effect"
import { NodeId } from "../../model/NodeId.ts"
import { type Envelope, Network, type NetworkService, type NodeIdTaken } from "../../network/Network.ts"

/** The node that participants take for their coordinator. No machine has this name. */
export const coordinator: NodeId = NodeId.make("replicated-coordinator")

/** The users of a machine's network. Each runs as a node of its own. */
export type User = "Participant" | "Coordinator" | "log"

/** Attaches a machine, and returns the network of each user. A message to the coordinator goes to all its replicas. */
export const shareNetwork: (
  id: NodeId,
  replicas: ReadonlyArray<NodeId>,
) => Effect.Effect<(user: User) => NetworkService, NodeIdTaken, Network | Scope.Scope> = Effect.fnUntraced(
  function* (id, replicas) {
    const network = yield* Network
    const attached = new Map<User, (envelope: Envelope) => void>()
    const deliver = (envelope: Envelope) => {
      const { from, to } = envelope
      if (to.role === "Coordinator") attached.get(to.role)?.({ ...envelope, to: { ...to, node: coordinator } })
      else if (to.role === "Collector") attached.get("Participant")?.(envelope)
      else if (to.role !== "Participant") attached.get("log")?.(envelope)
      else if (replicas.includes(from.node)) {
        attached.get(to.role)?.({ ...envelope, from: { ...from, node: coordinator } })
      }
    }
    const send = ({ from, to, ...rest }: Envelope) => {
      for (const node of to.node === coordinator ? replicas : [to.node]) {
        const envelope = { ...rest, from: { ...from, node: id }, to: { ...to, node } }
        if (node === id) deliver(envelope)
        else network.send(envelope)
      }
    }
    yield* network.attach(id, deliver)
    return (user) => ({
      send,
      attach: (_, take) =>
        Effect.acquireRelease(
          Effect.sync(() => void attached.set(user, take)),
          () => Effect.sync(() => attached.delete(user)),
        ),
    })
  },
)
