/**
 * Compares the protocols of this program, and writes the results.
 *
 * @module
 */
import { join } from "node:path"
import { Array, Effect, FileSystem, type Stdio } from "effect"
import { NotWritten, notWritten, problemOf, ReadFile } from "../internal/files.ts"
import { allPropose } from "../protocols/Claims.ts"
import { multiPaxos } from "../protocols/multipaxos/layer.ts"
import { paxos } from "../protocols/paxos/layer.ts"
import type { AnyProtocol } from "../protocols/Protocol.ts"
import * as Compare from "../testing/compare/Compare.ts"
import { readPings } from "../testing/compare/readRegions.ts"
import { Extensions } from "./Extensions.ts"
import { Json, printWords, progressReporter, showProgress } from "./output.ts"
import { isStandardOutput, typeOf, write } from "./pipes.ts"
import { protocolNamed, Protocols } from "./protocols.ts"

/** The flags of the command. */
export interface Options {
  readonly protocols: ReadonlyArray<string>
  readonly regions: string | undefined
  readonly pick: ReadonlyArray<string>
  readonly leader: string | undefined
  readonly nodes: number | undefined
  readonly isUnderLoad: boolean
  readonly load: Compare.LoadOptions
  readonly quick: boolean
  readonly isSimulated: boolean
  /** A directory. */
  readonly output: string
}

const hasManyLeaders = (protocol: AnyProtocol): boolean =>
  protocol.kind === "generic" || (protocol.kind === "log" && allPropose(protocol))

/**
 * The baselines, then the protocols that are named, or else the program's own, or else the ready-made ones. Load takes
 * longer to simulate, so there Multi-Paxos stands for all that have one leader.
 */
const chosen = Effect.fnUntraced(function* (named: ReadonlyArray<string>, isUnderLoad: boolean) {
  const { protocols: own = [] } = yield* Extensions
  const others = named.length > 0
    ? yield* Effect.forEach(named, protocolNamed)
    : own.length > 0
    ? own
    : (yield* Protocols).filter((protocol) => !isUnderLoad || hasManyLeaders(protocol))
  return [...new Set([...isUnderLoad ? [] : [paxos], multiPaxos, ...others])]
})

/** Reads a table, or a directory with a file of pings per region. */
const regionsIn = Effect.fnUntraced(
  function* (file: string, pick: ReadonlyArray<string>) {
    const readFile = yield* ReadFile
    if ((yield* typeOf(file)) !== "Directory") return yield* Compare.readRegions(yield* readFile(file), file, { pick })
    const { readDirectory } = yield* FileSystem.FileSystem
    const names = (yield* readDirectory(file)).filter((name) => /^[^.].*\.dat$/i.test(name)).sort()
    if (names.length === 0) {
      return yield* new Compare.InvalidRegions({ file, problems: ["this directory has no .dat files. Name a table"] })
    }
    const contents = yield* Effect.forEach(names, (name) => readFile(join(file, name)))
    return yield* readPings(Array.zip(names, contents), file, { pick })
  },
  (effect, file) =>
    Effect.catchTag(
      effect,
      "PlatformError",
      (error) => new Compare.InvalidRegions({ file, problems: [problemOf(error)] }),
    ),
)

/** Fails before the measurement, and not after it. */
const prepare = Effect.fnUntraced(
  function* (directory: string) {
    if (isStandardOutput(directory)) {
      return yield* new NotWritten({
        file: directory,
        problem: "--output takes a directory",
        cure: "for a pipe, use --json",
      })
    }
    const { access, makeDirectory } = yield* FileSystem.FileSystem
    yield* makeDirectory(directory, { recursive: true })
    yield* access(directory, { writable: true })
  },
  (effect, file) => Effect.catchTag(effect, "PlatformError", notWritten(file)),
)

/** Prints the comparison and writes its files. Returns whether every protocol committed. */
export const compare = Effect.fnUntraced(
  function* ({ isSimulated, leader, load, nodes, output, quick, ...options }: Options) {
    const isUnderLoad = options.isUnderLoad || Object.values(load).some((given) => given !== undefined)
    const protocols = yield* chosen(options.protocols, isUnderLoad)
    const regions = options.regions === undefined ? undefined : yield* regionsIn(options.regions, options.pick)
    if (regions === undefined && options.pick.length > 0) {
      return yield* new Compare.InvalidComparison({
        problem: "--pick chooses regions from a table: add --regions FILE",
      })
    }
    yield* prepare(output)
    const [report, terminal] = [yield* progressReporter, yield* Effect.context<Stdio.Stdio>()]
    const comparison = yield* Compare.run({
      protocols,
      regions,
      leader,
      nodes,
      quick,
      load: isUnderLoad ? load : undefined,
      // The directory for temporary files may be in memory, where a sync costs nothing.
      live: isSimulated || isUnderLoad ? undefined : { directory: output },
      onStep: (step) => Effect.provideContext(report(`Measuring: ${step}`), terminal),
    }).pipe(Effect.ensuring(showProgress("")))

    const isJson = yield* Json
    const json = Compare.json(comparison)
    yield* printWords(isJson ? [json] : Compare.text(comparison))
    const [jsonFile, pageFile] = [join(output, "compare.json"), join(output, "compare.html")]
    yield* write(jsonFile, json)
    yield* write(pageFile, Compare.page(comparison))
    if (!isJson) yield* printWords(({ part }) => `\nWritten to ${part(jsonFile)} and ${part(pageFile)}`)
    return comparison.failed.length === 0
  },
)
