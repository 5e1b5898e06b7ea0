/**
 * Compares two types. The compiler says whether one can stand for the other. It overlooks the loss of an optional member or
 * parameter, so those are compared by name, also where the flow is `neither`.
 */
import ts from "typescript"
import { both, type Flow, into, neither, out, whole } from "./flow.ts"

/** A break: where it is, and what is wrong there. */
export type Break = readonly [place: string, fault: string]

/** Two parts of the checker that its declarations leave out. */
interface Checker extends ts.TypeChecker {
  createSignature(declaration: undefined, ...parts: ReadonlyArray<unknown>): ts.Signature
  createAnonymousType(symbol: undefined, members: Map<never, never>, ...lists: ReadonlyArray<unknown>): ts.Type
}

type Signature = ts.Signature & { readonly minArgumentCount: number; readonly flags: number }

/** Below this depth the compiler judges alone, since types can be recursive. */
const maxDepth = 6

const isOptional = ({ flags }: ts.Symbol) => (flags & ts.SymbolFlags.Optional) !== 0

const targetOf = (type: ts.Type): unknown =>
  isObject(type) && (type as ts.ObjectType).objectFlags & ts.ObjectFlags.Reference
    ? (type as ts.TypeReference).target
    : undefined

const alternativesOf = (type: ts.Type) => type.isUnion() ? type.types : [type]

const isObject = (type: ts.Type): boolean =>
  type.isIntersection() ? type.types.every(isObject) : (type.flags & ts.TypeFlags.Object) !== 0

const isClass = (type: ts.Type) => ((type.getSymbol()?.flags ?? 0) & ts.SymbolFlags.Class) !== 0

const isSchema = (type: ts.Type) => ["Type", "Encoded", "ast"].every((name) => type.getProperty(name) !== undefined)

/** Effect's descriptions of data and procedures are invariant, so the compiler would refuse any addition to them. */
const isDescription = (type: ts.Type) =>
  alternativesOf(type).every((one) => isSchema(one) || /^Rpc(Group)?$/.test(one.getSymbol()?.name ?? ""))

export class Differences {
  readonly #checker: Checker

  constructor(checker: ts.TypeChecker) {
    this.#checker = checker as Checker
  }

  *of(was: ts.Type, is: ts.Type, flow: Flow, place: string, depth = 0): Generator<Break> {
    if (was === is || depth > maxDepth + 2) return
    if (isSchema(was) && isSchema(is) && !isClass(was)) {
      yield* this.#schemas(was, is, flow, place, depth)
    } else if (targetOf(was) !== undefined && targetOf(was) === targetOf(is)) {
      yield* this.#instances(was, is, flow, place, depth)
    } else if (
      isObject(was) && isObject(is) && depth < maxDepth && ![was, is].some((it) => this.#checker.isArrayLikeType(it))
    ) {
      yield* this.#members(was, is, flow, place, depth)
      yield* this.#signatures(was, is, flow, place, depth)
    } else {
      yield* this.#alternatives(was, is, flow, place, depth)
    }
  }

  #typeOf(symbol: ts.Symbol | undefined): ts.Type {
    return this.#checker.getTypeOfSymbol(symbol!)
  }

