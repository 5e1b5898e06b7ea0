/** What commands say to an operator who has made a mistake. */
import process from "node:process"
import { Effect, Fiber, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { expect, it } from "vitest"
import { Actor, Migration } from "@synod/synod"
import { compile } from "../../src/replicated/machine/service/Procedure.ts"
import { awaitSplit, beginSplit, reportOf } from "../../src/partitions/operator/splits.ts"
import { temporaryDirectory } from "../cli/program.ts"
import {
  asOperator,
  launch,
  Purse,
  purses,
  restore,
  scenario,
  start,
  startTwo,
  succeed,
  synod,
  until,
} from "./deployment.ts"
import { first, fourth } from "./fixture.ts"

const Row = Schema.Struct({ balance: Schema.Int })
const stepOf = (table: `state.${string}`) =>
  Migration.rows("same", { table, from: Row, to: Row, convert: (row) => row })

it("a migration of a misspelled table is told the actor's own tables first", () => {
  expect(() => compile(purses(Purse, [stepOf("state.actor")])))
    .toThrow(/it has state.actors, state.system.*Did you mean "state.actors"/)
})

scenario("a split to nodes with an older program says why it waits, in each line of progress", function* () {
  const zero = yield* start("zero", {}, [purses(Purse, [stepOf("state.actors")])])
  yield* zero.purse(fourth).Add({ amount: 1 })
  yield* beginSplit(zero.client, (yield* start("one", { partition: 1 })).client)
  yield* until(reportOf(zero.client), ({ problem }) => problem !== null)
  const { said } = yield* launch([], "partitions", "split", "0", ...zero.flags)
  const text = yield* until(said, (text) => text.includes("copying"))
  expect(text).toMatch(/copying, 0 %, held up: the new nodes refuse the copy: .* too old for its data/)
  expect(text).toContain("--undo")
  expect(text).not.toContain("~partitions")
})

scenario("restored partitions say that there are others, and resume refuses commas between them", function* () {
  const [[zero], set] = [yield* startTwo, `${temporaryDirectory()}/set`]
  yield* succeed("backup", set, ...zero.flags)
  const copies = [yield* restore(set, 0), yield* restore(set, 1)] as const
  const { err } = yield* synod("partitions", "resume", copies.map(({ address }) => address).join(","), ...asOperator)
  expect(err).toContain("with spaces between them")
  expect((yield* synod("partitions", ...copies[0].flags)).err).toContain("is one of 2 partitions")
  process.exitCode = 0
})

scenario("preflight names the cure for rows of an earlier Schema", function* () {
  const zero = yield* start("zero")
  yield* zero.purse(first).Add({ amount: 1 })
  const inCents = Actor.implement(Purse, {
    state: Schema.Struct({ cents: Schema.Int }),
    initial: { cents: 0 },
    handlers: { Add: () => Effect.void, Pay: () => Effect.void, Balance: () => Effect.succeed(0) },
  })
  const { fiber, said } = yield* launch([inCents], "preflight", ...zero.flags)
  yield* Fiber.await(fiber)
  process.exitCode = 0
  expect(yield* said).toMatch(/FAILS.*Migration.rows.*has not passed/s)
})

scenario("a list of messages that cuts an error says where the rest is", function* () {
  const rpcs = RpcGroup.make(Rpc.make("Start"), Rpc.make("Die"))
  const Bomb = Actor.make("Bomb", { rpcs })
  const handlers = { Start: () => Bomb.send().Die(), Die: () => Effect.die(new Error("long ".repeat(100))) }
  const zero = yield* start("zero", {}, [Actor.implement(Bomb, { handlers })])
  yield* Effect.provide(Effect.flatMap(Bomb.client, (bomb) => bomb().Start()), zero.context)
  const { err } = yield* until(synod("messages", "list", ...zero.flags), ({ out }) => out.includes("…"))
  expect(err).toContain("synod messages show")
  expect((yield* synod("messages", "list", "--json", ...zero.flags)).err).toBe("")
})

const Key = Schema.Struct({ team: Schema.String, name: Schema.String })
const ofRoom = RpcGroup.make(Rpc.make("Join"))
const roomWith = (key: Schema.Codec<typeof Key.Type>, partitionKey: "team" | readonly ["team"]) =>
  Actor.make("Room", { key, rpcs: ofRoom, partitionKey })
const Room = roomWith(Key, "team")
const rooms = (contract: typeof Room) =>
  Actor.implement(contract, { state: Schema.Int, initial: 0, handlers: { Join: (_, room) => room.set(1) } })

/** What preflight says about another contract, after a split with rooms on both sides. */
const preflightOf = Effect.fnUntraced(function* (contract: typeof Room) {
  const zero = yield* start("zero", {}, [rooms(Room)])
  const room = yield* Effect.provide(Room.client, zero.context)
  yield* Effect.forEach([first, fourth], (team) => room({ team, name: "hall" }).Join())
  const one = yield* start("one", { partition: 1 }, [rooms(Room)])
  yield* awaitSplit(zero.client, yield* beginSplit(zero.client, one.client))
  const { fiber, said } = yield* launch([rooms(contract)], "preflight", ...zero.flags)
  yield* Fiber.await(fiber)
  process.exitCode = 0
  return yield* said
})

scenario("preflight does not blame the partitionKey for swapped fields of a key", function* () {
  const said = yield* preflightOf(roomWith(Schema.Struct({ name: Schema.String, team: Schema.String }), "team"))
  expect(said).toMatch(/a key can never change.*has not passed/s)
  expect(said).not.toContain("partitionKey")
})

scenario("preflight does not speak of functions if a declared partitionKey has changed", function* () {
  const said = yield* preflightOf(roomWith(Key, ["team"]))
  expect(said).toContain('go back to the partitionKey that was "team"')
  expect(said).not.toMatch(/function|helpers/)
})
