/**
 * A cluster of processes from the view of its operator, who starts it, writes to it, kills nodes, watches it and stops
 * it.
 */
import process from "node:process"
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { collect } from "../serve/observability/collector.ts"
import { boot, freePorts, isAlive, run, synod, temporaryDirectory } from "./program.ts"

/** Limits a request, so that it fails with its name before the test times out. */
const soon = () => ({ signal: AbortSignal.timeout(20_000) })

describe("synod start", () => {
  it("starts three processes that survive a killed leader, lose nothing acknowledged, and stop with it", async () => {
    const cluster = boot()
    const ask = (...args: ReadonlyArray<string>) => synod(...args, "--nodes", cluster.nodes)
    const leader = await cluster.up()

    expect(await ask("kv", "put", "name", "Ada")).toMatchObject({ code: 0, out: "revision 1" })
    const [, pid] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+),`))
    process.kill(Number(pid), "SIGKILL")
    expect(await ask("kv", "get", "name")).toEqual({ code: 0, out: "Ada", err: "" })
    expect(await ask("kv", "cas", "name", "Grace", "--expect", "Ada")).toMatchObject({ code: 0, out: "revision 2" })

    await cluster.printed(new RegExp(`^${leader} │ was killed, and restarts in a second$`))
    await cluster.up()
    const standing: ReadonlyArray<
      { readonly node: string; readonly leader: string; readonly lag: number; readonly version: string }
    > = JSON
      .parse(
        (await ask("status", "--json")).out,
      )
    expect(standing.map(({ node }) => node)).toEqual(["a", "b", "c"])
    expect(new Set(standing.map(({ leader }) => leader)).size).toBe(1)
    // A rolling upgrade is finished when all nodes report the same version.
    const [, version = ""] = await cluster.printed(/serves clients at .*; version (0\.1\.0\S*)$/)
    expect(standing.map(({ version }) => version)).toEqual([version, version, version])
    // The status leaves out the fields of the request.
    expect(standing.flatMap((one) => Object.keys(one)).filter((key) => key === "_tag" || key === "id")).toEqual([])

    const files = ["secret", ...["a", "b", "c"].flatMap((node) => [`${node}/synod.db`, `${node}/synod.db-wal`])]
    const modes = files.map((file) => (statSync(`${cluster.directory}/${file}`).mode ?? 0) & 0o777)
    expect(new Set(modes)).toEqual(new Set([0o600]))
    expect(readFileSync(`${cluster.directory}/.gitignore`, "utf8")).toBe("*\n")

    const pids = cluster.lines.flatMap((line) => /process (\d+),/.exec(line)?.[1] ?? []).map(Number)
    expect(pids).toHaveLength(4)
    await cluster.stop()
    expect(await Promise.all(pids.map(isAlive))).toEqual([false, false, false, false])
  })

  it.each<NodeJS.Signals>([
    "SIGTERM",
    "SIGHUP",
  ])("a leader that is stopped by %s hands over, so another leads without an election timeout", async (signal) => {
    const cluster = boot()
    const leader = await cluster.up()
    const [, pid] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+),`))
    process.kill(Number(pid), signal)
    await cluster.printed(new RegExp(`^${leader} │ .*stops, and hands over`))
    await cluster.printed(new RegExp(`^[^${leader}] │ .*leads, [2-9]`))
    await cluster.stop()
  })

  it.each<NodeJS.Signals>([
    "SIGINT",
    "SIGHUP",
  ])(
    "after %s, it prints its nodes' last output, and ends when they have closed their disks",
    async (signal) => {
      const cluster = boot()
      await cluster.up()
      expect(await cluster.stop(signal)).toBe(130)
      expect(cluster.lines).toContainEqual(expect.stringMatching(/^[abc] │ .*stops, and hands over/))
      // A node that closes its disk leaves no write-ahead log behind; one that is killed does.
      for (const node of ["a", "b", "c"]) {
        expect(readdirSync(`${cluster.directory}/${node}`))
          .not.toContain("synod.db-wal")
      }
    },
  )

  it.each<NodeJS.Signals>([
    "SIGINT",
    "SIGTERM",
  ])("a second %s ends it at once, even if a node does not stop", async (signal) => {
    const cluster = boot()
    const leader = await cluster.up()
    const [, pid] = await cluster.printed(new RegExp(`^[^${leader}] │ process (\\d+),`))
    process.kill(Number(pid), "SIGSTOP")
    const ended = cluster.stop(signal)
    await cluster.printed(new RegExp(`^${leader} │ .*stops, and hands over`))
    await cluster.stop(signal)
    expect(await ended).toBe(130)
    expect(await isAlive(Number(pid))).toBe(false)
  })

  it("under nohup, it survives the end of its terminal, and so does the command of a lock", async () => {
    const port = freePorts()
    const start = ["start", "--nodes", "1", "--directory", temporaryDirectory(), "--port", `${port}`]
    const cluster = run(start, {}, undefined, undefined, "nohup")
    await cluster.printed(/^a │ .*serves clients at/)
    void cluster.stop("SIGHUP")
    const locked = ["lock", "backup", "--nodes", `127.0.0.1:${port + 100}`, "--"]
    const command = [...locked, "sh", "-c", "kill -HUP $$; exit 7"]
    expect(await run(command, {}, undefined, undefined, "nohup").ended).toBe(7)
    const missing = run([...locked, "no-such-program"], {}, undefined, undefined, "nohup")
    await missing.printed(/cannot run "no-such-program" \(not found\): give the name of a program/)
    expect(await missing.ended).toBe(1)
    expect(await run(command).ended).toBe(129)
    expect(await cluster.stop()).toBe(130)
  })

  it("serves health and metrics by HTTP, and sends traces where OpenTelemetry's variables say", async () => {
    const traced = Promise.withResolvers<string>()
    const collector = await collect((path, body) => {
      if (path === "/v1/traces") traced.resolve(body)
    })
    const cluster = boot({ OTEL_EXPORTER_OTLP_ENDPOINT: collector })
    await cluster.up()
    const get = (path: string) => fetch(`http://127.0.0.1:${cluster.port + 100}${path}`, soon())
    expect(await (await get("/health")).text()).toBe("running\n")
    expect((await get("/ready")).status).toBe(200)
    const metrics = await (await get("/metrics")).text()
    expect(metrics).toMatch(/^synod_leader_known 1$/m)
    expect(metrics).toMatch(/^synod_votes 1$/m)
    expect(metrics).toMatch(/^synod_build_info\{version="0\.1\.0.*"\} 1$/m)
    // The counter exists before the first event. An alert would miss the increase of one that starts at 1.
    expect(metrics).toMatch(/^synod_role_restarts_total\{role="Replica"\} 0$/m)
    const alerts = readFileSync("docs/monitoring.md", "utf8")
    for (const [, name] of alerts.matchAll(/`(synod_\w+_total)\b/g)) {
      expect(metrics).toMatch(new RegExp(`^${name}\\{`, "m"))
    }
    // Counters end in _total, and the units are seconds and bytes: https://prometheus.io/docs/practices/naming/
    const kinds = [...metrics.matchAll(/^# TYPE (\w+) (\w+)$/gm)].map(([, name = "", kind]) => ({ name, kind }))
    expect(kinds.map(({ kind }) => kind)).toEqual(expect.arrayContaining(["counter", "gauge", "histogram"]))
    for (const { kind, name } of kinds) {
      expect([name, name.endsWith("_total")]).toEqual([name, kind === "counter"])
      expect(name).not.toMatch(/_(ms|millis|kb)\b/)
    }
    expect((await get("/nowhere")).status).toBe(404)
    expect(await traced.promise).toContain(`"name":"Replica"`)
    // The collector ends when all connections to it are closed.
    await cluster.stop()
  })

  it("every node serves HTTP and JSON", async () => {
    const cluster = boot()
    await cluster.up()
    const at = (node: number, path: string) => `http://127.0.0.1:${cluster.port + 100 + node}${path}`
    const headers = { "content-type": "application/json" }
    const put = await fetch(at(1, "/v1/kv/name"), {
      method: "PUT",
      headers,
      body: JSON.stringify({ value: "Ada" }),
      ...soon(),
    })
    expect(await put.json()).toEqual({ revision: 1 })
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
    const cluster = boot()
    await cluster.up()
    const ran = await synod(
      "lock",
      "--nodes",
      cluster.nodes,
      "backup",
      "--",
      "sh",
      "-c",
      "echo $SYNOD_FENCING_TOKEN; exit 7",
    )
    expect(ran).toEqual({ code: 7, out: "1", err: "" })
    for (const [signal, code] of [["TERM", 143], ["KILL", 137]]) {
      const killed = await synod("lock", "--nodes", cluster.nodes, "backup", "--", "sh", "-c", `kill -${signal} $$`)
      expect(killed).toEqual({ code, out: "", err: "" })
    }
    const missing = await synod("lock", "--nodes", cluster.nodes, "backup", "--", "/no/such/program")
    expect(missing).toMatchObject({
      code: 1,
      err: expect.stringContaining(`cannot run "/no/such/program" (not found): give the name of a program`),
    })
  })
})

describe("synod start, if it cannot start", () => {
  it("shows the reason for each node, and ends", async () => {
    const cluster = boot()
    await cluster.up()
    const { code, err, out } = await synod("start", "--directory", cluster.directory, "--port", `${cluster.port}`)
    expect(code).toBe(1)
    for (const node of ["a", "b", "c"]) {
      expect(out).toMatch(new RegExp(`^${node} │ .*process \\d+ uses it; end that process`, "m"))
      expect(out).toContain(`${node} │ failed with code 1, and is not restarted`)
    }
    expect(err).toContain("all nodes (a, b, c) have failed")
  })

  it("starts the second time if the first start could not make every disk", async () => {
    const directory = temporaryDirectory()
    const start = ["start", "--directory", directory, "--port", `${freePorts()}`]
    // This blocks a file that the node wants to make.
    mkdirSync(`${directory}/c/unfinished.db`, { recursive: true })
    const first = run(start)
    await first.printed(/^c │ failed with code 1, and is not restarted/)
    for (const node of ["a", "b"]) await first.printed(new RegExp(`^${node} │ .*serves clients at`))
    await first.stop()
    rmSync(`${directory}/c`, { recursive: true })
    const second = run(start)
    await second.printed(/^[abc] │ .*leads, 1/)
    expect(existsSync(`${directory}/unfinished`)).toBe(false)
    await second.stop()
  })

  it("continues without a node that fails", async () => {
    const cluster = boot()
    await cluster.up()
    const [, pid] = await cluster.printed(/^c │ process (\d+),/)
    writeFileSync(`${cluster.directory}/c/synod.db`, "not what was synced")
    process.kill(Number(pid), "SIGKILL")
    await cluster.printed(/^c │ failed with code 1, and is not restarted/)
    expect(await synod("kv", "put", "name", "Ada", "--nodes", cluster.nodes)).toMatchObject({ code: 0 })
  })

  it.each(["0", "2", "27"])(
    "refuses to start %s nodes",
    async (count) => {
      const { code, err } = await synod("start", "--nodes", count)
      expect(code).toBe(1)
      expect(err).toContain(`Invalid value for flag --nodes: "${count}". Expected: an odd number from 1 to 25`)
    },
  )

  it("explains why it cannot make its directory", async () => {
    const file = `${temporaryDirectory()}/file`
    writeFileSync(file, "")
    const { code, err } = await synod("start", "--directory", file)
    expect(code).toBe(1)
    expect(err).toBe(`ERROR\n  cannot write ${file}: a file with this name already exists; choose another path`)
    expect(await synod("start", "--directory", "")).toMatchObject({
      code: 1,
      err: expect.stringContaining("Missing value for flag --directory. Expected: a path"),
    })
  })
})

describe("synod, as a client of a cluster", () => {
  it(
    "connects to the printed addresses, watches changes of others, and measures writes",
    async () => {
      const cluster = boot()
      await cluster.up()
      // It is printed before any node serves clients.
      expect(cluster.lines[0]).toBe("Starting 3 nodes. Press Ctrl-C to stop. Clients can connect to:")
      const printed = cluster.lines.flatMap((line) => /^ {2}[abc] {2}(.*)$/.exec(line)?.[1] ?? [])
      const ask = (...args: ReadonlyArray<string>) => synod(...args, "--nodes", printed.join(","))
      expect(await ask("kv", "put", "a/1", "-v")).toMatchObject({ code: 0 })
      const watch = run(["kv", "watch", "--prefix", "a/", "--from", "1", "--json", "--nodes", cluster.nodes])
      await watch.printed(/"value":"-v"/)
      expect(await ask("kv", "delete", "a/1")).toMatchObject({ code: 0, out: "revision 2" })
      expect(await ask("kv", "put", "b/1", "not watched")).toMatchObject({ code: 0 })
      expect(await ask("kv", "put", "a/2", "two")).toMatchObject({ code: 0 })
      await watch.printed(/"value":"two"/)
      expect(watch.lines.map((line) => JSON.parse(line)).map(({ revision }) => revision)).toEqual([1, 2, 4])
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
    const cluster = boot()
    await cluster.up()
    const ask = (...args: ReadonlyArray<string>) => synod(...args, "--nodes", cluster.nodes)
    const [node] = cluster.nodes.split(",")
    for (const key of ["a", "a%2F1", "a%2F2", "b"]) {
      const put = { method: "PUT", headers: { "content-type": "application/json" }, body: '{"value":"x"}', ...soon() }
      expect((await fetch(`http://${node}/v1/kv/${key}`, put)).status).toBe(200)
    }
    const watch = run(["kv", "watch", "a", "--from", "1", "--nodes", cluster.nodes])
    expect(await ask("kv", "delete", "--prefix", "a/")).toMatchObject({ code: 0, out: "revision 5, 2 keys deleted" })
    expect(await ask("kv", "delete", "a")).toMatchObject({ code: 0, out: "revision 6" })
    await watch.printed(/delete/)
    expect(watch.lines).toEqual(["1\tput\ta\tx", "6\tdelete\ta"])

    const left = async () => (await ask("kv", "range")).out
    expect(await ask("bench", "--clients", "4", "--seconds", "1")).toMatchObject({ code: 0, err: "" })
    expect(await left()).toBe("b\tx")
    const bench = run(["bench", "--seconds", "600", "--nodes", cluster.nodes])
    while (await left() === "b\tx");
    expect(await bench.stop()).toBe(130)
    expect(await left()).toBe("b\tx")
  })

  it("ends the command if the lock is lost", async () => {
    const cluster = boot()
    await cluster.up()
    const holder = run(
      [
        "lock",
        "--nodes",
        cluster.nodes,
        "--lease",
        "1 second",
        "backup",
        "--",
        "sh",
        "-c",
        "echo pid $$; exec sleep 600",
      ],
    )
    const [, pid] = await holder.printed(/^pid (\d+)$/)
    await cluster.stop()
    await holder.printed(/the claim on "backup" has ended or was not confirmed in time/)
    expect(await holder.ended).toBe(1)
    expect(await isAlive(Number(pid))).toBe(false)
  })
})

describe("synod status", () => {
  it(
    "shows which nodes answer, and fails if none does",
    async () => {
      const cluster = boot()
      await cluster.up()
      const status = (...args: ReadonlyArray<string>) => synod("status", "--timeout", "10 seconds", ...args)
      const [node = ""] = cluster.nodes.split(",")
      const some = await status("--nodes", `${node},127.0.0.1:1`)
      expect(some).toMatchObject({ code: 0, err: "" })
      expect(some.out).toMatch(new RegExp(`^\\| a +\\| http://${node} `, "m"))
      expect(some.out).toMatch(/^\| no answer +\| http:\/\/127.0.0.1:1 +\| .*ECONNREFUSED/m)
      const none = await status("--nodes", "127.0.0.1:1,127.0.0.1:2", "--json")
      expect(none.code).toBe(1)
      expect(JSON.parse(none.out)).toEqual([
        { address: "http://127.0.0.1:1", problem: expect.stringContaining("ECONNREFUSED") },
        { address: "http://127.0.0.1:2", problem: expect.stringContaining("ECONNREFUSED") },
      ])
      expect(none.err).toContain("none of the 2 nodes answered")
    },
  )
})

describe("synod, with nodes that require a token", () => {
  it("reports a missing or wrong token at once, and how to give it", async () => {
    const cluster = boot({ SYNOD_TOKEN: "sesame" })
    await cluster.up()
    const get = (...args: ReadonlyArray<string>) =>
      synod("kv", "put", "name", "Ada", "--nodes", cluster.nodes, "--timeout", "1 hour", ...args)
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

  it("gives the command of a lock no secret, and the token only on request", async () => {
    const cluster = boot({ SYNOD_TOKEN: "sesame" })
    await cluster.up()
    const secrets = { SYNOD_TOKEN: "sesame", SYNOD_SECRET: "of the nodes", SYNOD_NODES: cluster.nodes }
    const found = async (...flags: ReadonlyArray<string>) => {
      const command = ["sh", "-c", "echo token ${SYNOD_TOKEN-none}, secret ${SYNOD_SECRET-none}"]
      const running = run(["lock", ...flags, "backup", "--", ...command], secrets)
      expect(await running.ended).toBe(0)
      return running.lines
    }
    expect(await found()).toEqual(["token none, secret none"])
    expect(await found("--pass-token")).toEqual(["token sesame, secret none"])
    expect(await found("--pass-token", "--token", "sesame")).toEqual(["token sesame, secret none"])
  })
})

describe("synod", () => {
  it("names the node that it cannot reach, and reports that the call was not carried out", async () => {
    const { code, err } = await synod("kv", "get", "name", "--nodes", "127.0.0.1:1", "--timeout", "300 millis")
    expect(code).toBe(1)
    expect(err).toContain("the call was not carried out in time and never will be")
    expect(err).toContain("127.0.0.1:1")
  })

  it("a watch reports that no node can be reached, and why, while it keeps trying", async () => {
    const watch = run(["kv", "watch", "--nodes", "127.0.0.1:1", "--json"])
    await watch.printed(/^no node can be reached, still trying \(.*127\.0\.0\.1:1: .*ECONNREFUSED/)
    expect(await watch.stop()).toBe(130)
    expect(watch.lines).toHaveLength(1)
  })

  it("reports that the file of trusted authorities cannot be read", async () => {
    const { code, err } = await synod("kv", "get", "name", "--authority", "/nowhere.pem")
    expect(code).toBe(1)
    expect(err).toBe(
      "ERROR\n  the file of --authority (SYNOD_AUTHORITY), /nowhere.pem, cannot be read: there is no such file or directory",
    )
  })

  it("prints the error and the usage after wrong arguments", async () => {
    const { code, err, out } = await synod("kv", "put", "name")
    expect(code).not.toBe(0)
    expect(out + err).toContain("Missing required argument: value")
    expect(out + err).toContain("USAGE")
  })

  it("accepts --json before a command, after it, or both, if the command has that flag", async () => {
    const day = ["simulate", "--protocol", "paxos", "--seed", "1", "--duration", "1 second"]
    const [before, behind] = [await synod("--json", ...day), await synod(...day, "--json")]
    expect(JSON.parse(before.out)).toMatchObject({ seed: 1 })
    expect(before).toEqual(behind)
    expect(await synod("--json", "--json", ...day, "--json", "--json")).toEqual(before)
    expect(await synod("--json", "serve")).toMatchObject({
      code: 1,
      err: expect.stringContaining("Unrecognized flag: --json in command synod serve"),
    })
  })

  it("prints completions for shells", async () => {
    expect((await synod("--completions", "bash")).out).toContain("kv")
  })

  it("refuses to run a node that is not among its members, and shows every way to set them", async () => {
    const { code, err } = await synod(
      ...[
        "serve",
        "--node",
        "z",
        "--members",
        "a=127.0.0.1:1:2",
        "--secret",
        "x".repeat(32),
        "--directory",
        "/nowhere",
      ],
    )
    expect(code).toBe(1)
    expect(err).toContain(`node "z" is not among a (setting "members": --members, SYNOD_MEMBERS`)
  })

  it("requires the port of a node", async () => {
    const { code, err } = await synod("kv", "get", "name", "--nodes", "127.0.0.1:7200,localhost")
    expect(code).toBe(1)
    expect(err).toContain(`the nodes of a client: "localhost" has no port; write HOST:PORT`)
  })
})
