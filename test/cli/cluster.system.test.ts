/**
 * A cluster of processes from the view of its operator, who starts it, writes to it, kills nodes, watches it and stops
 * it.
 */
import process from "node:process"
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { nodeVariables } from "../../src/internal/program.ts"
import { release } from "../../src/serve/version.ts"
import { collect } from "../serve/observability/collector.ts"
import { needs } from "../support/programs.ts"
import { command } from "./inProcess.ts"
import { boot, freePorts, isAlive, run, temporaryDirectory } from "./program.ts"

needs("ps")

/** Limits a request, so that it fails with its name before the test times out. */
const soon = () => ({ signal: AbortSignal.timeout(20_000) })

describe("synod start", () => {
  it("gives its nodes the V8 flags that keep their handlers stoppable", async () => {
    const own = { DENO_V8_FLAGS: "--max-semi-space-size=8" }
    const [, pid] = await boot(own).printed(/^a │ process (\d+),/)
    expect(readFileSync(`/proc/${pid}/environ`, "utf8").split("\0"))
      .toContain(`DENO_V8_FLAGS=${nodeVariables(own).DENO_V8_FLAGS}`)
  })

  it("starts three processes that survive a killed leader, lose nothing acknowledged, and stop with it", async () => {
    const cluster = boot()
    const ask = (...args: ReadonlyArray<string>) => command(...args, "--nodes", cluster.nodes)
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
    const [, version = ""] = await cluster.printed(/serves clients at .*; version (\S+)$/)
    expect(version.split("+")[0]).toBe(release)
    expect(standing.map(({ version }) => version)).toEqual([version, version, version])
    // The status leaves out the fields of the request.
    expect(standing.flatMap((one) => Object.keys(one)).filter((key) => key === "_tag" || key === "id")).toEqual([])

    const files = ["secret", ...["a", "b", "c"].flatMap((node) => [`${node}/synod.db`, `${node}/journal-0000000001`])]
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
      // A node that closes its disk takes its process id away; one that is killed does not.
      for (const node of ["a", "b", "c"]) {
        expect(readFileSync(`${cluster.directory}/${node}/lock`, "utf8")).toBe("")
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
    const hangsUp = [...locked, "sh", "-c", "kill -HUP $$; exit 7"]
    expect(await run(hangsUp, {}, undefined, undefined, "nohup").ended).toBe(7)
    const missing = run([...locked, "no-such-program"], {}, undefined, undefined, "nohup")
    await missing.printed(/cannot run "no-such-program" \(not found\): give the name of a program/)
    expect(await missing.ended).toBe(1)
    expect(await run(hangsUp).ended).toBe(129)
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
    expect(/^synod_build_info\{version="([^+"]+).*"\} 1$/m.exec(metrics)?.[1]).toBe(release)
    // The counter exists before the first event. An alert would miss the increase of one that starts at 1.
    expect(metrics).toMatch(/^synod_role_restarts_total\{role="Replica"\} 0$/m)
    const [alerts = ""] = readFileSync("docs/alerts.yaml", "utf8").split("name: synod-work")
    for (const [, name] of alerts.matchAll(/(synod_\w+)/g)) {
      expect(metrics).toMatch(new RegExp(`^${name}[{ ]`, "m"))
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

  it("when it stops, a command under one of its locks is ended", async () => {
    const cluster = boot()
    await cluster.up()
    const holder = run(
      [
        "lock",
        "--nodes",
        cluster.nodes,
        "--lease",
        "5 seconds",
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

describe("synod start, if it cannot start", () => {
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
    process.kill(Number(pid), "SIGSTOP")
    writeFileSync(`${cluster.directory}/c/journal-0000000001`, "not what was synced")
    process.kill(Number(pid), "SIGKILL")
    await cluster.printed(/^c │ failed with code 1, and is not restarted/)
    expect(await command("kv", "put", "name", "Ada", "--nodes", cluster.nodes)).toMatchObject({ code: 0 })
  })
})
