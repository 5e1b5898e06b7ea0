/**
 * Explores protocols in their standard worlds, and reports on each.
 *
 * @module
 */
import { Array as Arr, Effect, Fiber, Option, Schema } from "effect"
import { counted } from "../internal/counted.ts"
import { shellWord } from "../internal/escape.ts"
import { formatExcess, problemWithSkew, skewOf } from "../protocols/Claims.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import { defaultGuidedStates } from "../testing/explore/limits.ts"
import { type Counterexample, draw, Explore, Report, Transcript } from "../testing/explore/mod.ts"
import { readingsIn } from "../testing/explore/Walker.ts"
import { SkewMeter } from "../testing/faults/skew.ts"
import * as Stepper from "../testing/stepper/Stepper.ts"
import { allWorlds, NotExplorable } from "../testing/worlds/standard/standardWorlds.ts"
import { follows, type StandardWorld, type Worlds } from "../testing/worlds/standard/WorldConfig.ts"
import { Trace } from "../trace/mod.ts"
import { Explored, type Job, maxWorkers, workers } from "./check/Job.ts"
import { Extensions } from "./Extensions.ts"
import { print } from "./output.ts"
import { write } from "./pipes.ts"
import { protocolNamed, Protocols } from "./protocols.ts"

/** What to explore, and how far. */
export interface Options extends Omit<Job, "protocol"> {
  readonly search: "exhaustive" | "guided"
  readonly protocol: string | undefined
}

/** A world, and the name of the protocol that runs in it. */
export interface Selected {
  readonly protocol: string
  readonly kind: AnyProtocol["kind"]
  /** The skew that the protocol claims. */
  readonly claimedMs: number
  readonly world: StandardWorld
  /** The flags that were given, but that this world does not follow. */
  readonly ignored: ReadonlyArray<string>
}

/** No protocol was named, and the program has none of its own. */
export class NoProtocol extends Schema.TaggedError<NoProtocol>()("NoProtocol", {
  known: Schema.Array(Schema.String),
}) {
  override get message(): string {
    return `choose a protocol with --protocol: ${this.known.join(", ")}`
  }
}

const ownProtocols = Effect.gen(function* () {
  const { protocols = [] } = yield* Extensions
  return protocols.length > 0 ? protocols : yield* new NoProtocol({ known: (yield* Protocols).map(({ name }) => name) })
})

/** The worlds that a command can run. */
type Offer = (worlds: Worlds) => ReadonlyArray<StandardWorld>

/** A guided search takes the endless worlds, or any one by name. */
const offerFor = ({ search, world }: Options): Offer => ({ endless = [], free, standard }) =>
  search === "exhaustive" ? standard : [...endless, free, ...world === undefined ? [] : standard]

const worldsOf = Effect.fnUntraced(function* (protocol: AnyProtocol, options: Options, offer: Offer) {
  const { skewMs, world } = options
  const refusal = skewMs === undefined ? undefined : problemWithSkew(protocol)
  if (refusal !== undefined) return yield* new NotExplorable({ protocol: protocol.name, problem: refusal })
  const worlds = yield* allWorlds(skewMs === undefined ? protocol : { ...protocol, maxClockSkewMs: skewMs }, options)
  const all = offer(worlds)
  if (world === undefined) return all
  const named = all.filter(({ name }) => name === world)
  if (named.length > 0) return named
  const problem = [...worlds.endless ?? [], worlds.free].some(({ name }) => name === world)
    ? `its world "${world}" has no end; add --search guided`
    : `it has no world "${world}"; choose one of ${all.map(({ name }) => name).join(", ")}`
  return yield* new NotExplorable({ protocol: protocol.name, problem })
})

const ignoredBy = (world: StandardWorld, options: Options): ReadonlyArray<string> =>
  (["commands", "crashes"] as const)
    .filter((flag) => options[flag] !== undefined && !follows(world, flag, options[flag]))
    .map((flag) => `--${flag}`)

