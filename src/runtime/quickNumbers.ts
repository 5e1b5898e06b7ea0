/**
 * Speeds up the checks of ids, slots and counters. Effect takes eleven calls to check a `Schema.Natural`, and one request
 * passes dozens of those.
 *
 * @module
 */
import { Equal, Schema, SchemaAST } from "effect"
import { memoize } from "effect/Function"

type AST = SchemaAST.AST
type Check = SchemaAST.Check<number>

const representationOf = ({ annotations }: Check): unknown => annotations?.["representation"]

const passedByNaturals = [Schema.isFinite(), Schema.isInt(), Schema.isGreaterThanOrEqualTo(0)].map(representationOf)

const passesNaturals = (check: Check): check is SchemaAST.Filter<number> =>
  check._tag === "Filter" && passedByNaturals.some(Equal.equals(representationOf(check)))

const ofNumber = (ast: SchemaAST.Number): AST => {
  const { annotations, context } = ast
  const checks: ReadonlyArray<Check> | undefined = ast.checks
  if (checks === undefined || !checks.every(passesNaturals)) return ast
  const all = new SchemaAST.Filter<number>((value, self, options) => {
    if (Number.isSafeInteger(value) && value >= 0) return undefined
    for (const { run } of checks) {
      const issue = run(value, self, options)
      if (issue !== undefined) return issue
    }
  })
  return new SchemaAST.Number(annotations, [all], undefined, context)
}

const ofProperty = ({ name, type }: SchemaAST.PropertySignature): SchemaAST.PropertySignature =>
  new SchemaAST.PropertySignature(name, withQuickNumbers(type))

const rebuild = (ast: AST): AST => {
  const { annotations, checks, context, encoding } = ast
  if (encoding !== undefined) return ast
  const common = [annotations, checks, encoding, context] as const
  switch (ast._tag) {
    case "Number":
      return ofNumber(ast)
    case "Arrays": {
      const elements = ast.elements.map(withQuickNumbers)
      const rest = ast.rest.map(withQuickNumbers)
      return new SchemaAST.Arrays(ast.isMutable, elements, rest, ...common, ast.encodingChecks)
    }
    case "Objects": {
      const properties = ast.propertySignatures.map(ofProperty)
      return new SchemaAST.Objects(properties, ast.indexSignatures, ...common, ast.encodingChecks)
    }
    case "Union":
      return new SchemaAST.Union(ast.types.map(withQuickNumbers), ast.options, ...common, ast.encodingChecks)
    default:
      return ast
  }
}

/** A Schema that accepts the same values. Its errors say less, so nobody should see them. Each is made once, and so compiled once. */
export const withQuickNumbers: (ast: AST) => AST = memoize(rebuild)
