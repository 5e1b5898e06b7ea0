/**
 * Finds the variables that a function takes from outside itself, and replaces them. Only V8's inspector can see those.
 *
 * @module
 */
import type { Runtime, Session } from "node:inspector"
import { Result } from "effect"
import { builtin } from "./builtin.ts"
import { violated } from "./invariant.ts"

/** V8 answers at once. Deno 2.9.6 defers that answer by a tick, for which a simulated world cannot wait. */
const answerOf = <A>(post: (take: (error: Error | null, answer: A) => void) => void): A => {
  const answers: Array<Result.Result<A, Error>> = []
  const process = builtin("node:process")
  const [{ nextTick }, deferred] = [process, new Array<() => void>()]
  process.nextTick = (task) => void deferred.push(() => task())
  try {
    post((error, answer) => answers.push(error === null ? Result.succeed(answer) : Result.fail(error)))
  } finally {
    process.nextTick = nextTick
  }
  for (const task of deferred) task()
  return Result.getOrThrow(answers[0] ?? violated("the inspector has not answered"))
}

const idOf = (object: Runtime.RemoteObject | undefined): string => object?.objectId ?? violated("it has no scopes")

/** Values pass to and from the inspector through this global, which exists only during the call. */
const mailbox = "@synod/synod/closure"

const readScopes = (session: Session): void => {
  const expression = `globalThis["${mailbox}"].fn`
  const { result } = answerOf<Runtime.EvaluateReturnType>((take) =>
    session.post("Runtime.evaluate", { expression }, take)
  )
  const { internalProperties } = answerOf<Runtime.GetPropertiesReturnType>((take) =>
    session.post("Runtime.getProperties", { objectId: idOf(result), ownProperties: true }, take)
  )
  const objectId = idOf(internalProperties?.find(({ name }) => name === "[[Scopes]]")?.value)
  const functionDeclaration = `function () { globalThis["${mailbox}"].scopes = Array.from(this, (one) => one.object) }`
  answerOf((take) => session.post("Runtime.callFunctionOn", { objectId, functionDeclaration }, take))
}

/** The variables around a function, from the innermost scope on, and without the global one. */
const scopesOf = (fn: unknown): ReadonlyArray<Readonly<Record<string, unknown>>> => {
  const [session, passed] = [new (builtin("node:inspector").Session)(), { fn, scopes: [] }]
  session.connect()
  Reflect.set(globalThis, mailbox, passed)
  try {
    readScopes(session)
    return passed.scopes.slice(0, -1)
  } finally {
    Reflect.deleteProperty(globalThis, mailbox)
    session.disconnect()
  }
}

/** Whether a word can name a variable. */
const isName = (word: string): boolean => Result.isSuccess(Result.try(() => new Function(`let ${word}`)))

/** V8 keeps only the variables that a function uses. So a copy within a scope of all its words shows them, and never runs. */
const freeNamesIn = (source: string): ReadonlyArray<string> => {
  const names = [...new Set(source.match(/[\p{ID_Continue}$]+/gu))].filter(isName)
  const copyOf = (code: string): unknown =>
    new Function(`${names.map((name) => `var ${name};`).join("")} return () => (${code})`)()
  // A method is valid only within an object.
  const scopes = scopesOf(Result.getOrElse(Result.try(() => copyOf(source)), () => copyOf(`{${source}}`)))
  return names.filter((name) => scopes.some((scope) => Object.hasOwn(scope, name)))
}

/** The globals that a function uses, and its other outer variables with their values. Throws if it has no source. */
export const closureOf = (fn: object): { globals: ReadonlyArray<string>; values: ReadonlyMap<string, unknown> } => {
  const [names, scopes] = [freeNamesIn(String(fn)), scopesOf(fn)]
  const values = new Map(names.flatMap((name) => {
    const scope = scopes.find((one) => Object.hasOwn(one, name))
    return scope === undefined ? [] : [[name, scope[name]] as const]
  }))
  return { globals: names.filter((name) => !values.has(name)), values }
}

/** A copy of a function whose outer variables are these constants. */
export const withConstants = (
  fn: object,
  constants: ReadonlyMap<string, unknown>,
): (...args: Array<unknown>) => unknown => {
  const head = `"use strict"; const [${[...constants.keys()].join()}] = arguments`
  const copyOf = (code: string) => new Function(`${head}; return ${code}`)(...constants.values())
  return Result.getOrElse(Result.try(() => copyOf(`(${fn})`)), () => copyOf(`Object.values({${fn}})[0]`))
}