/** The worlds that the flags select. */
export const select = Effect.fnUntraced(function* (options: Options, offer: Offer = offerFor(options)) {
  const selected: Array<Selected> = []
  for (const one of options.protocol === undefined ? yield* ownProtocols : [yield* protocolNamed(options.protocol)]) {
    const { kind, name: protocol } = one
    for (const world of yield* worldsOf(one, options, offer)) {
      selected.push({ protocol, kind, claimedMs: skewOf(one), world, ignored: ignoredBy(world, options) })
    }
  }
  return selected
})

export const titleOf = ({ protocol, world }: Selected): string => `${protocol}, ${world.name}`

export const jobOf = ({ protocol, world }: Selected, flags: Omit<Job, "protocol">): Job => (
  { ...flags, protocol, world: world.name }
)

/** The sentences that name a world's reductions and the flags that it ignores, if there are any. */
const caveatsOf = ({ ignored, world: { leftOut } }: Selected): ReadonlyArray<string> => [
  ...leftOut.length === 0 ? [] : [`Left out: ${leftOut.join("; ")}.`],
  ...ignored.length === 0 ? [] : [`This world ignores ${ignored.join(" and ")}.`],
]

/** The options of the library for these flags. */
const searchOf = ({ maxStates, search, seed }: Options): Explore.Options & { readonly maxStates: number } => ({
  search,
  ...seed !== undefined && { seed },
  maxStates: maxStates ?? (search === "guided" ? defaultGuidedStates : 5_000_000),
})

/** The report on a world. If no run goes on after a restart, that is a goal which it has not reached. */
const reportOn = Effect.fnUntraced(function* (selected: Selected, search: Explore.Options) {
  const { world } = selected
  const report = yield* Explore.check({ ...world, name: titleOf(selected) }, search)
  if (report.verdict !== "holds" || world.resumption === undefined) return report
  const { bound, unreached, verdict } = yield* Explore.check(world.resumption, search)
  return { ...report, bound, unreached, verdict }
})

const failOverHint = "If nobody replaces its leader, claim failOver: false."

/** The likeliest reason why a protocol of each kind makes no progress. */
const progressHints: Record<AnyProtocol["kind"], string> = {
  log: failOverHint,
  consensus: failOverHint,
  register: `If it has no compare-and-swap, claim swaps: false. ${failOverHint}`,
  generic: "Every live replica must emit Executed for each command.",
}

const hasViolations = Schema.is(Schema.Struct({ violations: Schema.Array(Schema.Struct({ what: Schema.String })) }))

/** What went wrong, if the world's history says so in words. Without a counterexample, a goal was out of reach. */
const explanationOf = (counterexample: Counterexample | undefined, { kind }: Selected): ReadonlyArray<string> => {
  if (counterexample === undefined) {
    const hint = `${progressHints[kind]} Also check the claims firstLeader and nodesThatMayFail.`
    return [`The protocol cannot do what it claims. ${hint}`]
  }
  const history = counterexample.transitions.at(-1)?.state.history
  return hasViolations(history) ? history.violations.map(({ what }) => `What happened: ${what}.`) : []
}

/** Set if the roles have read clocks that were further apart than their protocol claims. */
const excessIn = (counterexample: Counterexample | undefined, { claimedMs }: Selected) => {
  const meter = new SkewMeter()
  const steps = counterexample === undefined ? [] : [counterexample.start, ...counterexample.transitions]
  for (const nowMs of steps.flatMap(({ happenings }) => readingsIn(happenings))) meter.read(nowMs)
  return meter.skewMs > claimedMs ? { skewMs: meter.skewMs, claimedMs } : undefined
}

