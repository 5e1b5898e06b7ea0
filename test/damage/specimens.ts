/** Real nodes write the directories, backups and archives that are damaged. A list of their writes is the plain twin. */
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, writeFileSync } from "node:fs"
import { Deferred, Effect, Fiber, Layer, Schedule } from "effect"
import * as Manifest from "../../src/cli/backup/Manifest.ts"
import { run } from "../../src/cli/command.ts"
import { KeyValue } from "../../src/mod.ts"
import { mencius } from "../../src/variants/mod.ts"
import { command } from "../cli/inProcess.ts"
import { deployed } from "../serve/fixture.ts"

/** Where a run keeps its files, and the first of its ports. It also uses the next two, and those 5 above. */
export interface Site {
  readonly root: string
  readonly port: number
}

export type Data = Readonly<Record<string, string>>

/** Later writes replace earlier ones. RocksDB keeps long values in files of their own. */
const writeAt = (index: number) => ({ key: `k${index % 70}`, value: `${index} `.repeat(index % 3 === 0 ? 1000 : 100) })

export const dataAfter = (writes: number): Data =>
  Object.fromEntries(Array.from({ length: writes }, (_, index) => writeAt(index)).map(({ key, value }) => [key, value]))

/** How many writes each specimen holds. */
export const writes = 120

/** When each write of the archive was sent, and when it was acknowledged. */
export const timesIn = ({ root }: Site): ReadonlyArray<readonly [number, number]> =>
  JSON.parse(readFileSync(`${root}/times.json`, "utf8"))

const write = Effect.fnUntraced(function* (from: number, to: number) {
  const store = yield* KeyValue.client
  const times = []
  for (let index = from; index < to; index++) {
    const sentMs = Date.now()
    yield* store.Put(writeAt(index))
    times.push([sentMs, Date.now()])
  }
  return times
})

/** Runs a node, and a program with its client. Fails if the node does not start, or stops. */
export const onNode = Effect.fnUntraced(function* <A, E, R>(
  { port }: Site,
  { nodes = "a", ...given }: Readonly<Record<string, string>>,
  program: Effect.Effect<A, E, R>,
) {
  const members = Array.from(nodes, (node, at) => `${node}=127.0.0.1:${port + at}:${port + at + 5}`).join()
  const settings = { node: "a", members, secret: "correct horse battery staple", snapshotBytes: "64Ki", ...given }
  const stopped = yield* Deferred.make<never, Error>()
  const onFailure = (error: Error) => Effect.asVoid(Deferred.fail(stopped, error))
  const node = yield* Layer.build(deployed(settings, { onFailure, protocols: [mencius] }))
  // A node that stops ends its client first.
  const work = Effect.catchCause(Effect.provide(program, node), (cause) => Effect.delay(Effect.failCause(cause), 5000))
  return yield* Effect.raceFirst(work, Deferred.await(stopped))
}, Effect.scoped)

export const succeed = (...args: ReadonlyArray<string>): Effect.Effect<void> =>
  Effect.flatMap(Effect.promise(() => command(...args)), ({ code, err }) => code === 0 ? Effect.void : Effect.die(err))

const copy = (from: string, to: string) => Effect.sync(() => cpSync(from, to, { recursive: true }))

/** Runs a program once a follower has caught up with the node. It follows until the archive has all of its writes and so many bases. */
export const following = Effect.fnUntraced(function* <A, E, R>(
  { port }: Site,
  { archive, bases = 1 }: { readonly archive: string; readonly bases?: number },
  program: Effect.Effect<A, E, R>,
) {
  const follower = yield* Effect.forkScoped(
    run(["backup", "--follow", archive, "--nodes", `127.0.0.1:${port + 5}`]),
  )
  const reaches = (timeMs: number, count: number) =>
    Manifest.read(archive).pipe(
      Effect.filterOrFail(({ current }) => current.untilMs > timeMs && current.bases.length >= count),
      Effect.retry(Schedule.spaced(50)),
      Effect.raceFirst(Fiber.join(follower)),
    )
  yield* reaches(Date.now(), 1)
  return yield* Effect.tap(program, () => reaches(Date.now(), bases))
}, Effect.scoped)

