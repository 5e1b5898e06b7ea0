/** What days do with a user's program besides calling it: they follow its reads, and stand in for its workers. */
import { afterEach, expect, it, vi } from "@effect/vitest"
import { Clock, Context, Effect, Layer, Random, Result, Schema } from "effect"
import { Rpc, RpcGroup, RpcMiddleware } from "effect/rpc"
import { Actor, Invariant, Job, type JobFailed, ReadOnly } from "@synod/synod"
import { Extensions } from "../../../../src/cli/Extensions.ts"
import { Subjects } from "../../../../src/cli/subjects.ts"
import { ReadSet } from "../../../../src/replicated/machine/run/ReadSet.ts"
import { Day, ofService, Plan, type Verdict, withNodeCount, WorkerPool } from "../../../../src/testing/campaign/mod.ts"

afterEach(() => vi.restoreAllMocks())

type Program = Omit<Extensions, "subjects"> & Partial<Extensions>
type Outcome = { readonly judged: Verdict.Judged; readonly violations: ReadonlyArray<string> }

/** Simulates days of a subject on clusters of one node, until one fails or is the wanted one. Returns that day. */
const firstDay = Effect.fnUntraced(
  function* (program: Program, isWanted: (day: Outcome) => boolean, name = "board") {
    const subjects = yield* Effect.provideService(Subjects, Extensions, { subjects: [], ...program })
    const subject = yield* withNodeCount(yield* WorkerPool.find(subjects, name), 1)
    for (let seed = 0; seed < 20; seed++) {
      const { judged = {}, violations } =
        (yield* Day.live(yield* Plan.plan(subject, seed, { durationMs: 3000 }))).verdict
      const day = { judged, violations: violations.map(({ what }) => what) }
      if (day.violations.length > 0 || isWanted(day)) return day
    }
    return expect.unreachable("no day was the wanted one")
  },
)

const hasJudged = (what: string, times = 1) => ({ judged }: Outcome) => (judged[what] ?? 0) >= times

class Reader extends Context.Service<Reader, boolean>()("test/Reader") {}
class SignIn extends RpcMiddleware.Service<SignIn, { provides: Reader }>()("test/SignIn") {}

const read = <const Name extends string>(name: Name) =>
  Rpc.make(name, { success: Schema.String }).annotate(ReadOnly, true)

const Board = Actor.make("Board", {
  rpcs: RpcGroup.make(Rpc.make("Pin"), read("Count"), read("Age"), read("Lucky"), read("Mine").middleware(SignIn)),
})

const BoardServer = Actor.implement(Board, {
  state: Schema.Int,
  initial: 0,
  provided: { [Reader.key]: Schema.Boolean },
  handlers: {
    Pin: (_, board) => Effect.asVoid(board.update((count) => count + 1)),
    Count: (_, board) => Effect.map(board.state, String),
    Age: (_, board) => Effect.zipWith(board.date, Clock.currentTimeMillis, (dateMs, nowMs) => `${dateMs} ${nowMs}`),
    Lucky: () => Effect.map(Random.next, String),
    Mine: (_, board) => Effect.zipWith(board.state, Reader, (count, isOwner) => isOwner ? `${count}` : "hidden"),
  },
})

it.effect("live queries agree with fresh reads, also if they depend on the time, on chance or on the caller", () =>
  Effect.gen(function* () {
    const { judged, violations } = yield* firstDay(
      { services: [BoardServer] },
      hasJudged("a live query of Board.Count", 8),
    )
    expect(violations).toEqual([])
    for (const name of ["Count", "Age", "Lucky", "Mine"]) {
      expect(judged[`a live query of Board.${name}`], name).toBeGreaterThan(0)
    }
  }))

