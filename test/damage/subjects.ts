/** Uses a damaged directory as its owner would. Each use must give the right data, or a refusal whose cure works. */
import { deepStrictEqual, doesNotMatch, equal, fail, match, ok } from "node:assert/strict"
import { cpSync, readdirSync, readFileSync, renameSync, truncateSync } from "node:fs"
import { Effect, Result } from "effect"
import { KeyValue } from "../../src/mod.ts"
import { NodeId } from "../../src/model/NodeId.ts"
import { filesOf } from "../../src/storage/sqlite/files.ts"
import { RocksEngine } from "../../src/storage/rows/RocksEngine.ts"
import { Stores } from "../../src/storage/rows/Store.ts"
import { explain } from "../../src/storage/sqlite/failures.ts"
import { command } from "../cli/inProcess.ts"
import { using } from "../storage/sqlite/fixture.ts"
import type { Harm } from "./harms.ts"
import { type Data, dataAfter, following, onNode, type Site, timesIn, withPeers, writes } from "./specimens.ts"

/** `damaged` is the harmed copy of a specimen. `scratch` is an empty directory around it. */
export interface Trial extends Site {
  readonly damaged: string
  readonly scratch: string
  readonly harm: Harm
}

const all = dataAfter(writes)

const same = (found: Data, expected: Data) => {
  const wrong = Object.keys({ ...found, ...expected }).filter((key) => found[key] !== expected[key])
  equal(wrong.length, 0, `${wrong.length} rows are wrong or missing, and nothing has said so`)
}

/** Returns "right" if a use gives these data. Otherwise its refusal must name the damage, and a cure that gives them. */
const judge = Effect.fnUntraced(function* <R>(
  { scratch }: Trial,
  use: Effect.Effect<Data, Error | string, R>,
  cures: ReadonlyArray<readonly [advice: RegExp, carryOut: Effect.Effect<unknown, unknown, R>]>,
  expected = all,
) {
  const found = yield* Effect.result(use)
  if (Result.isSuccess(found)) {
    same(found.success, expected)
    return "right"
  }
  const words = (found.failure instanceof Error ? found.failure.message : found.failure).replaceAll(scratch, "")
  match(words, /damaged|missing|is cut short|is empty|incomplete|taken its place|there is no (such )?file/, words)
  doesNotMatch(words, /TMPDIR|local disk|make room/, words)
  const [, cure] = cures.find(([advice]) => advice.test(words)) ?? fail(`no cure that works: ${words}`)
  yield* cure
  return "refused"
})

const givesAll = <E, R>(use: Effect.Effect<Data, E, R>) => Effect.map(use, (data) => same(data, all))

const toData = (entries: ReadonlyArray<{ readonly key: string; readonly value: string }>): Data =>
  Object.fromEntries(entries.map(({ key, value }) => [key, value]))

// ---------------------------------------------------------------------------------------------------------------------
// Commands.

const synod = (...args: ReadonlyArray<string>) =>
  Effect.flatMap(
    Effect.promise(() => command(...args)),
    ({ code, err, out }) => code === 0 ? Effect.succeed(out) : Effect.fail(err),
  )

const unused = ({ scratch }: Trial) => `${scratch}/${crypto.randomUUID()}`

/** The standard output of this process is a file. */
const exported = Effect.fnUntraced(function* ({ root }: Trial, from: string) {
  truncateSync(`${root}/output`)
  yield* synod("export", "KeyValue.entries", "--from", from)
  return toData(readFileSync(`${root}/output`, "utf8").split("\n").slice(0, -1).map((line) => JSON.parse(line)))
})

/** A restore that succeeds must leave an intact directory. */
const restored = (trial: Trial, from: string, ...flags: ReadonlyArray<string>) => {
  const directory = unused(trial)
  return Effect.flatMap(
    synod("restore", "--from", from, "--cluster", "next", "--node", "a", "--directory", directory, ...flags),
    () => Effect.orDie(exported(trial, directory)),
  )
}

/** What passes the check can be restored. */
const verified = (trial: Trial, from: string) =>
  Effect.flatMap(synod("backup", "verify", from), () => Effect.orDie(restored(trial, from)))

