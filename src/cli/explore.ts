/**
 * Explores protocols in their standard worlds, and reports on each.
 *
 * @module
 */
import { Effect, Option, Schema } from "effect"
import { counted } from "../internal/counted.ts"
import { write } from "../internal/files.ts"
import type { TaggedErrorClass } from "../internal/TaggedError.ts"
import type { Protocol } from "../protocols/Protocol.ts"
import { draw, Explore, Report } from "../testing/explore/mod.ts"
import * as Stepper from "../testing/stepper/Stepper.ts"
import type { StandardWorld } from "../testing/worlds/standard/Cast.ts"
import { NotExplorable, standardWorlds } from "../testing/worlds/standard/standardWorlds.ts"
import { Trace } from "../trace/mod.ts"
import { Extensions } from "./Extensions.ts"
import { print } from "./output.ts"
import { protocolNamed, Protocols } from "./protocols.ts"

/** Which worlds to explore. */
export interface Selection {
  readonly protocol: Option.Option<string>
  readonly world: Option.Option<string>
  readonly nodes: Option.Option<number>
  readonly commands: Option.Option<number>
  readonly crashes: Option.Option<number>
}

/** What to explore, and how far. */
export interface Options extends Selection {
  readonly maxStates: number
  readonly trace: Option.Option<string>
}

/** A world, and the name of the protocol that runs in it. */
export interface Selected {
  readonly protocol: string
  readonly world: StandardWorld
}

const NoProtocolBase: TaggedErrorClass<NoProtocol, "NoProtocol", { readonly known: Schema.$Array<Schema.String> }> =
  Schema.TaggedError<NoProtocol>()("NoProtocol", { known: Schema.Array(Schema.String) })

/** No protocol was named, and the program has none of its own. */
export class NoProtocol extends NoProtocolBase {
  override get message(): string {
    return `choose a protocol with --protocol: ${this.known.join(", ")}`
  }
}

const ownProtocols = Effect.gen(function* () {
  const { protocols = [] } = yield* Extensions
  return protocols.length > 0 ? protocols : yield* new NoProtocol({ known: (yield* Protocols).map(({ name }) => name) })
})

const worldsOf = Effect.fnUntraced(function* (protocol: Protocol, { commands, crashes, nodes, world }: Selection) {
  const all = yield* standardWorlds(protocol, {
    nodes: Option.getOrUndefined(nodes),
    commands: Option.getOrUndefined(commands),
    crashes: Option.getOrUndefined(crashes),
  })
  if (Option.isNone(world)) return all
  const named = all.filter(({ name }) => name === world.value)
  if (named.length > 0) return named
  const problem = `it has no world "${world.value}"; choose one of ${all.map(({ name }) => name).join(", ")}`
  return yield* new NotExplorable({ protocol: protocol.name, problem })
})

/** The worlds that the flags select. Each is named after its protocol too. */
export const select = Effect.fnUntraced(function* (selection: Selection) {
  const { protocol: name } = selection
  const selected: Array<Selected> = []
  for (const protocol of Option.isSome(name) ? [yield* protocolNamed(name.value)] : yield* ownProtocols) {
    for (const world of yield* worldsOf(protocol, selection)) selected.push({ protocol: protocol.name, world })
  }
  return selected
})

const check = Effect.fnUntraced(function* ({ protocol, world }: Selected, maxStates: number) {
  const report = yield* Explore.check({ ...world, name: `${protocol}, ${world.name}` }, { maxStates })
  const properties = world.properties.map(({ name }) => name)
  const [verdict, ...figures] = Report.format(report).split("\n")
  yield* print(
    { protocol, world: world.name, about: world.about, properties, ...report },
    ({ whole }) => whole([verdict, `  ${world.about}`, ...figures, ""].join("\n")),
  )
  return report
})

/** What to do about a violation. Writes its trace, if a file is given. */
const adviceOn = Effect.fnUntraced(function* ({ counterexamples: [first] }: Report.Report, file: Options["trace"]) {
  if (first === undefined) {
    return "Nothing unsafe happened, but the protocol cannot do what it claims. Check the claims failOver, " +
      "firstLeader, nodesThatMayFail and reads."
  }
  if (Option.isNone(file)) return "To see the steps as a picture, add --trace FILE, and then run: synod trace FILE"
  yield* write(file.value, Trace.encode(draw(first)))
  return `To see the steps as a picture, run: synod trace ${file.value}`
})

/** Explores one world after the other, up to the first violation. Returns the verdict on all of them. */
export const explore = Effect.fnUntraced(function* (options: Options) {
  const selected = yield* select(options)
  const unfinished: Array<string> = []
  const end = (verdict: Report.Report["verdict"], explored: number, words: string) =>
    Effect.as(print({ verdict, worlds: selected.length, explored, unfinished }, words), verdict)
  for (const [i, one] of selected.entries()) {
    const report = yield* check(one, options.maxStates)
    if (report.verdict === "not exhausted") unfinished.push(report.model)
    if (report.verdict !== "violated") continue
    const left = selected.length - i - 1
    const rest = left === 0 ? "" : ` That leaves ${counted(left, "world")} unexplored.`
    const advice = yield* adviceOn(report, options.trace)
    return yield* end("violated", i + 1, `Violated in ${report.model}.${rest}\n${advice}`)
  }
  if (unfinished.length === 0) {
    return yield* end("holds", selected.length, `Every property holds in ${counted(selected.length, "world")}.`)
  }
  return yield* end(
    "not exhausted",
    selected.length,
    `No violation was found, but the search was cut short in: ${unfinished.join("; ")}.\n` +
      "Raise --max-states, or lower --nodes, --commands or --crashes.",
  )
})

/** Serves the page on which a reader steps through the worlds, until it is interrupted. */
export const serve = Effect.fnUntraced(function* ({ maxStates, ...selection }: Options, port: Option.Option<number>) {
  const worlds = (yield* select(selection)).map(({ protocol, world }) => ({
    ...world,
    name: `${protocol}, ${world.name}`,
  }))
  // The page opens the first world. One in which a node may restart offers the most kinds of steps.
  worlds.sort((a, b) => Number(b.faults?.restarts !== undefined) - Number(a.faults?.restarts !== undefined))
  const url = yield* Stepper.listen(worlds, { maxStates, ...Option.isSome(port) && { port: port.value } })
  yield* print({ url, worlds: worlds.map(({ name }) => name) }, `Open ${url} in a browser. Press Ctrl-C to stop.`)
  return yield* Effect.never
}, Effect.scoped)
