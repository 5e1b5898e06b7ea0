/** Processes whose store of keys has moved into RocksDB. */
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { Array as Arr, Effect } from "effect"
import { expect, it } from "vitest"
import * as WebSocketClient from "../../src/replicated/client/mod.ts"
import { KeyValue } from "../../src/services/keyvalue/mod.ts"
import { filesOf, isCheckpoint, rowsIn } from "../../src/storage/sqlite/files.ts"
import { command } from "./inProcess.ts"
import { addressesAt, freePorts, run, temporaryDirectory } from "./program.ts"

const numbers = Arr.range(0, 2999)
const valueOf = (number: number) => `${number} é😀`.padEnd(1500, "v")

const withStore = <A>(
  nodes: string,
  use: (store: Effect.Success<typeof KeyValue.client>, number: number) => Effect.Effect<A, unknown>,
) =>
  Effect.flatMap(
    KeyValue.client,
    (store) => Effect.forEach(numbers, (number) => use(store, number), { concurrency: 64 }),
  ).pipe(
    Effect.provide(
      WebSocketClient.layer({ urls: nodes.split(",").map((address) => `ws://${address}`), timeout: "30 seconds" }),
    ),
    Effect.runPromise,
  )

it("rows survive kill -9 and a damaged file, and come back from a backup and from a copied directory", async () => {
  const [root, port] = [temporaryDirectory(), freePorts()]
  const [nodes, first] = [addressesAt(port), `127.0.0.1:${port + 100}`]
  const serve = (node: string, disk: string, cluster = "first", names = "abc") =>
    run([
      ...["serve", "--node", node, "--cluster", cluster, "--directory", `${root}/${cluster}/${node}`, "--disk", disk],
      ...["--snapshot-bytes", "1Mi", "--secret", "x".repeat(32), "--members"],
      Array.from(names, (name, at) => `${name}=127.0.0.1:${port + at}:${port + 100 + at}`).join(","),
    ])
  const expectAll = async () => {
    const found = await withStore(first, ({ Get }, number) => Get({ key: `${number}` }))
    expect(numbers.filter((number) => found[number]?.value !== valueOf(number))).toEqual([])
  }

  const founders = Array.from("abc", (node) => serve(node, "new"))
  await withStore(nodes, ({ Put }, number) => Put({ key: `${number}`, value: valueOf(number) }))
  await Promise.all(founders.map((node) => node.stop("SIGKILL")))
  for (const path of rowsIn(filesOf(`${root}/first/a`), isCheckpoint).filter((path) => path.endsWith(".sst"))) {
    writeFileSync(path, readFileSync(path, "latin1").replace("vvv", "vwv"), "latin1")
  }
  const [damaged, others] = [serve("a", "existing"), Array.from("bc", (node) => serve(node, "existing"))]
  await damaged.printed(/Corruption.*--disk replaced/)
  await damaged.stop()

  expect(await command("snapshot", "--nodes", `127.0.0.1:${port + 101},127.0.0.1:${port + 102}`)).toMatchObject({
    out: expect.stringMatching(/slot/),
  })
  rmSync(`${root}/first/a`, { recursive: true })
  const replaced = serve("a", "replaced")
  await replaced.printed(/votes again/)
  await expectAll()
  expect(await command("backup", `${root}/file`, "--nodes", nodes)).toMatchObject({ code: 0 })
  expect(await command("preflight", "--nodes", nodes)).toMatchObject({
    code: 0,
    out: expect.stringMatching(/3,?000 rows/),
  })
  await Promise.all([replaced, ...others].map((node) => node.stop()))

  for (const [cluster, from] of [["second", "file"], ["third", "first/b"], ["fourth", "first/a"]] as const) {
    const flags = [
      "--from",
      `${root}/${from}`,
      "--cluster",
      cluster,
      "--node",
      "a",
      "--directory",
      `${root}/${cluster}/a`,
    ]
    expect(await command("restore", ...flags)).toMatchObject({ code: 0 })
    const node = serve("a", "existing", cluster, "a")
    await expectAll()
    await node.stop()
  }
})
