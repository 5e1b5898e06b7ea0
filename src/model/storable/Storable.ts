/**
 * Checks and freezes states that are stored. It rejects a value that its Schema could not store without loss.
 *
 * A state is written to disk long after the call that made it. By then it is too late to report a value that the Schema
 * rejects, and a property that the Schema ignores would be missing after a restart. So each new state is checked as
 * soon as it is made. Parts that it shares with the previous state are skipped.
 *
 * @module
 */
import { Cause, Equal, Exit, Formatter, Hash, Option, Schema, SchemaAST } from "effect"
import { compiled } from "../../internal/compiled.ts"
import { once } from "../../internal/memoize.ts"
import { unshared } from "../../internal/unshared.ts"
import { type Definition, definitionOf } from "../table/Definition.ts"
import { compare } from "../table/Key.ts"
import { TableValue } from "../table/value.ts"
import { kindOf } from "./collections.ts"
import { fieldsOfClass, isAnyJson, sourceOf } from "./declarations.ts"
import {
  freeze,
  isData,
  isObject,
  isPlain,
  NotStorable,
  type Properties,
  type Validate,
  validateElements,
  validateParts,
  validateProperties,
} from "./freeze.ts"
import { hasRival } from "./rivals.ts"

/** Returns false only if the value cannot match the Schema. */
type Fits = (value: unknown) => boolean

/** The literal properties, such as a tag, that distinguish a struct from others. */
const tagsOf = (ast: SchemaAST.Objects): ReadonlyArray<readonly [name: PropertyKey, literal: unknown]> =>
  ast.propertySignatures.flatMap(({ name, type }) =>
    SchemaAST.isLiteral(type) && type.encoding === undefined && !SchemaAST.isOptional(type)
      ? [[name, type.literal]]
      : []
  )

/** Makes a quick test of whether a value may match a Schema. */
export const fitsOf = (ast: SchemaAST.AST): Fits => {
  if (ast.encoding !== undefined) return () => true
  switch (ast._tag) {
    case "Null":
      return (value) => value === null
    case "Undefined":
      return (value) => value === undefined
    case "Literal":
      return (value) => value === ast.literal
    case "String":
    case "TemplateLiteral":
      return (value) => typeof value === "string"
    case "Number":
      return (value) => typeof value === "number"
    case "Boolean":
      return (value) => typeof value === "boolean"
    case "Arrays":
      return Array.isArray
    case "Objects": {
      const tags = tagsOf(ast)
      return (value) => isObject(value) && tags.every(([name, literal]) => Reflect.get(value, name) === literal)
    }
    case "Union": {
      const members = ast.types.map(fitsOf)
      return (value) => members.some((fits) => fits(value))
    }
    default:
      return () => true
  }
}

const validTables = new WeakSet<TableValue>()

/** Notes that all rows of a table have passed their check. */
export const noteValidated = (table: TableValue): void => void validTables.add(table)

/**
 * Checks the new rows that differ from those of the previous version. Rows from a replica's store are checked when they are
 * read. A handler that runs on a copy of the state can change a row in place, and then its keys may no longer match.
 */
const validateRows = (now: TableValue, before: unknown, validate: Validate): void => {
  const { definition, rows } = now
  const known = before instanceof TableValue && before.definition === definition ? before : undefined
  if (rows.isStored || (known === undefined && validTables.has(now))) return
  let isInOrder = known === undefined || !now.wasChangedInPlace
  rows.visitDifferences(rows.ifNear(known?.rows), (key, row, last) => {
    if (row === undefined || row.data !== undefined || row.value === last?.value) return
    try {
      validate(row.value, last?.value)
    } catch (error) {
      throw error instanceof NotStorable ? error.within(key) : error
    }
    isInOrder &&= known === undefined ||
      (compare(definition.keyOf(row.value), key) === 0 && definition.mismatchesOf(row, row.value).length === 0)
  })
  if (isInOrder) return
  throw new NotStorable("has a row that was changed in place, which its indexes cannot follow; set a new row instead")
}

/** The tables in a value and in the structs and classes within it, each with the names that lead to it. */
export function* tablesIn(
  value: unknown,
  path: ReadonlyArray<string> = [],
  seen: Set<object> = new Set(),
): Generator<readonly [path: ReadonlyArray<string>, table: TableValue]> {
  if (value instanceof TableValue) yield [path, value]
  else if (isObject(value) && (isPlain(value) || isData(value)) && !seen.has(value)) {
    // An instance of a class may refer to itself in properties that are not stored.
    seen.add(value)
    for (const [name, part] of Object.entries(value)) if (isObject(part)) yield* tablesIn(part, [...path, name], seen)
  }
}