/** Searches one world. */
export const exploreWorld = Effect.fnUntraced(
  function* (selected: Selected, options: Options, onProgress?: Explore.Options["onProgress"]) {
    const { ignored, protocol, world } = selected
    const report = yield* reportOn(selected, { ...searchOf(options), ...onProgress && { onProgress } })
    const { counterexamples: [found], states, unsent = [], warnings } = report
    const isTooSmall = report.verdict === "violated" && found === undefined && world.untilReached !== true
    const verdict = isTooSmall ? "too small" : report.verdict
    const [usual, ...figures] = Report.format(report).split("\n")
    const goals = report.unreached.map((goal) => `"${goal}"`).join(" or ")
    const title = isTooSmall ? `${report.model}: too small to reach ${goals}, so it proves little` : usual
    const { about, leftOut, resumption } = world
    const models = resumption === undefined || options.search === "guided" ? [world] : [world, resumption]
    const properties = models.flatMap(({ properties }) => properties.map(({ name }) => name))
    const words = [title, ...[about, ...caveatsOf(selected)].map((line) => `  ${line}`), ...figures, ""].join("\n")
    const beyondClaim = excessIn(found, selected)
    const excess = beyondClaim === undefined ? [] : [formatExcess(beyondClaim.skewMs, beyondClaim.claimedMs)]
    return Explored.make({
      verdict,
      states,
      abstractStates: report.guided?.abstractStates,
      data: { protocol, world: world.name, about, leftOut, ignored, properties, ...report, verdict },
      words,
      outline: found === undefined ? words : Transcript.outline(found),
      unsent,
      warnings,
      readsClocks: report.clocks !== undefined,
      notes: verdict === "violated" ? [...explanationOf(found, selected), ...excess] : [],
      trace: found && Trace.encode(draw(found)),
      ...beyondClaim && { beyondClaim },
    })
  },
)

/**
 * Returns a function that explores these worlds, in their order. After a second, workers on the other cores begin with
 * the last ones. If a worker fails, this process does its world, and so meets the error itself.
 */
const sideBySide = Effect.fnUntraced(function* (selected: ReadonlyArray<Selected>, options: Options) {
  const [waiting, begin, taken] = [[...selected], yield* workers, new Map<Selected, Fiber.Fiber<Explored, unknown>>()]
  const help = Effect.gen(function* () {
    for (let one = waiting.pop(); one !== undefined; one = waiting.pop()) {
      const fiber = yield* Effect.forkChild(Effect.repeat(begin(jobOf(one, options)), { until: Schema.is(Explored) }))
      taken.set(one, fiber)
      yield* Fiber.join(fiber)
    }
  })
  // Only a program that has called `main` can start itself again.
  const helpers = (yield* Extensions).options === undefined ? 0 : maxWorkers() - 1
  yield* Effect.replicateEffect(Effect.forkScoped(Effect.delay(help, "1 second")), helpers)
  return (one: Selected) => {
    const [fiber, here] = [taken.get(one), exploreWorld(one, options)]
    waiting.shift()
    return fiber === undefined ? here : Effect.catch(Fiber.join(fiber), () => here)
  }
})

/** The arguments that repeat the search of one world. */
export const flagsOf = ({ commands, crashes, maxStates, nodes, protocol, search, seed = 0, skewMs, world }: Job) => {
  const named = search === "guided" ? { search, protocol, world, seed } : { protocol, world }
  const skew = skewMs === undefined ? undefined : `${skewMs}ms`
  const flags = Object.entries({ ...named, nodes, commands, crashes, "max-states": maxStates, skew })
  return ["explore", ...flags.flatMap(([flag, value]) => value === undefined ? [] : [`--${flag}`, String(value)])]
}

/** Writes a trace if a file is given, and says how to see it. */
const adviceOn = (trace: string, file: Option.Option<string>) =>
  Option.isNone(file)
    ? Effect.succeed("To see the steps as a picture, add --trace FILE, and then run: synod trace FILE")
    : Effect.as(write(file.value, trace), `To see the steps as a picture, run: synod trace ${shellWord(file.value)}`)

const cures = {
  "not exhausted": "Raise --max-states, or lower --nodes, --commands or --crashes. Or try --search guided.",
  "too small": "Simulate the protocol, or write a world of your own.",
}

