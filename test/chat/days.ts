/**
 * The chat under simulated faults: `deno run -A test/chat/days.ts simulate --service room`. Unlike random calls, its workload
 * goes through middleware, and checks that a stranger reads nothing.
 */
import { Effect, Random } from "effect"
import { Invariant } from "@synod/synod"
import { main } from "@synod/synod/cli"
import { type MakeWorkload, ofService } from "@synod/synod/testing"
import { Room, Team, User } from "../../examples/chat/contracts.ts"
import { RoomServer } from "../../examples/chat/handlers.ts"
import { services } from "../../examples/chat/main.ts"
import { signIn } from "../../examples/starter-react/server/signIn.ts"
import { as } from "./as.ts"

const counted = Invariant.make(
  "a room's posts are numbered without a gap, and nobody has read beyond them",
  [RoomServer],
  ({ actors, marks, posts }) =>
    [...actors].every(({ actor: { name }, last }) => {
      const ids = [...posts].filter(({ actor }) => actor.name === name).map(({ id }) => id)
      const read = [...marks].filter(({ actor }) => actor.name === name)
      return ids.length === last && ids.every((id, at) => id === at + 1) && read.every(({ id }) => id <= last)
    }),
)

const workload: MakeWorkload = ({ violated }) => {
  const act = Effect.fnUntraced(function* () {
    const [user, team] = [yield* User.client, (yield* Team.client)("acme")]
    const room = (yield* Room.client)({ team: "acme", name: yield* Random.choice(["general", "random"]) })
    const [id, name] = [yield* Random.nextIntBetween(1, 20), yield* Random.choice(["ada", "bob"])]
    yield* Random.choice([
      as("ada", team.Create()),
      Effect.andThen(as("bob", user("bob").Register()), as("ada", team.Invite({ user: "bob" }))),
      as("ada", team.Remove({ user: "bob" })),
      as(name, team.AddRoom({ name: "random" })),
      as(name, room.Post({ text: "See #random and #general" })),
      as(name, room.Edit({ id, text: "Never mind" })),
      as(name, room.MarkRead({ id })),
      as(name, room.Latest({ limit: 5 })),
      as(name, room.Remind({ text: `${id}`, minutes: 1 })),
      as("eve", Effect.map(room.Latest({ limit: 5 }), () => violated("a stranger has read a room"))),
    ]).pipe(Effect.flatMap((call) => Effect.asVoid(call)))
  }, Effect.catchTag(["Forbidden", "NameTaken", "Unauthenticated"], () => Effect.void))
  return { act, look: act, verdict: () => [] }
}

main({ services, invariants: [counted], subjects: [ofService(RoomServer.provide(signIn), { workload })] })
