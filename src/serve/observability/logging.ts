/**
 * The logs, metrics and traces of a node.
 *
 * @module
 */
import { ConfigProvider, Layer, Logger } from "effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Otlp from "effect/observability/Otlp"
import * as OtlpSerialization from "effect/observability/OtlpSerialization"
import type { OpenTelemetry } from "./openTelemetry.ts"
import type { Settings } from "../settings/settings.ts"

type Variables = OpenTelemetry["variables"]

/** Writes log lines to standard output, in the format of the settings. */
export const logging = ({ log }: Settings): Layer.Layer<never> =>
  Logger.layer([log === "json" ? Logger.consoleJson : Logger.consolePretty()])

/** Defaults of OpenTelemetry's specification that Effect 4.2.1 does not apply. */
const defaults: Variables = {
  OTEL_LOGS_EXPORTER: "otlp",
  OTEL_METRICS_EXPORTER: "otlp",
  OTEL_TRACES_EXPORTER: "otlp",
}

/** Whether the variables say where to send traces. */
export const isTraced = (variables: Variables): boolean =>
  ["OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"].some((name) => variables[name] !== undefined)

/** The service's name, unless the variables give it another. */
const nameOf = ({ OTEL_RESOURCE_ATTRIBUTES = "" }: Variables): Variables =>
  /(^|,)service\.name=/.test(OTEL_RESOURCE_ATTRIBUTES) ? {} : { OTEL_SERVICE_NAME: "synod" }

/**
 * Sends logs, metrics and traces by OTLP as OpenTelemetry's environment variables say (`OTEL_EXPORTER_OTLP_ENDPOINT`
 * and the like). Effect's module for this is unstable, so only this file uses it.
 */
export const telemetry = (variables: Variables) =>
  Otlp.layerFromConfig({ loggerMergeWithExisting: true }).pipe(
    Layer.provide(
      variables.OTEL_EXPORTER_OTLP_PROTOCOL === "http/protobuf"
        ? OtlpSerialization.layerProtobuf
        : OtlpSerialization.layerJson,
    ),
    Layer.provide(FetchHttpClient.layer),
    Layer.provide(
      ConfigProvider.layer(ConfigProvider.fromEnvRecord({ ...defaults, ...nameOf(variables), ...variables })),
    ),
  )