/** A node that is alone, with its backups and its archive. */
const alone = Effect.fnUntraced(function* (site: Site) {
  const { root } = site
  const [directory, archive, nodes] = [`${root}/stopped`, `${root}/archive`, ["--nodes", `127.0.0.1:${site.port + 5}`]]
  const backUp = (to: string) => {
    mkdirSync(to, { recursive: true })
    return succeed("backup", `${to}/backup`, ...nodes)
  }
  const snapshot = succeed("snapshot", ...nodes)
  const first = yield* onNode(
    site,
    { directory, disk: "new" },
    following(site, { archive }, Effect.tap(write(0, 50), Effect.andThen(snapshot, backUp(`${root}/older/backup`)))),
  )
  for (const name of ["stopped", "killed"]) yield* copy(directory, `${root}/older/${name}`)
  yield* copy(archive, `${root}/older/archive`)
  // A follower that misses its base copies another.
  const base = `${archive}/${readdirSync(archive).find((name) => name.startsWith("base-"))}`
  const hideBase = Effect.andThen(snapshot, Effect.sync(() => renameSync(base, `${root}/base`)))
  const second = yield* onNode(
    site,
    { directory },
    following(site, { archive, bases: 2 }, Effect.tap(write(50, 100), hideBase)),
  )
  renameSync(`${root}/base`, base)
  // Without a further snapshot, the journal grows into a second segment.
  const ballast = Effect.flatMap(KeyValue.client, (store) =>
    Effect.andThen(
      Effect.repeat(store.Put({ key: "ballast", value: "b".repeat(450_000) }), { times: 7 }),
      store.Delete({ key: "ballast" }),
    ))
  const third = yield* onNode(
    site,
    { directory, snapshotBytes: "64Mi" },
    following(site, { archive }, write(100, writes)).pipe(
      Effect.tap(() => backUp(`${root}/backup`)),
      Effect.tap(ballast),
      Effect.tap(copy(directory, `${root}/killed`)),
    ),
  )
  writeFileSync(`${root}/times.json`, JSON.stringify([...first, ...second, ...third]))
})

/** Runs the nodes b and c beside a. Their directories are below `others`. */
export const withPeers = <A, E, R>(site: Site, others: string, settings: object, program: Effect.Effect<A, E, R>) =>
  Effect.raceAllFirst([
    program,
    ...["b", "c"].map((node) =>
      onNode(site, { nodes: "abc", node, directory: `${others}/${node}`, ...settings }, Effect.never)
    ),
  ])

/** Node a of three. */
const member = Effect.fnUntraced(function* (site: Site, name: string, protocol: string) {
  const [directory, others] = [`${site.root}/${name}`, `${site.root}/peers/${name}`]
  const live = (disk: string, from: number, to: number) =>
    withPeers(
      site,
      others,
      { protocol, disk },
      onNode(site, { nodes: "abc", directory, protocol, disk }, write(from, to)),
    )
  yield* live("new", 0, 50)
  yield* copy(directory, `${site.root}/older/${name}`)
  yield* live("existing", 50, writes)
})

const released = (format: number) => new URL(`../storage/sqlite/older/format-${format}`, import.meta.url).pathname

/** Each is a directory below the root, with an earlier state below `older`. */
export const makeSpecimens = Effect.fnUntraced(function* (site: Site) {
  yield* alone(site)
  yield* member(site, "member", "multi-paxos")
  yield* member(site, "mencius", "mencius")
  yield* copy(released(5), `${site.root}/sqlite`)
  yield* copy(released(4), `${site.root}/older/sqlite`)
})
