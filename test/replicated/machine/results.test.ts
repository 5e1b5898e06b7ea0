/** Another version of a service runs the commands of the first one. */
import { Effect, Schema } from "effect"
import { Rpc, RpcGroup } from "effect/rpc"
import { describe, expect, it } from "vitest"
import { ReplicatedService } from "../../../src/mod.ts"
import { NodeId } from "../../../src/model/NodeId.ts"
import { Slot } from "../../../src/model/Slot.ts"
import { Call, type Entry } from "../../../src/replicated/machine/Batch.ts"
import { type BatchResult, check, digestOf, type ResultLog } from "../../../src/replicated/machine/commands/results.ts"
import { Agreement } from "../../../src/replicated/replica/commands/Agreement.ts"
import { Checkpoints, Comparison, sharedEnds } from "../../../src/replicated/replica/peers/divergence.ts"
import { batch, Bench } from "../Bench.ts"

type Program = ReadonlyArray<ReplicatedService.Any>
type Sum = Schema.Codec<{ readonly sum: number }, unknown>

const Plain = Schema.Struct({ sum: Schema.Int })
const WithOptional = Schema.Struct({ sum: Schema.Int, more: Schema.optionalKey(Schema.Int) })
const WithDefault = Schema.Struct({
  sum: Schema.Int,
  more: Schema.Int.pipe(Schema.withDecodingDefaultKey(Effect.succeed(0))),
})

/** Its procedure answers nothing, so only the state shows what it does. */
const adding = (by: number, state: Sum = Plain, name = "Tally") =>
  ReplicatedService.make(name, {
    rpcs: RpcGroup.make(Rpc.make("Add")),
    state,
    initial: Schema.decodeSync(state)({ sum: 0 }),
    handlers: {
      *Add(last) {
        return [by === 0 ? last : { ...last, sum: last.sum + by }, undefined]
      },
    },
  })

const withProcedure = (service: ReturnType<typeof adding>): ReplicatedService.Any => ({
  ...service,
  rpcs: service.rpcs.add(Rpc.make("Again")),
  handlers: { ...service.handlers, Again: service.handlers.Add },
})

const Other = adding(1, Plain, "Other")
const Calling = ReplicatedService.make("Tally", {
  rpcs: Other.rpcs,
  state: Plain,
  initial: { sum: 0 },
  uses: [Other],
  handlers: {
    *Add(last) {
      return [last, yield* Other.local.Add()]
    },
  },
})

const add = (session: string): Entry =>
  Call({ session, request: 9, settled: 0, service: "Tally", procedure: "Add", payload: null })

/** Returns a function that runs one slot, and checks it against its first run. */
const slotWith = (keepsCommands: boolean) => {
  let first: BatchResult | undefined
  const log: ResultLog = { path: "results", find: () => first, add: (result) => first = result, dropBefore: () => {} }
  return ({ commands }: Bench, ...entries: ReadonlyArray<Entry>): void => {
    const given = batch(0, entries)
    commands.apply(given, (...made) => check(log, 1, given, ...made, keepsCommands))
  }
}

const replay = (keepsCommands: boolean, ...programs: ReadonlyArray<Program>) => (): void => {
  const run = slotWith(keepsCommands)
  for (const bench of programs.map((program) => Bench.ofCommands(...program))) run(bench, add(bench.open()))
}

const [untilUpgrade, forGood] = [false, true]

describe.each([["rules before 3", untilUpgrade], ["PBFT or Mencius", forGood]])("A replay under %s", (_, kind) => {
  describe.each<[string, (by: number) => Program]>([
    ["a new procedure", (by) => [withProcedure(adding(by)), Other]],
    ["a new Schema of changes", (by) => [{ ...adding(by), changes: Schema.Int }, Other]],
    ["a new service", (by) => [adding(by), Other, adding(1, Plain, "New")]],
    ["a new field in another service", (by) => [adding(by), adding(1, WithDefault, "Other")]],
  ])("with %s", (_, next) => {
    it("stops only if the handler has changed too", () => {
      expect(replay(kind, [adding(1), Other], next(1))).not.toThrow()
      expect(replay(kind, [adding(1), Other], next(100))).toThrow('"Tally" gives another result')
    })
  })

  it.each<[string, Program, Program]>([
    ["now", [adding(0)], [Calling, Other]],
    ["no longer", [Calling, Other], [adding(0), Other]],
  ])("stops if a handler %s writes to a service that nothing else has used", (_, first, next) => {
    expect(replay(kind, first, next)).toThrow('"Other" gives another result')
  })
})

