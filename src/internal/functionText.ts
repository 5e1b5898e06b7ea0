/**
 * Reads the text of a function without a parser: what it says apart from its layout, and which fields it picks.
 *
 * @module
 */
import jsTokens from "js-tokens"

const isLayout = /Comment|WhiteSpace|LineTerminator/

/** Compilers add semicolons, so only one after `return` counts. The name of a property gets a dot, since it may be a keyword too. */
const tokensOf = (source: string): ReadonlyArray<string> =>
  Array.from(jsTokens(source)).filter(({ type }) => !isLayout.test(type)).flatMap(({ type, value }, at, all) => {
    const before = all[at - 1]?.value
    if (value === "." || (value === ";" && before !== "return")) return []
    return before === "." || (before === "?." && type === "IdentifierName") ? `.${value}` : value
  })

// ---------------------------------------------------------------------------------------------------------------------
// Compilers drop needless parentheses. Those are the ones around an expression that binds more tightly than its neighbours.

/** The operators between two operands, from the loosest on. */
const levels = [
  ",",
  "=> ? : = += -= *= /= %= **= <<= >>= >>>= &= |= ^= &&= ||= ??=",
  "??",
  "||",
  "&&",
  "|",
  "^",
  "&",
  "== != === !==",
  "< > <= >= in instanceof",
  "<< >> >>>",
  "+ -",
  "* / %",
  "**",
].map((level) => level.split(" "))

const [comma, unary, chain, member] = [0, levels.length, levels.length + 1, levels.length + 2]

const binaryLevelOf = (token: string): number | undefined => {
  const level = levels.findIndex((operators) => operators.includes(token))
  return level < 0 ? undefined : level
}

const prefixes = new Set(["!", "~", "+", "-", "++", "--", "typeof", "void", "delete", "await"])

/** Any expression but a sequence may follow these. */
const openers = new Set(["(", "[", "{", "}", "...", "return", "throw", "else", "case"])