/** The part of a state to which these names lead, or `undefined`. */
export const partAt = (state: unknown, path: ReadonlyArray<string>): unknown => {
  let part = state
  for (const name of path) part = isObject(part) ? part[name] : undefined
  return part
}

// ---------------------------------------------------------------------------------------------------------------------
// The check of each kind of Schema.

const schemaOf = (ast: SchemaAST.AST): Schema.Codec<unknown, unknown> => compiled(Schema.make(ast))

/** Counts the values inside `value` up to `max`. Returns how many of `max` are left, and stops at 0 or at a table. */
const countOff = (value: unknown, max: number): number => {
  if (value instanceof TableValue) return 0
  let left = max - 1
  if (typeof value !== "object" || value === null) return left
  for (const name in value) {
    if (left <= 0) return 0
    left = countOff(Reflect.get(value, name), left)
  }
  return left
}

/** Formats a value briefly. The cost does not depend on its size. */
const shown = (value: unknown): string => {
  if (countOff(value, 1000) === 0) return "a large value"
  const text = Formatter.format(value)
  return text.length > 100 ? `${text.slice(0, 100)}…` : text
}

const refusal = (value: unknown, expected: string): NotStorable =>
  new NotStorable(
    `is ${shown(value)}, which its Schema refuses (${expected}); return another value, or change the Schema`,
  )

/** Whether the stack has overflowed. If that happens within one of Effect's parsers, it wraps the error. */
const isOverflow = (error: unknown): boolean =>
  Cause.isCause(error) ? isOverflow(Cause.squash(error)) : error instanceof Error &&
    (error instanceof RangeError && /call stack/.test(error.message) || isOverflow(error.cause))

const refused = (value: unknown, cause: Cause.Cause<unknown>): Error =>
  isOverflow(cause)
    ? new Error("the stack has overflowed", { cause })
    : refusal(value, Cause.prettyErrors(cause)[0]?.message.split("\n")[0] ?? "")

/** Converts a value as writing and parsing JSON text would. */
const inText = (json: unknown): unknown => typeof json === "object" ? JSON.parse(JSON.stringify(json)) : json

const validateString: Validate = (now) => {
  if (typeof now === "string") return now
  throw refusal(now, "Expected string")
}

/** Detaches each checked string from its source. A log of write sets does that when it encodes them. */
const unsharing = (validate: Validate): Validate => (now, before) =>
  validate(typeof now === "string" ? unshared(now) : now, before)

/** Whether a value stands for none. Each of these gets the same verdict every time. */
export const isBlank = (value: unknown): boolean => value === undefined || value === null || value === Option.none()

/** Checks each blank value only once. */
const sparingBlanks = (validate: Validate): Validate => {
  const passed = new Set<unknown>()
  return (now, before) => {
    if (!isBlank(now)) return validate(now, before)
    if (!passed.has(now)) passed.add(validate(now, before))
    return now
  }
}

/** Checks a value by encoding it, decoding it and comparing the result. */
const roundTripOf = (ast: SchemaAST.AST): Validate => {
  const codec = compiled(Schema.toCodecJson(schemaOf(ast)))
  const encode = Schema.encodeUnknownExit(codec)
  const decode = Schema.decodeUnknownExit(codec)
  return sparingBlanks((now) => {
    const written = encode(now)
    if (Exit.isFailure(written)) throw refused(now, written.cause)
    const read = decode(inText(written.value))
    if (Exit.isFailure(read)) throw refused(now, read.cause)
    if (!Equal.equals(read.value, now)) {
      throw new NotStorable(`is ${shown(now)}, but its Schema would store ${shown(read.value)}; change the Schema`)
    }
    // JSON has no -0.
    return now === 0 ? 0 : freeze(now)
  })
}

/** Spares most values without parts the round trip, which would give the same result. */
const primitive = (ast: SchemaAST.AST): Validate => {
  const is = Schema.is(schemaOf(ast))
  const roundTrip = roundTripOf(ast)
  return (now, before) =>
    (typeof now !== "number" || Number.isFinite(now)) && is(now) ? now === 0 ? 0 : now : roundTrip(now, before)
}

/** Whether a Schema stores a `Date` in Effect's own way, which loses nothing. */
const isOfDates = ({ annotations }: SchemaAST.AST): boolean =>
  annotations?.["toCodecJson"] === Schema.Date.ast.annotations?.["toCodecJson"]

