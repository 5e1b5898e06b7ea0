/**
 * Keeps deeply nested values out of the log. Replicas compare, digest and decode them by recursion, and their stacks overflow from
 * about a thousand levels on. A value may grow by one level per call, so no handler would notice that first.
 *
 * @module
 */
import { type Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { nestsAtMost } from "../../../model/Json.ts"
import { isAnyJson, nameOf } from "../../../model/storable/declarations.ts"
import { NotStorable } from "../../../model/storable/freeze.ts"
import { definitionOf } from "../../../model/table/Definition.ts"
import { Rows, type Stored } from "../../../model/table/Rows.ts"
import type { Exit } from "../../wire/calls.ts"
import type { Codec } from "../codec/Codec.ts"
import { newPartsNestAtMost } from "../commands/depth.ts"
import { maxStoredDepth } from "../limits.ts"
import { reachableFrom } from "../service/schemaParts.ts"
import { align, fieldOf, isFields, isList } from "../stored/Stored.ts"

const tooDeep = `nests deeper than ${maxStoredDepth} levels; make it flatter, or keep it as a string`

const isOpenEnded = (ast: SchemaAST.AST): boolean =>
  ["Suspend", "Any", "Unknown", "ObjectKeyword"].includes(ast._tag) ||
  (SchemaAST.isDeclaration(ast) && definitionOf(ast) === undefined && (nameOf(ast) === undefined || isAnyJson(ast))) ||
  (SchemaAST.isObjects(ast) && ast.propertySignatures.length + ast.indexSignatures.length === 0)

/** Whether a Schema sets no bound. The values of all others need no check. */
export const mayNestDeeply: (ast: SchemaAST.AST) => boolean = memoize((ast: SchemaAST.AST) =>
  reachableFrom(ast, (part) => definitionOf(part)?.row).some(isOpenEnded)
)

/** Throws if a part of a handler's outcome nests too deeply. */
export const checkDepth = (json: Schema.Json, what: string): void => {
  if (!nestsAtMost(json, maxStoredDepth)) throw new Error(`${what} ${tooDeep}`)
}

/** Throws if the answer of a handler nests too deeply. */
export const checkAnswer = (exit: Exit, success: Schema.Top): void => {
  if (exit._tag === "Failure") checkDepth(exit.error, "its error")
  else if (exit._tag === "Success" && mayNestDeeply(success.ast)) checkDepth(exit.value, "its result")
}

/** Throws if a state nests too deeply in a log of commands. */
export const checkDecodedState = (now: unknown, before: unknown): void => {
  if (!newPartsNestAtMost(now, before, maxStoredDepth)) throw new Error(`its state ${tooDeep}`)
}

/** A state leaves out its tables, since their rows are checked one by one. */
type Scope = "state" | "row"

/** Like `nestsAtMost`, but it skips the parts that an earlier version has at the same level. */
export const changesNestAtMost = (
  now: Stored | undefined,
  before: Stored | undefined,
  levels: number,
  scope: Scope,
): boolean => {
  if (now === before || typeof now !== "object" || now === null) return true
  if (levels === 0) return false
  const fits = (part?: Stored, old?: Stored) => changesNestAtMost(part, old, levels - 1, scope)
  if (isList(now)) {
    const old = isList(before) ? before : []
    return align(now, old).every((from, at) => from >= 0 || fits(now[at], old[at]))
  }
  if (isFields(now)) {
    return Object.keys(now).every((name) => fits(now[name], isFields(before) ? fieldOf(before, name) : undefined))
  }
  if (scope === "state" && now.header.kind === "Table") return true
  let allFit = true
  now.visitDifferences(before instanceof Rows ? now.ifNear(before) : undefined, (_, row, old) => {
    allFit &&= fits(row?.stored, old?.stored)
  })
  return allFit
}

const needsCheck = (ast: SchemaAST.AST, scope: Scope): boolean =>
  scope === "row" ? mayNestDeeply(ast) : reachableFrom(ast).some(isOpenEnded)

/** Refuses what a leader's handlers nest too deeply. Data from older versions still loads and migrates. */
export const withBoundedDepth = (codec: Codec, ast: SchemaAST.AST, scope: Scope): Codec =>
  !needsCheck(ast, scope) ? codec : {
    isMutable: codec.isMutable,
    store: (value, last, context) => {
      const stored = codec.store(value, last, context)
      const isOfHandler = context.lent !== undefined && context.isMigration !== true
      if (isOfHandler && !changesNestAtMost(stored, last?.stored, maxStoredDepth, scope)) throw new NotStorable(tooDeep)
      return stored
    },
    load: (stored, last, context) => codec.load(stored, last, context),
    unknownIn: (stored) => codec.unknownIn?.(stored),
  }
