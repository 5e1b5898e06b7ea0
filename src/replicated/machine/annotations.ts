/**
 * Reads the annotations and options of Effect's `Rpc`. It finds annotations by their keys, since older versions of Effect
 * lack some of them.
 *
 * @module
 */
import { Context, Schema, type SchemaAST } from "effect"
import type * as Rpc from "effect/rpc/Rpc"
import { propsOf } from "./Middleware.ts"

const ParseOptions = Context.Service<SchemaAST.ParseOptions>("effect/rpc/Rpc/ParseOptions")
const TracingEnabled = Context.Service<string>("effect/rpc/Rpc/TracingEnabled")

/** The option `defect`, unless it has its default. Its Schema needs no services. */
export const defectSchemaOf = (rpc: Rpc.Any): Schema.Codec<unknown, unknown> | undefined => {
  const { defectSchema } = propsOf(rpc)
  return defectSchema === Schema.Defect() ? undefined : defectSchema as Schema.Codec<unknown, unknown>
}

/** The annotation `Rpc.ParseOptions`. */
export const parseOptionsOf = ({ annotations }: Rpc.Any): SchemaAST.ParseOptions | undefined =>
  Context.getOrUndefined(annotations, ParseOptions)

/** Whether the annotation `Rpc.TracingEnabled` asks for a span on this side. Without it there is none. */
export const isTraced = ({ annotations }: Rpc.Any, side: "client" | "server"): boolean => {
  const sides = Context.getOrUndefined(annotations, TracingEnabled)
  return sides === side || sides === "both"
}

/** The attributes of such a span, as Effect names them. */
export const attributesOf = (method: string): Record<string, unknown> => ({
  "rpc.system.name": "effect_rpc",
  "rpc.method": method,
})
