/**
 * Finds the Schemas that decode any input in a time proportional to its length. They need no time limit, which would cost more
 * than the decoding.
 *
 * @module
 */
import { Predicate, type SchemaAST } from "effect"
import { memoize } from "effect/Function"
import { isAnyJson } from "../../../model/storable/declarations.ts"
import { partAt } from "../../../model/storable/Storable.ts"
import { reachableFrom } from "./schemaParts.ts"

/** Effect's checks of sizes, ranges and fixed formats. */
const quickChecks = /^effect\/schema\/is(Min|Max|Between|Greater|Less|Int$|Finite$|UUID$|ULID$)/

/** One class of characters, repeated from the start to the end. */
const simplePattern = /^\^(\\[dw]|\[[^\\\]]+\])([*+]|\{[\d,]+\})\$$/

const isQuickCheck = (check: SchemaAST.Check<unknown>): boolean => {
  if (check._tag === "FilterGroup") return check.checks.every(isQuickCheck)
  const id = partAt(check.annotations, ["representation", "id"])
  if (id !== "effect/schema/isPattern") return Predicate.isString(id) && quickChecks.test(id)
  return simplePattern.test(String(partAt(check.annotations, ["representation", "payload", "source"])))
}

const isQuickPart = (part: SchemaAST.AST): boolean => {
  if (part.encoding !== undefined || part.checks?.every(isQuickCheck) === false) return false
  if ("encodingChecks" in part && part.encodingChecks !== undefined) return false
  if (part._tag === "Objects") return part.indexSignatures.every(({ parameter }) => isSurelyQuick(parameter))
  return part._tag === "Declaration" ? isAnyJson(part) : part._tag !== "Suspend" && part._tag !== "TemplateLiteral"
}

/** Whether decoding runs neither a function of the Schema's author, nor a pattern that may backtrack. */
export const isSurelyQuick: (ast: SchemaAST.AST) => boolean = memoize((ast) => reachableFrom(ast).every(isQuickPart))
