/**
 * Sends a node's logs, metrics and traces to an OpenTelemetry collector.
 *
 * @module
 */
import { ConfigProvider, Layer } from "effect"
import * as FetchHttpClient from "effect/http/FetchHttpClient"
import * as Otlp from "effect/observability/Otlp"
import * as OtlpSerialization from "effect/observability/OtlpSerialization"
import type { OpenTelemetry } from "./openTelemetry.ts"

type Variables = OpenTelemetry["variables"]

/** Defaults of OpenTelemetry's specification that Effect 4.2.1 does not apply. */
const defaults: Variables = {
  OTEL_LOGS_EXPORTER: "otlp",
  OTEL_METRICS_EXPORTER: "otlp",
  OTEL_TRACES_EXPORTER: "otlp",
}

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
