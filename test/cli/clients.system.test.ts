/** The commands that use a running cluster of processes, and its HTTP ports. */
import { describe, expect, it } from "vitest"
import { command } from "./inProcess.ts"
import { run, sharedCluster, synod } from "./program.ts"

/** Limits a request, so that it fails with its name before the test times out. */
const soon = () => ({ signal: AbortSignal.timeout(20_000) })

describe("synod, as a client of a cluster", () => {
  const cluster = sharedCluster()
  const ask = (...args: ReadonlyArray<string>) => command(...args, "--nodes", cluster().nodes)
  /** The store's revision after a write. */
  const revision = async (): Promise<number> => JSON.parse((await ask("kv", "put", "mark", "", "--json")).out).revision

  it(
    "connects to the printed addresses, watches changes of others, and measures writes",
    async () => {
      // It is printed before any node serves clients.
      expect(cluster().lines[0]).toBe("Starting 3 nodes. Press Ctrl-C to stop. Clients can connect to:")
      const printed = cluster().lines.flatMap((line) => /^ {2}[abc] {2}(.*)$/.exec(line)?.[1] ?? [])
      const ask = (...args: ReadonlyArray<string>) => command(...args, "--nodes", printed.join(","))
      const start = await revision()
      expect(await synod("kv", "put", "a/1", "-v", "--nodes", printed.join(","))).toMatchObject({ code: 0 })
      const watch = run([
        "kv",
        "watch",
        "--prefix",
        "a/",
        "--from",
        `${start + 1}`,
        "--json",
        "--nodes",
        cluster().nodes,
      ])
      await watch.printed(/"value":"-v"/)
      expect(await ask("kv", "delete", "a/1")).toMatchObject({ code: 0, out: `revision ${start + 2}` })
      expect(await ask("kv", "put", "b/1", "not watched")).toMatchObject({ code: 0 })
      expect(await ask("kv", "put", "a/2", "two")).toMatchObject({ code: 0 })
      await watch.printed(/"value":"two"/)
      expect(watch.lines.map((line) => JSON.parse(line)).map(({ revision }) => revision - start)).toEqual([1, 2, 4])
      expect(await ask("kv", "range", "--prefix", "a/")).toMatchObject({ code: 0, out: "a/2\ttwo" })
      const asJson = { code: 0, out: expect.stringMatching(/^\{"key":"a\/2","value":"two"/) }
      expect(await ask("--json", "kv", "range", "--prefix", "a/")).toMatchObject(asJson)
      expect(await ask("kv", "--json", "range", "--prefix", "a/")).toMatchObject(asJson)
      expect(await ask("kv", "get", "--json", "n")).toMatchObject({ code: 0, out: "null" })

      const measured = JSON.parse((await ask("bench", "--clients", "4", "--seconds", "1", "--json")).out)
      expect(measured).toMatchObject({ clients: 4, valueBytes: 256 })
      expect(measured.putsPerSecond).toBeGreaterThan(0)
    },
  )

  it("watches one key, deletes all keys with a prefix, and leaves no keys of a bench, even if that is stopped", async () => {
    const [node] = cluster().nodes.split(",")
    const start = await revision()
    for (const key of ["c", "c%2F1", "c%2F2", "d"]) {
      const put = { method: "PUT", headers: { "content-type": "application/json" }, body: '{"value":"x"}', ...soon() }
      expect((await fetch(`http://${node}/v1/kv/${key}`, put)).status).toBe(200)
    }
    const watch = run(["kv", "watch", "c", "--from", `${start + 1}`, "--nodes", cluster().nodes])
    expect(await ask("kv", "delete", "--prefix", "c/")).toMatchObject({
      code: 0,
      out: `revision ${start + 5}, 2 keys deleted`,
    })
    expect(await ask("kv", "delete", "c")).toMatchObject({ code: 0, out: `revision ${start + 6}` })
    await watch.printed(/delete/)
    expect(watch.lines).toEqual([`${start + 1}\tput\tc\tx`, `${start + 6}\tdelete\tc`])

    const left = async () => (await ask("kv", "range")).out
    const before = await left()
    expect(before.split("\n").filter((line) => /^[cd]/.test(line))).toEqual(["d\tx"])
    expect(await ask("bench", "--clients", "4", "--seconds", "1")).toMatchObject({ code: 0, err: "" })
    expect(await left()).toBe(before)
    const bench = run(["bench", "--seconds", "600", "--nodes", cluster().nodes])
    while (await left() === before);
    expect(await bench.stop()).toBe(130)
    expect(await left()).toBe(before)
  })

  it("every node serves HTTP and JSON", async () => {
    const at = (node: number, path: string) => `http://127.0.0.1:${cluster().port + 100 + node}${path}`
    const headers = { "content-type": "application/json" }
    const start = await revision()
    const put = await fetch(at(1, "/v1/kv/name"), {
      method: "PUT",
      headers,
      body: JSON.stringify({ value: "Ada" }),
      ...soon(),
    })
    expect(await put.json()).toEqual({ revision: start + 1 })
    for (const node of [0, 1, 2]) {
      expect(await (await fetch(at(node, "/v1/kv/name"), soon())).json()).toMatchObject({ key: "name", value: "Ada" })
    }
    expect(await (await fetch(at(2, "/openapi.json"), soon())).json()).toMatchObject({ openapi: "3.1.0" })

    // The longest accepted body, and one byte more, at the leader and at the other nodes.
    const statusAt = async (node: number, bytes: number) => {
      const values = ["é".repeat(32_768), ...Array.from({ length: 13 }, () => "x".repeat(65_536))]
      const bodyOf = (rest: string) =>
        JSON.stringify({
          conditions: [],
          then: [...values, rest].map((value, n) => ({ _tag: "Put", key: `${n}`, value })),
        })
      const body = bodyOf("x".repeat(bytes - new TextEncoder().encode(bodyOf("")).length))
      const { status } = await fetch(at(node, "/v1/kv/txn"), { method: "POST", headers, body, ...soon() })
      return status
    }
    for (const node of [0, 1, 2]) {
      expect(await statusAt(node, 983_040)).toBe(200)
      expect(await statusAt(node, 983_041)).toBe(413)
    }
  })

  it("runs a command under a lock, with the fencing token, and returns its exit code", async () => {
    const ran = await synod(
      "lock",
      "--nodes",
      cluster().nodes,
      "backup",
      "--",
      "sh",
      "-c",
      "echo $SYNOD_FENCING_TOKEN; exit 7",
    )
    expect(ran).toEqual({ code: 7, out: "1", err: "" })
    for (const [signal, code] of [["TERM", 143], ["KILL", 137]]) {
      const killed = await synod("lock", "--nodes", cluster().nodes, "backup", "--", "sh", "-c", `kill -${signal} $$`)
      expect(killed).toEqual({ code, out: "", err: "" })
    }
    const missing = await synod("lock", "--nodes", cluster().nodes, "backup", "--", "/no/such/program")
    expect(missing).toMatchObject({
      code: 1,
      err: expect.stringContaining(`cannot run "/no/such/program" (not found): give the name of a program`),
    })
  })

  it(
    "status shows which nodes answer, and fails if none does",
    async () => {
      const status = (...args: ReadonlyArray<string>) => command("status", "--timeout", "10 seconds", ...args)
      const [node = ""] = cluster().nodes.split(",")
      const some = await status("--nodes", `${node},127.0.0.1:1`)
      expect(some).toMatchObject({ code: 0, err: "" })
      expect(some.out).toMatch(new RegExp(`^\\| a +\\| http://${node} `, "m"))
      expect(some.out).toMatch(
        /^\| no answer +\| http:\/\/127.0.0.1:1 +\|.*^http:\/\/127.0.0.1:1: [^\n]*ECONNREFUSED/ms,
      )
      const none = await status("--nodes", "127.0.0.1:1,127.0.0.1:2", "--json")
      expect(none.code).toBe(1)
      expect(JSON.parse(none.out)).toEqual([
        { address: "http://127.0.0.1:1", problem: expect.stringContaining("ECONNREFUSED") },
        { address: "http://127.0.0.1:2", problem: expect.stringContaining("ECONNREFUSED") },
      ])
      expect(none.err).toContain("none of the 2 nodes answered")
    },
  )

  it("a second start on the same directory shows the reason for each node, and ends", async () => {
    const { code, err, out } = await synod("start", "--directory", cluster().directory, "--port", `${cluster().port}`)
    expect(code).toBe(1)
    for (const node of ["a", "b", "c"]) {
      expect(out).toMatch(new RegExp(`^${node} │ .*process \\d+ uses it; end that process`, "m"))
      expect(out).toContain(`${node} │ failed with code 1, and is not restarted`)
    }
    expect(err).toContain("all nodes (a, b, c) have failed")
  })
})

describe("synod, with nodes that require a token", () => {
  const cluster = sharedCluster({ SYNOD_TOKEN: "sesame", SYNOD_OPERATOR_TOKEN: "simsim" })

  it("reports a missing or wrong token at once, and how to give it", async () => {
    const get = (...args: ReadonlyArray<string>) =>
      command("kv", "put", "name", "Ada", "--nodes", cluster().nodes, "--timeout", "1 hour", ...args)
    const cure = `give the nodes' token (option "token"; synod: SYNOD_TOKEN or --token)`
    expect(await get()).toMatchObject({
      code: 1,
      err: expect.stringContaining(`wants a token, and was shown none: ${cure}`),
    })
    expect(await get("--token", "please")).toMatchObject({
      code: 1,
      err: expect.stringContaining(`does not take the token that it was shown: ${cure}`),
    })
    expect(await get("--token", "sesame")).toMatchObject({ code: 0, out: "revision 1" })
  })

  it("shows the operator's token from the environment, unless a flag gives a token", async () => {
    const env = { SYNOD_TOKEN: "sesame", SYNOD_OPERATOR_TOKEN: "wrong", SYNOD_NODES: cluster().nodes }
    const refused = run(["members"], env)
    await refused.printed(/does not take the operator's token/)
    expect([await refused.ended, await run(["members", "--token", "sesame"], env).ended]).toEqual([1, 0])
  })

  it("gives the command of a lock no secret, and the token only on request", async () => {
    const secrets = {
      SYNOD_TOKEN: "sesame",
      SYNOD_OPERATOR_TOKEN: "simsim",
      SYNOD_SECRET: "of the nodes",
      SYNOD_CLUSTER_TOKENS: "tokyo=theirs",
      SYNOD_NODES: cluster().nodes,
    }
    const found = async (...flags: ReadonlyArray<string>) => {
      const command = [
        "sh",
        "-c",
        "echo token ${SYNOD_TOKEN-none}, secret ${SYNOD_SECRET-none}$SYNOD_OPERATOR_TOKEN$SYNOD_CLUSTER_TOKENS",
      ]
      const running = run(["lock", ...flags, "backup", "--", ...command], secrets)
      expect(await running.ended).toBe(0)
      return running.lines
    }
    expect(await found()).toEqual(["token none, secret none"])
    expect(await found("--pass-token")).toEqual(["token sesame, secret none"])
    expect(await found("--pass-token", "--token", "sesame")).toEqual(["token sesame, secret none"])
  })
})

it("a watch reports that no node can be reached, and why, while it keeps trying", async () => {
  const watch = run(["kv", "watch", "--nodes", "127.0.0.1:1", "--json"])
  await watch.printed(/^no node can be reached, still trying \(.*127\.0\.0\.1:1: .*ECONNREFUSED/)
  expect(await watch.stop()).toBe(130)
  expect(watch.lines).toHaveLength(1)
})