/** The messages that were sent in none of these worlds. */
export const unsentIn = (worlds: ReadonlyArray<Explored>): ReadonlyArray<string> =>
  worlds.length === 0 ? [] : worlds.map(({ unsent }) => unsent).reduce((all, one) => Arr.intersection(all, one))

/** The last lines after a pass: what it does not cover, and the verdict. */
const passed = (covered: ReadonlyArray<Explored & Selected>): ReadonlyArray<string> => {
  const gaps = Object.entries(Arr.groupBy(covered, ({ protocol }) => protocol)).flatMap(([protocol, worlds]) => {
    const tags = unsentIn(worlds)
    return tags.length === 0 ? [] : [`In these worlds, no role of ${protocol} has sent ${tags.join(", ")}.`]
  })
  const times = covered.some(({ readsClocks }) => readsClocks) ? ", at the times that were tried" : ""
  return [
    ...gaps,
    "These worlds have few timeouts, so they can miss a bug in a recovery. To run every search, use synod check.",
    `Every property holds in ${counted(covered.length, "world")}${times}.`,
  ]
}

/** Reports on one world after the other, up to the first violation. Returns the verdict on all of them. */
export const explore = Effect.fnUntraced(function* (options: Options, file: Option.Option<string>) {
  const selected = yield* select(options)
  const exploreNext = yield* sideBySide(selected, options)
  const unproven: Array<{ readonly model: string; readonly verdict: keyof typeof cures }> = []
  const covered: Array<Explored & Selected> = []
  const end = (verdict: Explored["verdict"], lines: ReadonlyArray<string>, more?: object) => {
    const data = { verdict, worlds: selected.length, explored: covered.length, unproven, ...more }
    return Effect.as(print(data, lines.join("\n")), verdict)
  }
  for (const one of selected) {
    const explored = yield* exploreNext(one)
    const { beyondClaim, data, notes, trace, verdict, words } = explored
    yield* print(data, words)
    covered.push({ ...explored, ...one })
    if (verdict === "violated") {
      const left = selected.length - covered.length
      const rest = left === 0 ? "" : ` That leaves ${counted(left, "world")} unexplored.`
      const advice = trace === undefined ? [] : [yield* adviceOn(trace, file)]
      const repeat = options.search === "guided" ? flagsOf(jobOf(one, options)).join(" ") : undefined
      const again = repeat === undefined ? [] : [`To find it again, run this program with: ${repeat}`]
      const lines = [`Violated in ${titleOf(one)}.${rest}`, ...notes, ...again, ...advice]
      return yield* end(verdict, lines, { repeat, beyondClaim })
    }
    if (verdict !== "holds") unproven.push({ model: titleOf(one), verdict })
  }
  if (options.search === "guided") {
    return yield* end("not exhausted", [
      `No violation was found in ${counted(selected.length, "world")}, but a guided search proves nothing.`,
      "To search further, raise --max-states or choose another --seed. To run every search, use synod check.",
    ])
  }
  const [first] = unproven
  return yield* first === undefined ? end("holds", passed(covered)) : end(first.verdict, [
    "No violation was found, but these worlds are not proven:",
    ...unproven.map(({ model, verdict }) => `  ${model}: ${verdict}. ${cures[verdict]}`),
  ])
}, Effect.scoped)

/** Serves the page on which a reader steps through the worlds, until it is interrupted. */
export const serve = Effect.fnUntraced(function* (options: Options, port: Option.Option<number>) {
  const { maxStates } = searchOf(options)
  const worlds = (yield* select(options, ({ free, standard }) => [free, ...standard])).map((one) => ({
    ...one.world,
    name: titleOf(one),
    about: [one.world.about, ...caveatsOf(one)].join(" "),
  }))
  const url = yield* Stepper.listen(worlds, { maxStates, ...Option.isSome(port) && { port: port.value } })
  yield* print({ url, worlds: worlds.map(({ name }) => name) }, `Open ${url} in a browser. Press Ctrl-C to stop.`)
  return yield* Effect.never
}, Effect.scoped)
