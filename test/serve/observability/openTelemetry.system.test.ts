/** Nodes send telemetry as OpenTelemetry's environment variables say. */
import { readdirSync, readFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { Effect, Logger } from "effect"
import { telemetry } from "../../../src/serve/observability/telemetry.ts"
import { isTraced, openTelemetryOf } from "../../../src/serve/observability/openTelemetry.ts"
import { collect } from "./collector.ts"
import { run, temporaryDirectory } from "../../cli/program.ts"

type Variables = Readonly<Record<string, string>>

/** Logs a line in a span with these variables, and returns the bodies that a collector gets, by path. */
const sentWith = async (variables: Variables) => {
  const sent = new Map<string, string>()
  const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: await collect((path, body) => sent.set(path, body)) }
  const { variables: usable } = openTelemetryOf({ ...endpoint, ...variables })
  const program = Effect.withSpan(Effect.logInfo("a line"), "a span")
  await program.pipe(
    Effect.provide(telemetry(usable)),
    Effect.provideService(Logger.CurrentLoggers, new Set()),
    Effect.runPromise,
  )
  return sent
}

const service = (name: string) => `{"key":"service.name","value":{"stringValue":"${name}"}}`

describe("telemetry", () => {
  it.each<readonly [string, Variables]>([
    ["synod", {}],
    ["synod", { OTEL_SERVICE_NAME: "", OTEL_RESOURCE_ATTRIBUTES: "deployment.environment=test" }],
    ["payments", { OTEL_SERVICE_NAME: "payments" }],
    ["payments", { OTEL_RESOURCE_ATTRIBUTES: "deployment.environment=test, service.name=payments" }],
    ["payments", { OTEL_SERVICE_NAME: "payments", OTEL_RESOURCE_ATTRIBUTES: "service.name=orders" }],
  ])("has the service name %s with %o", async (name, variables) => {
    const sent = await sentWith(variables)
    expect([...sent.keys()].toSorted()).toEqual(["/v1/logs", "/v1/metrics", "/v1/traces"])
    for (const body of sent.values()) expect(body).toContain(service(name))
  })

  it("is sent only by the chosen exporters", async () => {
    const sent = await sentWith({ OTEL_TRACES_EXPORTER: "None", OTEL_METRICS_EXPORTER: "prometheus" })
    expect([...sent.keys()]).toEqual(["/v1/logs"])
  })

  it("is sent in the protocol that is set", async () => {
    const sent = await sentWith({ OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf" })
    expect(sent.get("/v1/logs")).not.toMatch(/^\{/)
  })

  it.each(["", " "])(`is not sent if the endpoint is "%s"`, (endpoint) => {
    const { variables, warnings } = openTelemetryOf({ OTEL_EXPORTER_OTLP_ENDPOINT: endpoint })
    expect({ isTraced: isTraced(variables), warnings }).toEqual({ isTraced: false, warnings: [] })
  })
})

const unknown: Variables = {
  OTEL_SDK_DISABLED: "yes",
  OTEL_TRACES_EXPORTER: "jaeger",
  OTEL_METRICS_EXPORTER: "console",
  OTEL_EXPORTER_OTLP_PROTOCOL: "grpc",
  OTEL_EXPORTER_OTLP_LOGS_ENDPOINT: "localhost:4318",
  OTEL_EXPORTER_OTLP_COMPRESSION: "brotli",
  OTEL_EXPORTER_OTLP_TIMEOUT: "10s",
  OTEL_BSP_SCHEDULE_DELAY: "soon",
  OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "-1",
  OTEL_BLRP_SCHEDULE_DELAY: "0",
  OTEL_BSP_MAX_QUEUE_SIZE: "many",
  OTEL_METRIC_EXPORT_INTERVAL: "1e3",
  OTEL_TRACES_SAMPLER: "jaeger_remote",
  OTEL_TRACES_SAMPLER_ARG: "1.5",
  OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE: "lowmemory",
  OTEL_EXPORTER_OTLP_HEADERS: "authorization: Bearer hunter2",
  OTEL_RESOURCE_ATTRIBUTES: "team=50%",
}

describe("a variable with an unknown value", () => {
  it.each(Object.entries(unknown))("is ignored with a warning that does not show it: %s=%s", async (name, value) => {
    const { variables, warnings } = openTelemetryOf({ [name]: value })
    expect(variables).toEqual({})
    expect(warnings).toEqual([
      expect.stringMatching(`^${name} is ignored, because its value is unknown: use`),
    ])
    expect(warnings.join()).not.toContain(value)
    expect((await sentWith({ [name]: value })).size).toBe(3)
  })

  it("is ignored for every variable that Effect reads", async () => {
    const directory = "node_modules/effect/src/observability"
    const sources = readdirSync(directory).filter((name) => name.endsWith(".ts"))
    const names = sources.flatMap((name) =>
      readFileSync(`${directory}/${name}`, "utf8").match(/\bOTEL_[A-Z_]*[A-Z]\b/g) ?? []
    )
    const variables = Object.fromEntries(names.map((name) => [name, "?"]))
    delete variables["OTEL_EXPORTER_OTLP_ENDPOINT"]
    expect(Object.keys(variables)).toContain("OTEL_TRACES_SAMPLER")
    expect((await sentWith(variables)).size).toBe(3)
  })

  it("does not prevent a node from starting", async () => {
    const settings = { SYNOD_NODE: "a", SYNOD_MEMBERS: "a=127.0.0.1:0:0", SYNOD_SECRET: "x".repeat(32) }
    const directory = temporaryDirectory()
    const node = run(["serve", "--disk", "new", "--directory", `${directory}/a`], { ...settings, ...unknown })
    await node.printed(/OTEL_TRACES_EXPORTER is ignored, because its value is unknown: use otlp or none/)
    await node.printed(/serves clients at/)
    expect(await node.stop()).toBe(130)
  })
})