it.effect("a node that forgets what a live query has read fails the day", () =>
  Effect.gen(function* () {
    vi.spyOn(ReadSet.prototype, "finish").mockReturnValue(new Map())
    expect((yield* firstDay({ services: [BoardServer] }, () => false)).violations).toEqual([
      expect.stringMatching(/^a live query is wrong: c\d+ follows Board\.(Count|Mine).* but a fresh read gives/),
    ])
  }))

const Guarded = BoardServer.provide(Layer.succeed(SignIn, (effect) => Effect.provideService(effect, Reader, true)))

/** Its clients write, and read only the count. */
const pinning = ofService(Guarded, {
  workload: () => {
    const board = Effect.map(Board.client, (client) => client())
    const look = () => Effect.asVoid(Effect.flatMap(board, ({ Count }) => Count()))
    const act = () => Effect.andThen(Effect.flatMap(board, ({ Pin }) => Pin()), look)
    return { act, look, verdict: () => [] }
  },
})

const elsewhere = [
  ["beside a workload", { services: [Guarded], subjects: [pinning] }, "board", ["Count"]],
  ["on partitions", { services: [BoardServer] }, "partitions", ["Count", "Age", "Lucky", "Mine"]],
] as const

it.effect.each(elsewhere)(
  "live queries are compared with fresh reads %s",
  ([, program, subject, reads]) =>
    Effect.gen(function* () {
      const { judged, violations } = yield* firstDay(program, hasJudged("a live query of Board.Count", 4), subject)
      expect(violations).toEqual([])
      for (const name of ["Count", "Age", "Lucky", "Mine"]) {
        expect(judged[`a live query of Board.${name}`] !== 0, name).toBe(reads.some((read) => read === name))
      }
      const { finish } = ReadSet.prototype
      vi.spyOn(ReadSet.prototype, "finish").mockImplementation(function (this: ReadSet, ...given) {
        return new Map([...finish.apply(this, given)].filter(([{ service }]) => service.name !== "Board"))
      })
      expect((yield* firstDay(program, () => false, subject)).violations).toEqual([
        expect.stringMatching(/^a live query is wrong: c\d+ follows Board\.(Count|Mine).* but a fresh read gives/),
      ])
    }),
)

const Poster = Actor.make("Board", { rpcs: RpcGroup.make(Rpc.make("Pin")) })

it.effect("a job ends as its stand-in says, or else at random, and its real worker never runs", () =>
  Effect.gen(function* () {
    const real: Array<string> = []
    const results = { Print: new Set<string>(), Stamp: new Set<string>() }
    const jobOf = <const Name extends string>(name: Name) =>
      Job.make(name, {
        payload: Schema.Null,
        success: Schema.String,
        run: () => Effect.sync(() => `${real.push(name)}`),
      })
    const Print = jobOf("Print")
    const Stamp = jobOf("Stamp")
    const note = (seen: Set<string>) => ({ result }: Actor.JobResult<null, string, JobFailed>) =>
      Effect.sync(() => void Result.map(result, (text) => seen.add(text)))
    const server = Actor.implement(Poster, {
      uses: [Print, Stamp],
      handlers: { Pin: () => Effect.andThen(Print.enqueue(null), Stamp.enqueue(null)) },
      onResult: { Print: note(results.Print), Stamp: note(results.Stamp) },
    })
    const program = {
      services: [server],
      standIns: [Job.standIn(Print, () => Effect.succeed("printed"))],
      invariants: [Invariant.atRest("all is printed", [server], () => false)],
    }
    // Workers run only in a process that has no permissions.
    vi.spyOn(Deno.permissions, "querySync").mockReturnValue({ state: "denied" } as never)
    const { judged, violations } = yield* firstDay(program, () => results.Print.size > 0)
    expect([violations, real, [...results.Print]]).toEqual([[], [], ["printed"]])
    expect(results.Stamp.size).toBeGreaterThan(1)
    expect(judged['a call from the singleton "job/Stamp"']).toBeGreaterThan(0)
    expect(judged['the invariant "all is printed", because it holds only at rest: run check']).toBe(0)
  }))
