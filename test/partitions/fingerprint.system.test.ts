/** Which changes to a partition key show in its fingerprint. */
import { createHash } from "node:crypto"
import { Effect, Random, Result, Schema } from "effect"
import { expect, it } from "vitest"
import { pinnedOf } from "../../src/partitions/keys/fingerprint.ts"
import * as Escape from "../../src/internal/escape.ts"
import { Dice } from "../../src/testing/faults/Dice.ts"

const fingerprintOf = (fn: object) => Result.map(pinnedOf(fn), ({ fingerprint }) => fingerprint)
const frozenCopyOf = (fn: object) => Result.getOrUndefined(pinnedOf(fn))?.copy

/** A program ends with the function. */
const of = (program: string) => Result.getOrThrow(fingerprintOf(new Function(program)()))

it.each([
  ["return k => k + 'x'", 'return (key) => /* it\'s 1 */ (key + "x");'],
  ["const n = 4, f = (k) => k % n; return (k) => `${f(k)}`", "const a = 4, b = c => c % a; return d => `${b(d)}`"],
  ["const c = { n: 4, port: 1 }; return (k) => k % c.n", "const c = { n: 4, port: 2 }; return (k) => k % c.n"],
  ["const k = 1, other = () => k; return (k) => k", "const k = 2, other = () => k; return (k) => k"],
  ["return (k) => k * 2 + 1", "return (k) => { return (k * 2) + 1; }"],
  ["return (k) => k.a && (k.b && k.c)", "return (k) => k.a && k.b && k.c"],
  ["return (k) => (k?.[0])?.trim()", "return (k) => k?.[0]?.trim()"],
  ["return (k) => { const a = k; if (a) return 1 }", "return (k) => { const a = k; if (a) { return 1 } }"],
  ["return ({ id }) => id % 1_000", "return ({ id: n }) => n % 1e3"],
  ["return (k) => ({ a: 'import' })[k]", "return (k) => ({ 'a': 'import' })[k]"],
  ["return { key(k) { return k } }.key", "return { key(id) { return id; } }.key"],
])("%s equals %s", (one, other) => expect(of(one)).toBe(of(other)))

it.each([
  ["return (k) => k === § ? 0 : k", "'a'", "'b'"],
  ["return (k) => k.§('vip') ? 0 : k", "startsWith", "endsWith"],
  ["return ({ a, b }) => a === b ? § : 0", "a", "b"],
  ["return (k) => k === 'vip' ? `${k}-§` : k", "eu", "us"],
  ["return (k) => /^§/.test(k) ? 0 : k", "eu", "us"],
  ["return (k) => ({ §: 0 })[k] ?? k", "eu", "us"],
  ["return (k) => § && k.c ? 0 : k", "(k.a || k.b)", "k.a || k.b"],
  ["return (k) => §.b", "(k?.a)", "k?.a"],
  ["const a = { n: 1 }, all = [§]; return (k) => all[k] === a", "a", "{ n: 1 }"],
  ["return (k) => k.slice(§)", "1, -1", "1 -1"],
  ["return (k) => { if (k.vip) § k = 0; return k }", ";", ""],
  ["return (k) => k § 7 ? 0 : k", "<", "<="],
  ["return (k) => §(k)", "String", "Number"],
  ["const n = §; return (k = n) => k", "1", "2"],
  ["const n = §; return (k) => k % n", "4", "'4'"],
  ["const homes = { § }, home = (k) => homes[k] ?? k; return (k) => home(k)", "a: 1", "a: 1, b: 1"],
  ["const homes = new Map([['a', §]]); return (k) => homes.get(k)", "1", "2"],
  ["const util = { f: (k) => k > § ? util.f(k - 1) : k }; return (k) => util.f(k)", "1", "2"],
])(
  "%s differs for %s and %s",
  (program, one, other) => expect(of(program.replace("§", one))).not.toBe(of(program.replace("§", other))),
)

const exactOf = (program: string) => Result.getOrThrow(pinnedOf(new Function(program)())).exact

it.each([
  ["return (k) => k.split(':').map((s) => s.trim()).find((§) => § !== '')", "s", "part"],
  ["return ({ name }) => name.split(':').find((§) => § !== '')", "p", "part"],
  ["return (k) => [k].map((§) => §)[0]", "k", "inner"],
  ["const n = 2; return (k) => [k].map((§) => § + 1)[0] % n", "n", "m"],
  ["return (k) => { for (const a of k) k += a; for (const § of k) k += §; return k }", "a", "b"],
])("the exact fingerprint of %s is the same for %s and %s", (program, one, other) => {
  expect(exactOf(program.replaceAll("§", one))).toBe(exactOf(program.replaceAll("§", other)))
})

it.each([
  ["return (k) => [1].map((§) => k)[0]", "k", "other"],
  ["const n = 2; return (k) => [k].map((§) => n)[0]", "n", "m"],
  ["return (k) => { const § = () => k; return §.name + k }", "a", "b"],
  ["return (k) => (function § () {}).name + k", "a", "b"],
  ["return (k) => { const § = k; return JSON.stringify({ § }) }", "a", "b"],
  ["const n = §; return (k) => [k].map((s) => s % n)[0]", "4", "5"],
])("the exact fingerprint of %s differs for %s and %s", (program, one, other) => {
  expect(exactOf(program.replaceAll("§", one))).not.toBe(exactOf(program.replaceAll("§", other)))
})

