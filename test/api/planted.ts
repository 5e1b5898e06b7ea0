/** Changes to a module's source. `«old|new»` marks what changes, and `¦` stands for the bar of a union there. */

/** Each with the break that must be reported, as it begins. */
export const breaks: Record<string, readonly [source: string, report: string]> = {
  "a name is removed": ["export const a = 1\n«export |»const b = 2", "b is no longer exported"],
  "a value becomes a type": ["class A {}\nexport «|type »{ A }", "A is now exported only as a type"],
  "a parameter accepts less": ["export declare const f: (a: string« ¦ number|») => void", "f accepts less"],
  "a parameter of a generic method accepts less": [
    "export declare const a: { m<T>(t: T, a: string« ¦ number|»): T }",
    "a.m accepts less",
  ],
  "one generic overload accepts less": [
    "export declare const f: { <T>(a: T): T; <T«| extends string»>(a: T, b: T): T }",
    "f accepts less",
  ],
  "a parameter is removed": ["export declare const f: (a: string«, b?: number|») => void", "f has lost a parameter"],
  "a parameter becomes required": ["export declare const f: (a«?|»: unknown) => void", "f needs another argument"],
  "an option is removed": ["export declare const f: (o?: { a?: 1«; b?: 1|» }) => void", "f(o).b is gone"],
  "an option of an unexported type accepts less": [
    "interface Narrowed { a?: string« ¦ number|» }\nexport declare const f: (o: Narrowed) => void",
    "Narrowed.a accepts less",
  ],
  "a result promises less": ["export declare const f: () => string«| ¦ undefined»", "f accepts less or promises less"],
  "a result becomes any": ["export declare const f: () => «string|any»", "f accepts less or promises less"],
  "an inferred result promises less": [
    "export const f = (a: string) => «a|a ¦¦ null»",
    "f accepts less or promises less",
  ],
  "an effect has another error": [
    "export declare const a: Effect.Effect<string, «never|Error»>",
    "a promises less",
  ],
  "a member of a result becomes optional": [
    "export interface R { a«|?»: 1 }\nexport declare const f: () => Effect.Effect<R>",
    "R.a has become optional",
  ],
  "a callback gets less": [
    "export interface C { a: string«| ¦ null» }\ntype On<A> = (a: A) => void\nexport declare const f: (on: On<C>) => void",
    "C.a promises less",
  ],
  "an interface that users implement gains a member": [
    "export interface I { a: 1«|; b(): void» }\nexport declare const f: (all: ReadonlyArray<I>) => void",
    "I.b is new and required",
  ],
  "a service gains a member": [
    `export interface I { a: 1«|; b: 1» }\nexport class S extends Context.Service<S, I>()("S") {}`,
    "I.b is new and required",
  ],
  "a type parameter accepts less": ["export interface G<T«| extends string»> { a: T }", "G cannot be named as before"],
  "a type parameter loses its default": ["export type G<T« = string|»> = Array<T>", "G cannot be named as before"],
  "a union loses an alternative": [`export type U = "a" | "b"« ¦ "c"|»\nexport declare const u: U`, "U.c is gone"],
  "a class loses a method": ["export class A { #a = 1; «m() {}|» }", "A.m is gone"],
  "a Schema gains a required field": [
    "export const S = Schema.Struct({ a: Schema.String«|, b: Schema.String» })",
    "S.b is new and required",
  ],
  "an error loses a field": [
    `export class Lost extends Schema.TaggedError<Lost>()("Lost", { «a: Schema.optionalKey(Schema.String)|» }) {}`,
    "Lost_base.a is gone",
  ],
  "a procedure is removed": [`export const g = RpcGroup.make(Rpc.make("A")«, Rpc.make("B")|»)`, "g.B is gone"],
}

export const additions: Record<string, string> = {
  "a name": "export const a = 1\n«|export »const b = 2",
  "a wider parameter, a further one, and a narrower result":
    "export declare const f: (a: string«| ¦ number, b?: 1») => string« ¦ null|»",
  "an option": "export interface O { a«|?»: 1«|; b?: 1» }\nexport declare const f: (o: O) => void",
  "a member of a result": "export interface R<T> { a: T«|; b: T» }\nexport declare const f: <T>(t: T) => R<T>",
  "a member of what only the library makes":
    "export class A { #a = 1; «|m() {}» }\nexport declare const f: (a: A) => void",
  "a member of a type of which users give only parts":
    "export interface L { a: 1«|; b: 1» }\nexport declare const f: (l: Partial<L>, m: { [K in keyof L]?: 2 }) => L",
  "an overload": "export declare const f: { <T>(a: T): T«|; (): void» }",
  "a name for an inline type": "«|export interface O { a?: 1 }»\nexport declare const f: (o: «{ a?: 1 }|O») => void",
  "another name for an unexported symbol": "const «a|b» = Symbol()\nexport interface I { [«a|b»]: 1 }",
  "an alias for a renamed class": "export class «A|B» { #a = 1 }«|\nexport { B as A }»\nexport declare const a: «A|B»",
  "an optional field of a Schema":
    "export const S = Schema.Struct({ a: Schema.String«|, b: Schema.optionalKey(Schema.String)» })",
  "a procedure, and an optional field of another":
    `export const g = RpcGroup.make(Rpc.make("A", { payload: { a: Schema.Int«|, b: Schema.optionalKey(Schema.Int)» } })«|, Rpc.make("B")»)`,
}

/** The source before and after. */
export const versionsOf = (source: string): ReadonlyArray<string> =>
  ["$1", "$2"].map((side) => source.replace(/«([^|]*)\|([^»]*)»/g, side).replaceAll("¦", "|"))
