/** A cluster whose service gains or loses a unique index, while its log still holds commands. */
import { expect, it } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { ReadOnly, ReplicatedService, Table } from "@synod/synod"
import { founderOfCommands as founder, id, machines, simulate } from "./simulated.ts"

const User = Schema.Struct({ name: Schema.String, email: Schema.String })
type User = typeof User.Type

const usersWith = (unique: { readonly [name: string]: (user: User) => string | undefined }) => {
  const state = Table.schema(User, { key: ({ name }) => name, unique })
  return ReplicatedService.make("Users", {
    rpcs: RpcGroup.make(
      Rpc.make("Add", { payload: User, error: Table.DuplicateKey }),
      Rpc.make("Remove", { payload: { name: Schema.String } }),
      Rpc.make("Names", { success: Schema.Array(Schema.String) }).annotate(ReadOnly, true),
    ),
    state,
    initial: Table.empty(state),
    handlers: {
      *Add(users, user) {
        return [yield* Effect.fromResult(Table.insert(users, user)), undefined]
      },
      *Remove(users, { name }) {
        return [Table.remove(users, name), undefined]
      },
      *Names(users) {
        return [users, Array.from(users, ({ name }) => name)]
      },
    },
  })
}

const Lax = usersWith({})
const Strict = usersWith({ email: ({ email }) => email })

/** Runs one version on all nodes. `deploy` restarts some of them with another. */
const clusterOf = Effect.fnUntraced(function* (first: typeof Lax, protocol = "multi-paxos") {
  const program = (node: string, service: typeof Lax) =>
    founder(node, "abc", { services: [service], settings: { protocol, snapshotBytes: 20_000 } })
  const programs: Record<string, ReturnType<typeof founder>> = {}
  for (const node of "abc") programs[node] = program(node, first)
  const { failures, on, put, restart, site, status } = yield* machines(programs)
  const deploy = Effect.fnUntraced(function* (nodes: string, service: typeof Lax) {
    for (const node of nodes) yield* site.crash(id(node))
    for (const node of nodes) programs[node] = program(node, service)
    for (const node of nodes) yield* site.restart(id(node))
    yield* Effect.sleep("5 seconds")
  })
  return {
    deploy,
    failures,
    status,
    crash: (node: string) => site.crash(id(node)),
    /** Writes enough for every node to take a snapshot. */
    snapshot: Effect.andThen(put("a", "key", "x".repeat(20_000)), Effect.sleep("1 second")),
    replaceDisk: (node: string) => Effect.andThen(site.loseDisk(id(node)), restart(node)),
    Remove: (user: User) => Effect.flatMap(on("a")(first.client), ({ Remove }) => Remove({ name: user.name })),
    Add: (user: User) => Effect.flatMap(on("a")(first.client), ({ Add }) => Add(user)),
    Names: () => Effect.flatMap(on("a")(first.client), ({ Names }) => Names()),
  }
})

const ann = { name: "ann", email: "home" }
const bob = { name: "bob", email: "home" }

it.effect("a node stops rather than lose an acknowledged write to a new unique index", () =>
  simulate(Effect.gen(function* () {
    const { Add, deploy, failures, Names } = yield* clusterOf(Lax)
    yield* Effect.forEach([ann, bob], Add)
    yield* deploy("abc", Strict)
    expect(`${[...failures.values()]}`).toMatch(/unique index "email" of service "Users" refuses a row of an entry/)
    expect(`${[...failures.values()]}`).toMatch(/the key "home".*--disk replaced.*the version before/)
    yield* deploy("abc", Lax)
    expect(yield* Names()).toEqual(["ann", "bob"])
  })))

it.effect("a new unique index that refuses no old row takes effect once the last node has it", () =>
  simulate(Effect.gen(function* () {
    const { Add, deploy, failures, Names } = yield* clusterOf(Lax)
    yield* Add(ann)
    yield* deploy("ab", Strict)
    expect((yield* Effect.flip(Add(bob))).message).toMatch(
      /node "[abc]" could not.*has other unique indexes. Finish the deploy/,
    )
    yield* deploy("c", Strict)
    expect(yield* Effect.flip(Add(bob))).toMatchObject({ _tag: "DuplicateKey", index: "email" })
    yield* deploy("abc", Strict)
    expect(yield* Names()).toEqual(["ann"])
    expect(failures).toEqual(new Map())
  })))

it.effect("a node stops rather than apply a refused call without its unique index", () =>
  simulate(Effect.gen(function* () {
    const { Add, deploy, failures, Names } = yield* clusterOf(Strict)
    yield* Effect.andThen(Add(ann), Effect.flip(Add(bob)))
    yield* deploy("abc", Lax)
    expect(`${[...failures.values()]}`).toMatch(/service "Users" with the unique index "email", which this node lacks/)
    yield* deploy("abc", Strict)
    expect(yield* Names()).toEqual(["ann"])
  })))

it.effect.each(["multi-paxos", "raft", "viewstamped"])(
  "an empty node joins after a new unique index, although an old entry breaks it (%s)",
  (protocol) =>
    simulate(Effect.gen(function* () {
      const { Add, deploy, failures, Names, Remove, replaceDisk, snapshot } = yield* clusterOf(Lax, protocol)
      yield* Effect.all([Add(ann), Add(bob), Remove(bob), snapshot])
      yield* deploy("abc", Strict)
      yield* replaceDisk("a")
      expect(failures).toEqual(new Map())
      expect(yield* Names()).toEqual(["ann"])
    })),
)

it.effect("an empty node joins after a unique index is gone, although an old entry was made with it", () =>
  simulate(Effect.gen(function* () {
    const { Add, deploy, failures, Names, replaceDisk, snapshot } = yield* clusterOf(Strict)
    yield* Effect.all([Add(ann), snapshot])
    yield* deploy("abc", Lax)
    yield* replaceDisk("a")
    expect(failures).toEqual(new Map())
    expect(yield* Names()).toEqual(["ann"])
  })))

it.effect("a node whose snapshot is older than the delete of a duplicate names a cure that works", () =>
  simulate(Effect.gen(function* () {
    const { Add, crash, deploy, failures, Names, Remove, replaceDisk, snapshot, status } = yield* clusterOf(Lax)
    yield* Effect.all([Add(ann), Add(bob), snapshot, crash("c"), Remove(bob), snapshot])
    yield* deploy("abc", Strict)
    expect([...failures.keys()]).toEqual(["c"])
    expect(failures.get("c")).toMatch(/the key "home" in the unique index "email".*deleted later.*--disk replaced/s)
    yield* replaceDisk("c")
    expect(yield* status("c")).toMatchObject({ votes: true, applied: (yield* status("a")).applied })
    expect(yield* Names()).toEqual(["ann"])
  })))

it.effect("unique indexes that stay the same cause no snapshot, and leave the last slots in the log", () =>
  simulate(Effect.gen(function* () {
    const { Add, deploy, snapshot, status } = yield* clusterOf(Strict)
    yield* Add(ann)
    expect((yield* status("a")).snapshotEnd).toBe(0)
    yield* snapshot
    const { snapshotEnd } = yield* status("a")
    yield* deploy("abc", Strict)
    yield* Effect.flip(Add(bob))
    expect(yield* status("a")).toMatchObject({ first: 0, snapshotEnd })
  })))