const asBackup = Effect.fnUntraced(function* (trial: Trial, from: string, intact: string) {
  const advice = /copy it again|use another (copy|backup)|use a whole copy|give (a file|the copy)/
  const cures = [[advice, Effect.suspend(() => givesAll(restored(trial, intact)))]] as const
  yield* judge(trial, verified(trial, from), [[advice, Effect.void]])
  yield* judge(trial, exported(trial, from), [[advice, Effect.void]])
  return yield* judge(trial, restored(trial, from), cures)
})

/** Restores the end of each span that `verify` shows, and holds it to the times of the writes. */
const whatIsLeft = Effect.fnUntraced(function* (trial: Trial) {
  const { out } = yield* Effect.promise(() => command("backup", "verify", trial.damaged, "--json"))
  const { covers, faults } = JSON.parse(out)
  deepStrictEqual([...new Set(faults.map(({ file }: Harm) => file))], [trial.harm.file])
  ok(covers.length > 0, "one damaged file has cost every moment")
  for (const { from, until, untilSlot } of covers) {
    // A base without any log holds a slot, and its time is only a bound.
    const moment = from === until ? ["--until-slot", `${untilSlot}`] : ["--until", until]
    const found = yield* restored(trial, trial.damaged, ...moment)
    const count = Math.max(0, ...Object.values(found).map((value) => parseInt(value) + 1))
    same(found, dataAfter(count))
    if (from === until) continue
    for (const [index, [sentMs, acknowledgedMs]] of timesIn(trial).entries()) {
      if (index < count) ok(sentMs <= Date.parse(until), `write ${index} was sent after ${until}`)
      else ok(acknowledgedMs >= Date.parse(until), `write ${index} is missing at ${until}`)
    }
  }
})

/** The only copy of the manifest is an older one. */
const putBack = (trial: Trial) =>
  Effect.sync(() => cpSync(`${trial.root}/older/archive/archive.json`, `${trial.damaged}/archive.json`))

const asArchive = Effect.fnUntraced(function* (trial: Trial) {
  const latest = Effect.suspend(() => restored(trial, trial.damaged))
  const outcome = yield* judge(trial, latest, [
    [/put a copy back/, Effect.andThen(putBack(trial), givesAll(latest))],
    [/verify shows which moments are left/, whatIsLeft(trial)],
  ])
  yield* judge(trial, verified(trial, trial.damaged), [[/only what it covers can be restored/, whatIsLeft(trial)]])
  return outcome
})

// ---------------------------------------------------------------------------------------------------------------------
// Nodes.

const read = Effect.flatMap(KeyValue.client, (store) => Effect.map(store.Range({}), ({ entries }) => toData(entries)))

/** A node that stops on damage must say the same at its next start, or serve the right data. */
const asDisk = Effect.fnUntraced(function* (trial: Trial) {
  const start = onNode(trial, { directory: trial.damaged, snapshotBytes: "64Mi" }, read)
  const restore = Effect.suspend(() => givesAll(restored(trial, `${trial.root}/backup/backup`)))
  const outcome = yield* judge(trial, start, [[/restore a backup/, restore]])
  return outcome === "right" ? outcome : yield* judge(trial, start, [[/restore a backup/, Effect.void]])
})

const asMember = (name: string, protocol: string) =>
  Effect.fnUntraced(function* (trial: Trial) {
    const { damaged, root, scratch } = trial
    cpSync(`${root}/peers/${name}`, `${scratch}/peers`, { recursive: true })
    const start = (disk: string, node = "a", directory = damaged) =>
      onNode(trial, { nodes: "abc", node, directory, protocol, disk }, read)
    const replace = Effect.suspend(() => {
      renameSync(damaged, `${scratch}/away`)
      return givesAll(start("replaced"))
    })
    const backUp = Effect.suspend(() => {
      const file = unused(trial)
      const flags = ["--same-handlers", "--protocol", "multi-paxos"]
      const backup = synod("backup", file, "--nodes", `127.0.0.1:${trial.port + 6}`, "--timeout", "1m")
      return Effect.andThen(backup, givesAll(restored(trial, file, ...flags)))
    })
    const cure = protocol === "mencius"
      ? [/move the data to a new cluster/, backUp] as const
      : [/--disk replaced/, replace] as const
    return yield* withPeers(trial, `${scratch}/peers`, { protocol }, judge(trial, start("existing"), [cure]))
  })

