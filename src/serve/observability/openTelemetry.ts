/**
 * Reads OpenTelemetry's environment variables by its specification: an empty one counts as not set, and one with an
 * unknown value is ignored with a warning. Effect 4.2.1 would end the program.
 *
 * @module
 */
import type { Sources } from "../settings/load.ts"

type Environment = Sources["environment"]

/** Turns a value into the form that Effect takes; `undefined` if the value is unknown. */
type Read = (value: string) => string | undefined

const oneOf = (...known: ReadonlyArray<string>): Read => (value) => known.find((one) => one === value.toLowerCase())

/** Keeps the known exporters of a list. */
const exporters = (...known: ReadonlyArray<string>): Read => (value) => {
  const usable = value.toLowerCase().split(",").map((one) => one.trim()).filter((one) => known.includes(one))
  return usable.length > 0 ? usable.join(",") : undefined
}

const count = (value: string): string | undefined => /^\d{1,15}$/.test(value) && Number(value) > 0 ? value : undefined

const ratio = (value: string): string | undefined =>
  /^(0|1|[01]?\.\d+)$/.test(value) && Number(value) <= 1 ? value : undefined

const samplers = ["always_on", "always_off", "traceidratio"].flatMap((sampler) => [sampler, `parentbased_${sampler}`])

const url = (value: string): string | undefined =>
  /^https?:$/.test(URL.parse(value)?.protocol ?? "") ? value : undefined

const isPair = (pair: string): boolean => {
  try {
    return /^[^=\s]+\s*=/.test(decodeURIComponent(pair))
  } catch {
    return false
  }
}

const pairs = (value: string): string | undefined => {
  const all = value.split(",").map((pair) => pair.trim()).filter((pair) => pair !== "")
  return all.every(isPair) ? all.join(",") : undefined
}

/** The variables that Effect reads, by name, with the values that each can have. */
const known: ReadonlyArray<readonly [names: RegExp, read: Read, takes: string]> = [
  [/^OTEL_SDK_DISABLED$/, oneOf("true", "false"), "true or false"],
  [/^OTEL_(LOGS|TRACES)_EXPORTER$/, exporters("otlp", "none"), "otlp or none"],
  // Prometheus always finds the metrics at /metrics.
  [/^OTEL_METRICS_EXPORTER$/, exporters("otlp", "none", "prometheus"), "otlp, prometheus or none"],
  [/^OTEL_EXPORTER_OTLP_(\w+_)?PROTOCOL$/, oneOf("http/json", "http/protobuf"), "http/json or http/protobuf"],
  [/^OTEL_EXPORTER_OTLP_(\w+_)?ENDPOINT$/, url, "a URL such as http://collector:4318"],
  [/^OTEL_EXPORTER_OTLP_(\w+_)?COMPRESSION$/, oneOf("gzip", "none"), "gzip or none"],
  [/^OTEL_\w+_TEMPORALITY_PREFERENCE$/, oneOf("cumulative", "delta"), "cumulative or delta"],
  [/^OTEL_\w+_(TIMEOUT|DELAY|INTERVAL|BATCH_SIZE|QUEUE_SIZE)$/, count, "a whole number from 1"],
  [/^OTEL_TRACES_SAMPLER$/, oneOf(...samplers), `one of ${samplers.join(", ")}`],
  [/^OTEL_TRACES_SAMPLER_ARG$/, ratio, "a number from 0 to 1"],
  [/^OTEL_(\w+_HEADERS|RESOURCE_ATTRIBUTES)$/, pairs, "NAME=VALUE, percent-encoded and separated by commas"],
]

/** The result of reading the variables. */
export interface OpenTelemetry {
  /** The usable variables. */
  readonly variables: { readonly [variable: string]: string }
  /** One warning for each other variable. None shows a value, because headers may contain secrets. */
  readonly warnings: ReadonlyArray<string>
}

/** Reads the variables. */
export const openTelemetryOf = (environment: Environment): OpenTelemetry => {
  const variables: Record<string, string> = {}
  const warnings: Array<string> = []
  for (const [name, given = ""] of Object.entries(environment)) {
    const value = given.trim()
    if (!name.startsWith("OTEL_") || value === "") continue
    const [, read, takes] = known.find(([names]) => names.test(name)) ?? [undefined, (value: string) => value, ""]
    const usable = read(value)
    if (usable !== undefined) variables[name] = usable
    else warnings.push(`${name} is ignored, because its value is unknown: use ${takes}`)
  }
  return { variables, warnings }
}

/** Whether the variables say where to send traces. */
export const isTraced = (variables: OpenTelemetry["variables"]): boolean =>
  ["OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"].some((name) => variables[name] !== undefined)