it("drawn expressions have equal fingerprints exactly if they differ only in names, quotes and comments", () => {
  const dice = new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), 1)))
  const forms = ["(§ + §)", "(§ / §)", "[§ ? § : §]", "[§].at(§)", "[§].join(§)", "`a${§}`", "`b${§}`", "[/a/.test(§)]"]
  const draw = (depth: number): string =>
    depth === 0
      ? dice.oneOf("K", "C", "1", "'a'", "'//'")
      : dice.oneOf("§", ...forms).replaceAll("§", () => draw(depth - 1))
  const programs = new Set(Array.from({ length: 120 }, () => `const C = 2; return (K) => ${draw(2)}`))
  const restyled = (program: string) =>
    program.replaceAll("K", "key").replaceAll("C", "/* a constant */ two").replaceAll("'", '"')
  const fingerprints = Array.from(programs, of)
  expect(new Set(fingerprints).size).toBe(programs.size)
  expect(new Set(Array.from(programs, exactOf)).size).toBe(programs.size)
  expect(Array.from(programs, (program) => of(restyled(program)))).toEqual(fingerprints)
  for (const fn of Array.from(programs, (program) => new Function(program)())) {
    expect(frozenCopyOf(fn)!(3)).toEqual(fn(3))
  }
})

it.each([
  ["let n = 1", "(k) => k + n", "n++"],
  ["const c = { deep: { n: [1] }, url: new URL('http://localhost') }", "(k) => c.deep.n.length", "c.deep.n.push(2)"],
  ["const homes = new Map([[3, { n: 1 }]])", "(k) => homes.get(k).n", "homes.get(3).n++"],
  ["const vips = new Set([1])", "{ key(k) { return vips.has(k) } }.key", "vips.add(3)"],
  ["const util = { f: (k) => k > 0 ? 2 * util.f(k - 1) : 1 }", "(k) => util.f(k)", "util.f = () => 0"],
])("with %s, the copy of %s ignores %s", (constants, source, statement) => {
  const [fn, change] = new Function(`${constants}; return [${source}, () => ${statement}]`)()
  const [copy, before] = [frozenCopyOf(fn)!, fn(3)]
  change()
  expect(fn(3)).not.toBe(before)
  expect(copy(3)).toBe(before)
})

it.each(["n++", "list.push(k)", "record[k] = 1", "set.add(k)"])("a copy throws at %s", (write) => {
  const fn = new Function(`let n = 0, list = [1], record = { a: 1 }, set = new Set([1]); return (k) => ${write}`)()
  const copy = frozenCopyOf(fn)
  expect(copy).toBeTypeOf("function")
  expect(() => copy!(3)).toThrow(TypeError)
})

it.each(["{ n: 1 }", "() => 1"])("a copy keeps the identity of %s", (value) => {
  const copy = frozenCopyOf(
    new Function(`const one = ${value}, all = [one, ${value}]; return (k) => all[k] === one`)(),
  )!
  expect([copy(0), copy(1)]).toEqual([true, false])
})

it("a copy cannot see the name of a helper, which may change", () => {
  const resultWith = (name: string) =>
    frozenCopyOf(new Function(`function ${name}() {}; const all = [${name}]; return (k) => all[k].name + all[k]`)())!(0)
  expect(resultWith("eu")).toBe(resultWith("europe"))
})

it.each([
  "return (k) => { function eu() {} return k + eu.name }",
  "return (k) => { const eu = () => 0; return [eu].map(({ name }) => k + name) }",
  "return function eu(k) { return k + eu['name'] }",
])("a function's name counts in %s", (program) => expect(of(program)).not.toBe(of(program.replaceAll("eu", "us"))))

it("a parameter may be renamed although the key has a field called name", () => {
  expect(of("return (k) => k.name")).toBe(of("return (key) => key.name"))
})

it("a stored fingerprint stays the same, also with another version of the parser", () => {
  const source =
    "({ team, id = 0 }) => { for (const one of [...vips]) if (one?.test(team)) return `v${-id}`; return { team } }"
  expect(of(`const vips = [/^a/i]; return ${source}`)).toBe(
    "2a26f2f648c6d43efb5afc0a5d4aaedbd460dc501965328941c6243b44773175",
  )
})

it("a function of another module counts, and no global is left behind", () => {
  const before = Reflect.ownKeys(globalThis)
  expect(fingerprintOf((key: string) => Escape.escapeHtml(key))._tag).toBe("Success")
  expect(Reflect.ownKeys(globalThis)).toEqual(before)
})

const [aliases, digit] = [new Map(), /\d/g]
const Team = Schema.String.pipe(Schema.brand("Team"))
const [url, bound] = [new URL("http://localhost"), String.bind(null)]

it.each([
  [() => Deno.pid, 'it uses "Deno"'],
  [() => Math.random(), 'it uses ".random"'],
  [() => Date.now(), 'it uses "Date"'],
  [(key: string) => Team.make(key), 'it uses "Team"'],
  [(key: string) => aliases.get(key), 'it uses "aliases", which is empty'],
  [(key: string) => digit.test(key), "remembers its last match"],
  [() => url.host, 'it uses "url", which is not plain data'],
  [(key: string) => bound(key), 'it uses "bound"'],
  [(key: string) => createHash("md5").update(key).digest("hex"), "it uses "],
])("%s has none", (fn, words) => expect(fingerprintOf(fn)).toMatchObject({ failure: expect.stringContaining(words) }))