const opens = (token: string): boolean => /^[([{]$|\$\{$/.test(token)
const closes = (token: string): boolean => /^[)\]]$|^\}/.test(token)

/** Whether a token can be the last one of an operand. */
const endsOperand = (token: string | undefined): boolean =>
  token !== undefined && binaryLevelOf(token) === undefined && !opens(token) &&
  (token === "}" || token === "++" || token === "--" || !(prefixes.has(token) || openers.has(token)))

/** How tightly a token binds, or `undefined` if it is no operator. */
const levelAt = (tokens: ReadonlyArray<string>, at: number): number | undefined => {
  const token = String(tokens[at])
  if (token === "?." || token === "new") return chain
  if (!prefixes.has(token)) return binaryLevelOf(token)
  return endsOperand(tokens[at - 1]) ? binaryLevelOf(token) ?? unary : unary
}

/** The level of the loosest operator that is not within brackets. */
const levelOf = (expression: ReadonlyArray<string>): number => {
  let depth = 0
  let lowest = member
  expression.forEach((token, at) => {
    if (closes(token)) depth--
    if (depth === 0) lowest = Math.min(lowest, levelAt(expression, at) ?? member)
    if (opens(token)) depth++
  })
  return lowest
}

/** The level that an expression needs to stand without parentheses after these tokens. In a call they always stay. */
const neededAfter = (before: ReadonlyArray<string>): number => {
  const last = before.at(-1)
  if (last === undefined || opens(last) || last === "..." || last === "return") return comma + 1
  const level = last === "?." || last === "new" ? undefined : levelAt(before, before.length - 1)
  return level === undefined ? Infinity : level === comma + 1 ? level : level + 1
}

const neededBefore = (next: string | undefined): number => {
  if (next === undefined || closes(next) || next === ":") return comma + 1
  if (next === "?" || next === "=>") return comma + 2
  if (next === "**") return chain
  return /^([.([`]|\?\.|\+\+|--)/.test(next) ? member : binaryLevelOf(next) ?? comma + 1
}

const withoutNeedlessParentheses = (tokens: ReadonlyArray<string>): ReadonlyArray<string> => {
  const kept: Array<string> = []
  const starts: Array<number> = []
  tokens.forEach((token, at) => {
    if (token === "(") starts.push(kept.length)
    const start = token === ")" ? starts.pop() : undefined
    const inner = start === undefined ? [] : kept.slice(start + 1)
    const needed = () => Math.max(neededAfter(kept.slice(0, start)), neededBefore(tokens[at + 1]))
    // Without them, an object would be a block.
    if (start !== undefined && inner.length > 0 && inner[0] !== "{" && levelOf(inner) >= needed()) kept.splice(start, 1)
    else kept.push(token)
  })
  return kept
}

/** The code of a function without comments, layout and needless parentheses. Other code gives another text. */
export const withoutLayout = (source: string): string => withoutNeedlessParentheses(tokensOf(source)).join(" ")

// ---------------------------------------------------------------------------------------------------------------------
// Functions that only pick fields.

/** One field, or a tuple of fields. */
export type Fields = string | ReadonlyArray<string>

const identifier = String.raw`[\p{ID_Continue}$]+`
const flatPattern = String.raw`\{ [\p{ID_Continue}$ ,:]+ \}`
const head = String.raw`(?:function )?(?:(?!async )${identifier} )?\( (${identifier}|${flatPattern}) \)|(${identifier})`
const simpleFunction = new RegExp(String.raw`^(?:${head}) (?:=> )?(?:\{ return ([^{}]+) \}|([^{}]+))$`, "u")
const access = new RegExp(String.raw`^(\S+) (?:\.(${identifier})|\[ ["']([^"'\\]*)["'] \])$`, "u")

/** Finds the field that an expression names, given the parameter of its function. */
const fieldFinder = (parameter: string): (expression: string) => string | undefined => {
  if (!parameter.startsWith("{")) {
    return (expression) => {
      const [, object, name, quoted] = access.exec(expression) ?? []
      return object === parameter ? name ?? quoted : undefined
    }
  }
  const fields = new Map(
    parameter.slice(2, -2).split(" , ").map((one) => {
      const [name, alias = name] = one.split(" : ")
      return [alias, name]
    }),
  )
  return (expression) => fields.get(expression)
}

const pickedIn = (text: string): Fields | undefined => {
  const [, enclosed, bare, returned, body] = simpleFunction.exec(text.replace(/ ,(?= [}\]])/g, "")) ?? []
  const [parameter, result] = [enclosed ?? bare, returned ?? body]
  if (parameter === undefined || result === undefined) return undefined
  const fieldOf = fieldFinder(parameter)
  if (!/^\[ .* \]$/.test(result)) return fieldOf(result)
  const fields = result.slice(2, -2).split(" , ").map(fieldOf)
  return fields.every((field) => field !== undefined) ? fields : undefined
}

/** The fields that a function returns, as `(row) => row.id` and `({ a, b }) => [b, a]` do. `undefined` if it does more. */
export const pickedBy = (source: string): Fields | undefined => pickedIn(withoutLayout(source))

const unpacking = new RegExp(
  String.raw`^(?:${head}) (?:=> )?\{ (?:const|let|var) (${flatPattern}) = (${identifier}) return `,
  "u",
)

/**
 * The fields that a partition key picks. Its argument is never missing, so it may use `?.`. It may also take that apart in a first
 * statement. `pickedBy` cannot learn such forms, since stored fingerprints depend on what it finds.
 */
export const pickedFromKeyBy = (source: string): Fields | undefined => {
  const text = withoutNeedlessParentheses(tokensOf(source).filter((token) => token !== "?.")).join(" ")
  const [start = "", enclosed, bare, pattern, unpacked] = unpacking.exec(text) ?? []
  const unpacksKey = unpacked !== undefined && unpacked === (enclosed ?? bare)
  return pickedIn(unpacksKey ? `( ${pattern} ) => { return ${text.slice(start.length)}` : text)
}

// ---------------------------------------------------------------------------------------------------------------------
// Functions that take the name of a field from a variable, as `(row) => row[field]` does.

/** A function with one of these may not end, or may fail after it has returned. */
const mayRunOn = /^(for|while|do|async)$/

const mayChange = /^(new|delete|\+\+|--|(\*\*|<<|>>>?|&&|\|\||\?\?|[-+*/%&|^])?=)$/

/** Standard functions and methods that change nothing. */
const harmlessCalls = new Set([
  ..."String Number Boolean .map .filter .join .floor .ceil .round .trunc .abs .min .max .getTime".split(" "),
  ...Object.getOwnPropertyNames(String.prototype).map((name) => `.${name}`),
])

/** Whether a function assigns nothing, and calls no code of its program. */
const isHarmless = (tokens: ReadonlyArray<string>): boolean => {
  const parameters = tokens[0] === "(" || tokens[1] === "=>" ? 0 : tokens.indexOf("(")
  return tokens.every((token, at) => {
    const before = tokens[at - 1]
    const followsCallee = at > parameters && (endsOperand(before) || before === "?.") && before !== "if"
    if (followsCallee && /^[(`]/.test(token)) return harmlessCalls.has(String(before))
    return tokens[at - 2] === "const" || !mayChange.test(token)
  })
}

/** Whether it has `value[name]` or `{ [name]: value }`, where the name is no literal. */
const hasComputedName = (tokens: ReadonlyArray<string>): boolean =>
  tokens.some((token, at) => {
    const before = tokens[at - 1]
    const isOfPattern = (before === "{" || before === ",") && tokens[tokens.indexOf("]", at) + 1] === ":"
    const isAccess = endsOperand(before) || before === "?."
    return token === "[" && (isAccess || isOfPattern) && !/^["'\d]/.test(String(tokens[at + 1]))
  })

/** Stands for any value, and reports the name of each field that is read from it, or from those. */
const standIn = (onRead: (name: string) => void): object => {
  const value: object = new Proxy(() => {}, {
    apply: () => value,
    get: (_, name) => {
      if (typeof name === "symbol") return name === Symbol.toPrimitive ? () => 1 : undefined
      onRead(name)
      return value
    },
  })
  return value
}

/**
 * The fields that a function reads, in their order, if it takes a name from a variable. Then only they tell two functions of one
 * factory apart. It runs the function to find them. One that calls other code is stopped at its first read, so that code gets no
 * made-up value.
 */
export const hiddenReadsOf = (fn: object): ReadonlyArray<string> | undefined => {
  const tokens = tokensOf(String(fn))
  const isBound = tokens.join(" ").endsWith("{ [ native code ] }")
  if (typeof fn !== "function" || !(isBound || hasComputedName(tokens))) return undefined
  if (tokens.some((token) => mayRunOn.test(token))) return undefined
  const mayFinish = !isBound && isHarmless(tokens)
  const names: Array<string> = []
  const row = standIn((name) => {
    names.push(name)
    if (!mayFinish) throw new Error("this is no real row")
  })
  try {
    fn(row, row)
  } catch {
    // The names up to here still count.
  }
  return names.length === 0 ? undefined : names
}
