/** CASPaxos with one mistake each. */
import { Equal } from "effect"
import { RegisterProtocol } from "../../../src/protocols/mod.ts"
import { type Role, runStep, send } from "../../../src/role/mod.ts"
import type { Model } from "../../../src/testing/explore/mod.ts"
import { answersOf, makeBatch, type makeProposer, Promise } from "../../../src/variants/caspaxos.ts"
import { casPaxos } from "../../../src/variants/mod.ts"
import type { Bug } from "../../catalogue/Bug.ts"
import { exploring } from "../../catalogue/exploring.ts"
import { changing, forgetting, type MakeRoles, seeing, standard } from "../planting.ts"

const withRoles = (makeRoles: MakeRoles) => RegisterProtocol.make({ ...casPaxos, makeRoles })

const wrong = (name: string, change: (role: Role.Role) => Role.Role) => ({
  makeRoles: changing(casPaxos.makeRoles, name, change),
})

/** A standard world, in which the second client may ask for another operation. */
interface World {
  readonly name: string
  readonly second?: RegisterProtocol.Operation
  readonly makeRoles?: MakeRoles
}

const worldOf = (_: string, { makeRoles = casPaxos.makeRoles, name, second }: World): Model.Model => {
  const { clients = [], ...world } = standard(withRoles(makeRoles), name)
  const asking = (client: Model.Client, request: number) =>
    request === 1 && second !== undefined
      ? { ...client, message: RegisterProtocol.Change({ request, operation: second }) }
      : client
  return { ...world, clients: clients.map(asking) }
}

const mutant = exploring(worldOf, /linearizable/)

type Proposer = ReturnType<typeof makeProposer>

/** A proposer that answers right after phase 1, if the requests are all of this type and change nothing. */
const hasty = (tag: RegisterProtocol.Operation["_tag"]) => (role: Role.Role): Role.Role => ({
  ...role,
  handle: (state, stimulus, context) => {
    const next = runStep(role, state, stimulus, { ...context, outputs: [], randomInt: () => 0 })
    const { batch, mode } = next as ReturnType<Proposer["initial"]>
    const isHarmless = mode._tag === "Accepting" &&
      batch.requests.every(({ operation }) =>
        operation._tag === tag && Equal.equals(RegisterProtocol.apply(operation, mode.found), mode.found)
      )
    if (!isHarmless) return role.handle(state, stimulus, context)
    return (function* () {
      for (const [client, changed] of answersOf(batch, mode.found)) yield* send(client, changed)
      return { ...next, batch: makeBatch([]), mode: { _tag: "Idle" } }
    })()
  },
})

/** A proposer that does not look whether its earlier attempt was adopted. */
export const repeating: MakeRoles = changing(
  casPaxos.makeRoles,
  "Proposer",
  seeing(Promise, ({ accepted }) => ({
    message: { accepted: { ...accepted, contents: { ...accepted.contents, changedIn: {} } } },
  })),
)

export const mutants: ReadonlyArray<Bug> = [
  mutant("a read of CASPaxos skips the accept phase", {
    source: "scylladb/scylladb#6299",
    states: 50_000,
    world: { name: "reads" },
    wrong: wrong("Proposer", hasty("Read")),
  }),
  mutant("a failed comparison skips the accept phase", {
    source: "scylladb/scylladb#6299",
    states: 50_000,
    world: { name: "reads", second: { _tag: "CompareAndSwap", expected: null, value: "y" } },
    wrong: wrong("Proposer", hasty("CompareAndSwap")),
  }),
  mutant("a retry applies its operation twice", {
    source: "Ongaro 2014, 6.3",
    states: 50_000,
    world: { name: "timers" },
    wrong: { makeRoles: repeating },
  }),
  mutant("an acceptor of CASPaxos forgets its promise when it restarts", {
    source: "PMS 2.5",
    states: 50_000,
    world: { name: "duel" },
    wrong: wrong("Acceptor", forgetting("promised")),
  }),
  mutant("a proposer of CASPaxos uses a ballot again after a restart", {
    source: "PMS 2.5",
    states: 50_000,
    world: { name: "comeback" },
    wrong: wrong("Proposer", forgetting("round")),
  }),
]