/** A subclass or an added property could change how a date is written or compared. */
const isPlainDate = (value: unknown): boolean =>
  value instanceof Date && Object.getPrototypeOf(value) === Date.prototype &&
  value.getTime === Date.prototype.getTime &&
  value.toISOString === Date.prototype.toISOString && !Equal.isEqual(value) && !Hash.isHash(value)

/** Spares most dates the round trip too. */
const date = (ast: SchemaAST.AST): Validate => {
  const is = Schema.is(schemaOf(ast))
  const roundTrip = roundTripOf(ast)
  return (now, before) => isPlainDate(now) && is(now) ? freeze(now) : roundTrip(now, before)
}

const validateJson: Validate = (now, before) => {
  if (Array.isArray(now)) validateElements(now, before, validateJson)
  else if (isObject(now) && isPlain(now)) validateProperties(now, before, () => validateJson)
  else if (
    typeof now === "number"
      ? !Number.isFinite(now)
      : typeof now !== "string" && typeof now !== "boolean" && now !== null
  ) {
    throw refusal(now, "Expected JSON value")
  }
  return now === 0 ? 0 : now
}

const wouldBeLost = "is not in the Schema and would be lost; add it to the Schema, or remove it"

const lost: Validate = (now) => {
  if (now === undefined) return now
  throw new NotStorable(wouldBeLost)
}

/** An instance of a class may have more properties than its fields. It is rebuilt from the fields alone. */
const ignored: Validate = (now) => now

/** Whether an object keeps its content in properties, unlike a Map or a Date. */
const isOrdinary = (value: object): boolean =>
  isPlain(value) || /^\[object (Object|Error)\]$/.test(Object.prototype.toString.call(value))

/** The object without a prototype, so that it has no inherited property such as "constructor". */
const bare = (value: Properties): Properties =>
  Reflect.setPrototypeOf(value, null) ? value : Object.assign(Object.create(null), value)

/**
 * Returns a test for the keys that a record may have. It accepts keys that fail a check, since Effect would drop them
 * silently.
 */
const keyTestOf = (parameter: SchemaAST.AST): ((key: string) => boolean) | undefined => {
  if (parameter.encoding !== undefined) return
  if (SchemaAST.isString(parameter)) return () => true
  return SchemaAST.isTemplateLiteral(parameter) ? Schema.is(schemaOf(parameter)) : undefined
}

/** Runs the checks of a whole object, array or collection. */
const checking = ({ checks }: SchemaAST.AST): (now: unknown) => void => {
  if (checks === undefined) return () => {}
  const admit = Schema.decodeUnknownExit(schemaOf(new SchemaAST.Unknown(undefined, checks)))
  return (now) => {
    const exit = admit(now)
    if (Exit.isFailure(exit)) throw refused(now, exit.cause)
  }
}

const json = (ast: SchemaAST.AST): Validate => {
  const check = checking(ast)
  return (now, before) => {
    check(now)
    return validateJson(now, before)
  }
}

/** A value with a custom transformation in its Schema is checked as a whole if it has fewer parts than this. */
const fewParts = 256

/** Whether a value of this Schema has another type in JSON. */
const changesType = (value: unknown, ast: SchemaAST.AST): boolean =>
  ast.encoding !== undefined || typeof value === "bigint" || (typeof value === "number" && !Number.isFinite(value)) ||
  (isObject(value) && !isPlain(value) && !Array.isArray(value))

const hasTable = (value: unknown): boolean => !tablesIn(value).next().done

interface Options {
  readonly bareRecords?: boolean
  /**
   * Refuses a `None` that is stored as a missing key, and takes a collection that is decoded from its own element for a class.
   * Old log entries depend on both.
   */
  readonly isForCommands?: boolean
  /** Accepts a value that another member of its union would read, for a caller that stores its type too. */
  readonly namesTypes?: boolean
  /**
   * For a value that was just decoded, and so needs no round trip. `Equal` would remember the hashes of its parts, which a change in
   * place makes wrong.
   */
  readonly isDecoded?: boolean
}

/** Builds the check of each part of a Schema, and remembers it. */
class Compiler {
  private readonly options: Options
  private readonly known = new Map<SchemaAST.AST, Validate>()

  constructor(options: Options) {
    this.options = options
  }