describe("A replay with another Schema of the state", () => {
  it("goes on before rules 3", () => {
    expect(replay(untilUpgrade, [adding(1)], [adding(1, WithDefault)])).not.toThrow()
  })

  it("goes on under PBFT or Mencius if it gives the same state", () => {
    expect(replay(forGood, [adding(1)], [adding(1, WithOptional)])).not.toThrow()
  })

  it.each([[1, 100], [1, 0], [0, 1]])(
    "stops under PBFT or Mencius if a call added %i and now adds %i",
    (first, next) => {
      expect(replay(forGood, [adding(first)], [adding(next, WithOptional)]))
        .toThrow(/another Schema.*synod snapshot.*acknowledged/)
    },
  )

  it("goes on under PBFT or Mencius once a snapshot holds the last write", () => {
    const [first, next] = [Bench.ofCommands(adding(1)), Bench.ofCommands(adding(100, WithDefault))]
    first.apply(add(first.open()))
    next.restore(first.contents)
    const run = slotWith(forGood)
    run(first)
    expect(() => run(next)).not.toThrow()
  })
})

it("A replay stops if a handler stores other bytes", () => {
  const storing = (byte: number) =>
    ReplicatedService.make("Tally", {
      rpcs: Other.rpcs,
      state: Schema.Array(Schema.Uint8Array),
      initial: [],
      handlers: {
        *Add(last) {
          return [[...last, Uint8Array.of(byte)], undefined]
        },
      },
    })
  expect(replay(forGood, [storing(1)], [storing(1)])).not.toThrow()
  expect(replay(forGood, [storing(1)], [storing(2)])).toThrow('"Tally" gives another result')
})

it("A replica with a new procedure is outvoted only if its state differs", () => {
  const outvoted = (by: number) => {
    const nodes = Array.from("abc", (name) => NodeId.make(name))
    const heard = nodes.map((node) => {
      const bench = Bench.ofCommands(node === "a" ? withProcedure(adding(by)) : adding(1))
      bench.apply(add(bench.open()))
      return [node, { run: node, checkpoints: new Checkpoints(bench.machine).latest }] as const
    })
    return new Comparison(NodeId.make("a")).compare(new Map(heard), nodes, nodes)?.service
  }
  expect([outvoted(1), outvoted(100)]).toEqual([undefined, "Tally"])
})

describe("A handler that fails with another field", () => {
  class TooLow extends Schema.TaggedError<TooLow>()("TooLow", { least: Schema.Int }) {}
  const failing = (least: number) =>
    ReplicatedService.make("Tally", {
      rpcs: RpcGroup.make(Rpc.make("Add", { error: TooLow })),
      state: Plain,
      initial: { sum: 0 },
      handlers: { Add: () => Effect.fail(new TooLow({ least })) },
    })

  it("stops a replay", () => {
    expect(replay(forGood, [failing(1)], [failing(1)])).not.toThrow()
    expect(replay(forGood, [failing(1)], [failing(2)])).toThrow('"Tally" gives another result')
  })

  it("is no fault against the record of a version that noted only the tag", () => {
    const [bench, service] = [Bench.ofCommands(failing(1)), {
      name: "Tally",
      stateSchema: -1471425527,
      state: 446060803,
    }]
    const first = { slot: 1, seed: 0, services: [{ ...service, isWritten: false, outputs: 385397060 }] }
    const log: ResultLog = { path: "results", find: () => first, add: () => {}, dropBefore: () => {} }
    const given = batch(0, [add(bench.open())])
    expect(() => bench.commands.apply(given, (...made) => check(log, 1, given, ...made, forGood))).not.toThrow()
  })

  it("is no fault against the votes of such a version", () => {
    const afterVotes = (digest: number) => {
      const [bench, slot, responses] = [Bench.ofCommands(failing(1)), Slot.make(1), new Array<unknown>()]
      const witnesses = { isMajority: (count: number) => count > 1, recant: () => {} }
      const agreement = new Agreement({ self: "c", timers: { after: () => () => {} }, witnesses } as never)
      const given = batch(0, [add(bench.open())])
      bench.commands.apply(given, (...made) => agreement.add(slot, 2, digestOf(given, ...made)))
      agreement.hold({ _tag: "Leads", id: 1, leader: NodeId.make("c") }, (response) => responses.push(response))
      for (const node of "ab") agreement.count({ votes: { node, digests: [[2, digest]] } }, slot)
      return responses
    }
    expect(afterVotes(-566390905)).toHaveLength(1)
    expect(() => afterVotes(7)).toThrow("c differs from the majority")
  })

  it("shows in the checkpoints", () => {
    const [one, same, other] = [1, 1, 2].map((least) => {
      const bench = Bench.ofCommands(failing(least))
      bench.apply(add(bench.open()))
      return { run: "", checkpoints: new Checkpoints(bench.machine).latest }
    })
    expect([sharedEnds(one!, same!), sharedEnds(one!, other!)]).toEqual([[0], undefined])
  })
})