/** The follower goes on with a damaged archive, and must make its latest moment whole again. */
const asFollowed = Effect.fnUntraced(function* (trial: Trial) {
  const { damaged: archive, harm, root, scratch } = trial
  cpSync(`${root}/stopped`, `${scratch}/node`, { recursive: true })
  if (harm.file === "archive.json" && harm.kind !== "an older copy") yield* putBack(trial)
  const latest = Effect.suspend(() => givesAll(restored(trial, archive)))
  const healed = Effect.retry(Effect.delay(latest, 200), { times: 100 })
  yield* onNode(trial, { directory: `${scratch}/node`, snapshotBytes: "64Mi" }, following(trial, { archive }, healed))
  return "right"
})

// ---------------------------------------------------------------------------------------------------------------------
// Parts of a node, which are quick enough for many more trials.

const attempt = (run: () => unknown) =>
  Effect.try({ try: () => ({ all: JSON.stringify(run()) }), catch: (cause) => cause as Error })

/** A killed node of a release that kept its data in SQLite. */
const asDatabase = Effect.fnUntraced(function* (trial: Trial) {
  const load = (directory: string, start: "existing" | "replaced" = "existing") =>
    attempt(() =>
      using({ directory, cluster: "compat", node: NodeId.make("d"), start }, ({ records }) => {
        const { cells, logs } = records.load()
        return [records.meta.isReplaced, ...cells, ...logs]
      })
    )
  cpSync(`${trial.root}/sqlite`, `${trial.scratch}/intact`, { recursive: true })
  const replace = Effect.map(load(unused(trial), "replaced"), ({ all }) => equal(all, "[true]"))
  return yield* judge(
    trial,
    load(trial.damaged),
    [[/--disk replaced/, replace]],
    yield* load(`${trial.scratch}/intact`),
  )
})

/** Opens the newest checkpoint to read it, and to go on from it. */
const asCheckpoint = Effect.fnUntraced(function* (trial: Trial) {
  const load = (directory: string) =>
    attempt(() => {
      const { rows } = filesOf(directory)
      const engine = new RocksEngine(rows, (cause) => new Error(explain(cause).problem))
      try {
        return readdirSync(rows).map((name) => [
          new Stores(engine).open(name).spaces,
          engine.read(name).scan({ from: "0", to: "~" }, Infinity, false),
        ])
      } finally {
        // A node only warns of this.
        Result.try(() => engine.close())
      }
    })
  intactRows ??= yield* load(`${trial.root}/stopped`)
  return yield* judge(trial, load(trial.damaged), [[/--disk replaced/, Effect.void]], intactRows)
})
let intactRows: Data | undefined

export const subjects = {
  "stopped node": { specimen: "stopped", use: asDisk },
  "killed node": { specimen: "killed", use: asDisk },
  "member": { specimen: "member", use: asMember("member", "multi-paxos") },
  "member of Mencius": { specimen: "mencius", use: asMember("mencius", "mencius") },
  "SQLite": { specimen: "sqlite", use: asDatabase },
  "checkpoint": {
    specimen: "stopped",
    use: asCheckpoint,
    skips: ({ file }: Harm) => !file.startsWith("rows/"),
  },
  "each bit": { specimen: "stopped", use: asCheckpoint, everyBitOf: /MANIFEST|CURRENT/ },
  "copy": { specimen: "stopped", use: (trial: Trial) => asBackup(trial, trial.damaged, `${trial.root}/stopped`) },
  "backup": {
    specimen: "backup",
    // An older copy of a whole backup is an intact backup, and says its time.
    skips: ({ kind }: Harm) => kind === "an older copy",
    use: (trial: Trial) => asBackup(trial, `${trial.damaged}/backup`, `${trial.root}/backup/backup`),
  },
  "archive": { specimen: "archive", use: asArchive },
  "followed archive": { specimen: "archive", use: asFollowed },
} as const