  validatorOf(ast: SchemaAST.AST): Validate {
    const validate = this.known.get(ast) ?? this.make(ast)
    this.known.set(ast, validate)
    return validate
  }

  private make(ast: SchemaAST.AST): Validate {
    if (hasUncheckedMark(ast)) return (now) => now
    const definition = definitionOf(ast)
    if (definition !== undefined) return this.table(ast, definition)
    if (ast.encoding !== undefined) return this.transformed(ast)
    switch (ast._tag) {
      case "String": {
        const validate = ast.checks === undefined ? validateString : primitive(ast)
        return this.options.isForCommands === true ? unsharing(validate) : validate
      }
      case "Number":
      case "Boolean":
      case "Null":
      case "Undefined":
      case "Literal":
      case "Enum":
      case "BigInt":
        return primitive(ast)
      case "Any":
        return (now) => now
      case "Unknown":
        return json(ast)
      case "Objects":
        return this.object(ast, lost) ?? this.roundTripOf(ast)
      case "Arrays":
        return this.array(ast) ?? this.roundTripOf(ast)
      case "Union":
        return this.union(ast)
      case "Declaration":
        if (isOfDates(ast)) return date(ast)
        return isAnyJson(ast) ? json(ast) : this.collection(ast) ?? this.roundTripOf(ast)
      case "Suspend": {
        let validate: Validate | undefined
        return (now, before) => (validate ??= this.validatorOf(ast.thunk()))(now, before)
      }
      default:
        return this.roundTripOf(ast)
    }
  }

  private roundTripOf(ast: SchemaAST.AST): Validate {
    return this.options.isDecoded === true ? (now) => freeze(now) : roundTripOf(ast)
  }

  private transformed(ast: SchemaAST.AST): Validate {
    const roundTrip = this.roundTripOf(ast)
    const source = this.options.isForCommands === true ? sourceOf(ast) : fieldsOfClass(ast)
    if (source !== undefined) {
      const isInstance = Schema.is(schemaOf(SchemaAST.toType(ast)))
      const validate = SchemaAST.isObjects(source) && this.object(source, ignored) || roundTrip
      return (now, before) => isInstance(now) ? validate(now, before) : roundTrip(now, before)
    }
    let validate: Validate | undefined
    return (now, before) =>
      countOff(now, fewParts) > 0
        ? roundTrip(now, before)
        : (validate ??= this.validatorOf(SchemaAST.toType(ast)))(now, before)
  }

  /** Checks an object. `unnamed` handles the properties that its Schema does not name. */
  private object(ast: SchemaAST.Objects, unnamed: Validate): Validate | undefined {
    const { encodingChecks, indexSignatures: [index, ...others], propertySignatures } = ast
    if (
      encodingChecks !== undefined || others.length > 0 ||
      propertySignatures.some(({ name }) => typeof name === "symbol")
    ) return
    const isKey = index === undefined ? () => false : keyTestOf(index.parameter)
    if (isKey === undefined) return
    const fields = new Map(propertySignatures.map((field) => [field.name, this.field(field)]))
    const required = propertySignatures.filter(({ type }) => !SchemaAST.isOptional(type)).map(({ name }) => name)
    const other = index === undefined ? unnamed : this.validatorOf(index.type)
    const validatorOf = (name: string) => fields.get(name) ?? (isKey(name) ? other : unnamed)
    const dropsPrototype = this.options.bareRecords === true && fields.size === 0 && index !== undefined
    const check = checking(ast)
    return (now, before) => {
      if (!isObject(now) || !isOrdinary(now)) {
        throw refusal(now, "Expected object")
      }
      const [symbol] = isPlain(now) ? Object.getOwnPropertySymbols(now) : []
      if (symbol !== undefined) throw new NotStorable(wouldBeLost, [symbol])
      const missing = required.find((name) => !(name in now))
      if (missing !== undefined) throw new NotStorable("is missing, but the Schema requires it", [missing])
      const validated = dropsPrototype && isPlain(now) ? bare(now) : now
      check(validated)
      validateProperties(validated, before, validatorOf)
      return validated
    }
  }

  /** `Schema.OptionFromOptionalKey` stores `None` by leaving out its key, which only a struct can do. */
  private field(field: SchemaAST.PropertySignature): Validate {
    const validate = this.validatorOf(field.type)
    if (field.type.encoding === undefined || this.options.isForCommands === true) return validate
    const roundTripAlone = once(() => this.roundTripOf(new SchemaAST.Objects([field], [])))
    const validateNone = sparingBlanks((now) => {
      roundTripAlone()({ [field.name]: now }, undefined)
      return now
    })
    return (now, before) => (Option.isOption(now) && Option.isNone(now) ? validateNone : validate)(now, before)
  }