  #fits(from: ts.Type, to: ts.Type): boolean {
    return this.#checker.isTypeAssignableTo(from, to)
  }

  *#assignable(was: ts.Type, is: ts.Type, flow: Flow, place: string): Generator<Break> {
    const change = () => `${this.#checker.typeToString(is)} in place of ${this.#checker.typeToString(was)}`
    if (flow & out && (!this.#fits(is, was) || is.flags & ts.TypeFlags.Any)) yield [place, `promises less: ${change()}`]
    if (flow & into && !this.#fits(was, is)) yield [place, `accepts less: ${change()}`]
  }

  /** Users both decode with a Schema and make its values. */
  *#schemas(was: ts.Type, is: ts.Type, flow: Flow, place: string, depth: number): Generator<Break> {
    const lost = was.getProperties().find(({ escapedName }) =>
      !is.getProperties().some((it) => it.escapedName === escapedName)
    )
    if (lost !== undefined) return yield [`${place}.${lost.name}`, "is gone"]
    for (const side of ["Type", "Encoded"]) {
      const [before, now] = [this.#typeOf(was.getProperty(side)), this.#typeOf(is.getProperty(side))]
      const found = before.flags & ts.TypeFlags.Unknown ? [] : [...this.of(before, now, flow && both, place, depth + 1)]
      if (found.length > 0) return yield* found
    }
  }

  /** Two instances of one generic type. */
  *#instances(was: ts.Type, is: ts.Type, flow: Flow, place: string, depth: number): Generator<Break> {
    const [before, now] = [was, is].map((type) => this.#checker.getTypeArguments(type as ts.TypeReference))
    const changed = before!.flatMap((one, index) => one === now![index] ? [] : [[one, now![index]!] as const])
    const isDescribed = changed.flat().every(isDescription)
    if (!isDescribed) yield* this.#assignable(was, is, flow, place)
    for (const [one, other] of changed) yield* this.of(one, other, isDescribed ? flow : neither, place, depth + 1)
  }

  #tagOf(type: ts.Type): string | undefined {
    const member = type.getProperty("_tag")
    const tag = member && this.#typeOf(member)
    return tag?.isStringLiteral() ? tag.value : undefined
  }

  *#alternatives(was: ts.Type, is: ts.Type, flow: Flow, place: string, depth: number): Generator<Break> {
    const isDescribed = isDescription(was) && isDescription(is)
    if (!isDescribed) yield* this.#assignable(was, is, flow, place)
    const [before, now] = [alternativesOf(was), alternativesOf(is)]
    const added = now.filter((one) => !before.includes(one))
    for (const one of before.filter((one) => !now.includes(one))) {
      const tag = this.#tagOf(one)
      const alike = added.filter((other) => isObject(one) && isObject(other) && this.#tagOf(other) === tag)
      const inner = tag === undefined ? place : `${place}.${tag}`
      // A program that names an alternative no longer compiles without it.
      if (alike.length === 0 && (tag !== undefined || isDescribed) && !this.#fits(one, is)) yield [inner, "is gone"]
      if (one.isLiteral() && depth === 0 && !this.#fits(one, is)) yield [`${place}.${one.value}`, "is gone"]
      if (one === was && alike.includes(is)) continue
      const outcomes = alike.map((other) => [...this.of(one, other, isDescribed ? flow : neither, inner, depth + 1)])
      yield* outcomes.toSorted((a, b) => a.length - b.length)[0] ?? []
    }
  }

  *#members(was: ts.Type, is: ts.Type, flow: Flow, place: string, depth: number): Generator<Break> {
    const [before, now] = [was, is].map((type) =>
      new Map(
        type.getProperties().filter(({ name }) => !/^(#|prototype$)/.test(name)).map((it) => [it.escapedName, it]),
      )
    )
    const placeOf = (member: ts.Symbol) => `${place}.${this.#checker.symbolToString(member).replaceAll('"', "")}`
    for (const [name, member] of before!) {
      const other = now!.get(name)
      if (other === undefined) {
        yield [placeOf(member), "is gone"]
      } else if (isOptional(member) !== isOptional(other) && flow & (isOptional(other) ? out : into)) {
        yield [placeOf(member), isOptional(other) ? "has become optional" : "has become required"]
      } else {
        yield* this.of(this.#typeOf(member), this.#typeOf(other), flow, placeOf(member), depth + 1)
      }
    }
    for (const [name, member] of now!) {
      if (flow & (depth === 0 ? whole : into) && !before!.has(name) && !isOptional(member)) {
        yield [placeOf(member), "is new and required"]
      }
    }
    for (const { keyType, type } of this.#checker.getIndexInfosOfType(was)) {
      const other = this.#checker.getIndexInfosOfType(is).find((info) => info.keyType === keyType)
      yield* other === undefined
        ? [[`${place}[]`, "is gone"] as const]
        : this.of(type, other.type, flow, `${place}[]`, depth + 1)
    }
  }

  /** A signature as a function of its own. As an overload it would lose its type parameters, and as a method its strictness. */
  #alone(signature: ts.Signature): ts.Type {
    const { flags, minArgumentCount, parameters, thisParameter, typeParameters } = signature as Signature
    const result = [signature.getReturnType(), this.#checker.getTypePredicateOfSignature(signature)]
    const copy = this.#checker
      .createSignature(undefined, typeParameters, thisParameter, parameters, ...result, minArgumentCount, flags)
    return this.#checker.createAnonymousType(undefined, new Map<never, never>(), [copy], [], [])
  }

  *#signature(was: ts.Signature, is: ts.Signature, flow: Flow, place: string, depth: number): Generator<Break> {
    const [before, now] = [was as Signature, is as Signature]
    const takesRest = is.getDeclaration()?.parameters.at(-1)?.dotDotDotToken !== undefined
    if (is.parameters.length < was.parameters.length && !takesRest) return yield [place, "has lost a parameter"]
    if (flow & out && now.minArgumentCount > before.minArgumentCount) return yield [place, "needs another argument"]
    const counts = ({ typeParameters = [] }: ts.Signature) =>
      [typeParameters.filter((one) => one.getDefault() === undefined).length, typeParameters.length] as const
    const [[leastBefore, mostBefore], [least, most]] = [counts(was), counts(is)]
    if (mostBefore > 0 && (most < mostBefore || least > leastBefore)) return yield [place, "takes other type arguments"]
    const [one, other] = [this.#alone(was), this.#alone(is)]
    const isLoose = is.getReturnType().flags & ~was.getReturnType().flags & ts.TypeFlags.Any
    if ((flow & out && (isLoose || !this.#fits(other, one))) || (flow & into && !this.#fits(one, other))) {
      const [now, before] = [is, was].map((signature) => this.#checker.signatureToString(signature))
      return yield [place, `accepts less or promises less: ${now} in place of ${before}`]
    }
    for (const [index, parameter] of was.parameters.slice(0, is.parameters.length).entries()) {
      const inner = `${place}(${parameter.name})`
      yield* this.of(this.#typeOf(parameter), this.#typeOf(is.parameters[index]), neither, inner, depth + 1)
    }
    yield* this.of(was.getReturnType(), is.getReturnType(), neither, `${place}()`, depth + 1)
  }

  /** Each overload needs one that can stand for it. */
  *#signatures(was: ts.Type, is: ts.Type, flow: Flow, place: string, depth: number): Generator<Break> {
    for (const kind of [ts.SignatureKind.Call, ts.SignatureKind.Construct]) {
      const [before, now] = [was, is].map((type) => this.#checker.getSignaturesOfType(type, kind))
      if (flow & into && now!.length > before!.length) yield [place, "has a new signature to implement"]
      for (const one of before!) {
        const distance = (other: ts.Signature) => Math.abs(other.parameters.length - one.parameters.length)
        const outcomes = now!.toSorted((a, b) => distance(a) - distance(b)).map((
          other,
        ) => [...this.#signature(one, other, flow, place, depth)])
        yield* outcomes.toSorted((a, b) => a.length - b.length)[0] ?? [[place, "can no longer be called"] as const]
      }
    }
  }
}