  private array(ast: SchemaAST.Arrays): Validate | undefined {
    const { elements, encodingChecks, rest: [element, ...others] } = ast
    if (encodingChecks !== undefined || elements.length > 0 || element === undefined || others.length > 0) return
    const validate = this.validatorOf(element)
    const check = checking(ast)
    return (now, before) => {
      if (!Array.isArray(now)) throw refusal(now, "Expected array")
      check(now)
      validateElements(now, before, validate)
      return now
    }
  }

  private union(ast: SchemaAST.Union): Validate {
    const mindsRivals = this.options.namesTypes !== true
    const members = ast.types.map((type) => {
      let isRivalled: boolean | undefined
      return {
        fits: fitsOf(type),
        is: Schema.is(schemaOf(SchemaAST.toType(type))),
        mayBeMistaken: (value: unknown) =>
          mindsRivals && changesType(value, type) && (isRivalled ??= !hasUncheckedMark(type) && hasRival(type, ast)),
        validate: this.validatorOf(type),
      }
    })
    const check = checking(ast)
    const roundTrip = this.roundTripOf(ast)
    return (now, before) => {
      const fitting = members.filter(({ fits }) => fits(now))
      const isClear = fitting.length === 1 && ast.checks === undefined && !fitting.some((one) => one.mayBeMistaken(now))
      // A round trip would visit all rows of a table. The first member that matches is the one that stores the value.
      const member = isClear ? fitting[0] : hasTable(now) ? fitting.find(({ is }) => is(now)) : undefined
      if (member === undefined) return roundTrip(now, before)
      check(now)
      const isSameMember = isClear ? member.fits(before) : members.find(({ is }) => is(before)) === member
      return member.validate(now, isSameMember ? before : undefined)
    }
  }

  private table(ast: SchemaAST.AST, definition: Definition): Validate {
    const check = checking(ast)
    const validate = this.validatorOf(definition.row)
    return (now, before) => {
      if (!(now instanceof TableValue) || now.definition !== definition) {
        throw new NotStorable(
          "is not a table of its Schema; make it with Table.empty or Table.fromIterable of that Schema. " +
            'To move it in a migration, use one and the same Table.schema in "from" and "to"',
        )
      }
      check(now)
      validateRows(now, before, validate)
      return now
    }
  }

  private collection(ast: SchemaAST.Declaration): Validate | undefined {
    const kind = kindOf(ast)
    const [key, value = key] = ast.typeParameters
    if (kind === undefined || key === undefined || value === undefined) return
    const validateKey = this.validatorOf(key)
    const validateValue = this.validatorOf(value)
    const check = checking(ast)
    return (now, before) => {
      if (!isObject(now) || !kind.is(now)) throw refusal(now, "Expected another collection")
      check(now)
      validateParts(now, before, kind, validateKey, validateValue)
      return now
    }
  }
}

/**
 * Marks a Schema that needs no check: its author promises that it stores every value without loss, and that nobody
 * mutates the values.
 */
const uncheckedMark = "~synod/model/storable"

const hasUncheckedMark = (ast: SchemaAST.AST): boolean => SchemaAST.resolveAt(uncheckedMark)(ast) === true

export const isUnchecked = ({ ast }: Schema.Constraint): boolean => hasUncheckedMark(ast)

/**
 * The annotation for a Schema that stores every value without loss, and whose values nobody mutates or cuts from a much longer
 * string. They are not checked.
 */
export const unchecked: { readonly [uncheckedMark]: true } = { [uncheckedMark]: true }

/**
 * Makes a function that checks and freezes a new value, given the previous one. It throws a `NotStorable` if the Schema
 * would lose part of the value. With `bareRecords`, records have no prototype, so they contain only the keys that were
 * set.
 */
export const make = <A>(
  schema: Schema.Codec<A, unknown>,
  options: Options = {},
): (now: A, before?: A) => A => {
  const validate = new Compiler(options).validatorOf(schema.ast)
  return (now, before) => {
    try {
      // The result is the value itself, or another value of the same Schema.
      return validate(now, before) as A
    } catch (error) {
      if (!(error instanceof RangeError || isOverflow(error))) throw error
      throw new NotStorable("contains itself, or is nested too deeply; return a state that JSON can hold")
    }
  }
}
