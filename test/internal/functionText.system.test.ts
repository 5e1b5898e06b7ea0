/** Reading the text of a function without a parser. A parser is its twin. */
import { parseExpressionAt } from "acorn"
import { Effect, Random } from "effect"
import { expect, it } from "vitest"
import { pickedBy, pickedFromKeyBy, withoutLayout } from "../../src/internal/functionText.ts"
import { Dice } from "../../src/testing/faults/Dice.ts"

it.each([
  ["(r) => (r.a && r.b) || r.c", "r=>r.a&&r.b||r.c"],
  ["(r) => (r.a     ).b /* why */", "(r)=>r.a.b"],
  ["(r) => (r.a * r.b) + (-r.c)", "(r) => r.a * r.b + -r.c"],
  ["(r) => (r.a ? (r.b + 1) : (r.c ? 1 : 2))", "(r) => r.a ? r.b + 1 : r.c ? 1 : 2"],
  ["(r) => { const a = (r.a)\n return (a + 1) }", "(r)=>{const a=r.a;return a+1;}"],
  ["(r) => `${(r.a + 1)}`", "(r) => `${ r.a + 1 }`"],
])("%s equals %s", (one, other) => expect(withoutLayout(one)).toBe(withoutLayout(other)))

it.each([
  ["(net + tax) * count", "net + tax * count"],
  ["u.case + u.a % 10", "(u.case + u.a) % 10"],
  ["f(a) + b", "f(a + b)"],
  ["a.join(' ')", "a.join('')"],
  ["a.split(';')", "a.split('()')"],
  ["`${a} ${b}`", "`${a}${b}`"],
  ["/a (b)/.test(a)", "/ab/.test(a)"],
  ["a - -b", "a-- - b"],
  ["() => ({ a })", "() => { a }"],
  ["(new A).b", "new A.b"],
  ["new (a.b())", "new a.b()"],
  ["{ return; a }", "{ return a }"],
])("%s differs from %s", (one, other) => expect(withoutLayout(one)).not.toBe(withoutLayout(other)))

it("drawn expressions that lose some parentheses keep their text only if a parser finds the same tree", () => {
  const dice = new Dice(Effect.runSync(Random.withSeed(Effect.service(Random.Random), 1)))
  const operators = ["+", "-", "*", "/", "**", "&&", "||", "??", "<", "===", "|", ">>", "in", ","]
  const forms = [
    "- §",
    "!§",
    "typeof §",
    "§.a",
    "§.case",
    "§?.in",
    "§.delete",
    "§?.a",
    "§[§]",
    "§ ? § : §",
    "f(§)",
    "§(§)",
    "[§, §]",
    "`${§}`",
    "x => §",
  ]
  const draw = (depth: number): string =>
    depth === 0
      ? dice.oneOf("a", "of", "'c'")
      : dice.oneOf(`§ ${dice.oneOf("+", ...operators)} §`, dice.oneOf("§", ...forms))
        .replaceAll("§", () => `«${draw(depth - 1)}»`)
  const spelled = (marked: string, keeps: () => boolean): string =>
    marked.includes("«")
      ? spelled(marked.replace(/«([^«»]*)»/, (_, inner) => keeps() ? `(${inner})` : inner), keeps)
      : `r => (${marked})`
  const treeOf = (source: string) => {
    try {
      const tree = parseExpressionAt(source, 0, { ecmaVersion: "latest" })
      return JSON.stringify(tree, (name, value) => name === "start" || name === "end" ? undefined : value)
    } catch {
      return undefined
    }
  }
  const found = { same: 0, other: 0, wronglyApart: 0 }
  for (let round = 0; round < 2000; round++) {
    const marked = draw(3)
    const [whole, some] = [spelled(marked, () => true), spelled(marked, () => dice.oneOf(true, true, false))]
    if (treeOf(some) === undefined) continue
    const [hasSameTree, hasSameText] = [treeOf(whole) === treeOf(some), withoutLayout(whole) === withoutLayout(some)]
    if (!hasSameTree) expect(hasSameText, `${whole} and ${some}`).toBe(false)
    found[!hasSameTree ? "other" : hasSameText ? "same" : "wronglyApart"]++
  }
  expect(Math.min(found.same, found.other)).toBeGreaterThan(300)
  // That costs only a rebuild.
  expect(found.wronglyApart).toBeLessThan(found.same / 5)
})

it.each<readonly [string, unknown]>([
  ["({ team }) => team", "team"],
  ["({team:t,name})=>t", "team"],
  ["k=>k.team", "team"],
  ["(key) => key['a b']", "a b"],
  ["(key) => { return (key.team); }", "team"],
  ["function pick(key) { return key.team }", "team"],
  ["partitionKey({ team }) { return team }", "team"],
  ["({ a, b, }) => [b, a,]", ["b", "a"]],
  ["(k) => [k.a]", ["a"]],
  ["(k) => k", undefined],
  ["(k) => other.team", undefined],
  ["(schlüssel) => schlüssel.größe", "größe"],
  ["({ größe, 名前: name }) => [größe, name]", ["größe", "名前"]],
  ["({ team }) => other", undefined],
  ["({ team }) => team.length", undefined],
  ["({ team = 1 }) => team", undefined],
  ["({ id: _, ...rest }) => rest", undefined],
  ["({ a: { b } }) => b", undefined],
  ["async (k) => k.team", undefined],
  ["(k, other) => k.team", undefined],
  ["(k) => [k.a, 1]", undefined],
  ["(k) => { k.team }", undefined],
  ["function () { [native code] }", undefined],
])("%s picks %j", (source, fields) => {
  expect([pickedBy(source), pickedFromKeyBy(source)]).toEqual([fields, fields])
})

it.each<readonly [string, unknown]>([
  ["(key) => { const { team } = key; return team }", "team"],
  ["k=>{let{a,b:c}=k;return[c,a]}", ["b", "a"]],
  ["function pick(key) {\n  const { team, } = key\n  return team\n}", "team"],
  ["(key) => key?.team", "team"],
  ["(key) => [key?.a, key?.['b ?. c']]", ["a", "b ?. c"]],
  ["(key) => key?.team?.length", undefined],
  ["(key) => key?.team ?? 1", undefined],
  ["(key) => key[field]", undefined],
  ["(key) => { const { team } = other; return team }", undefined],
  ["(key) => { const { team } = key.inner; return team }", undefined],
  ["(key) => { const { team = 1 } = key; return team }", undefined],
  ["(key) => { const { team } = key; return key }", undefined],
  ["(key) => { let { team } = key; team += 1; return team }", undefined],
  ["async (key) => { const { team } = key; return team }", undefined],
])("as a partition key, %s picks %j", (source, fields) => {
  expect(pickedFromKeyBy(source)).toEqual(fields)
  // Stored fingerprints depend on this one.
  expect(pickedBy(source)).toBeUndefined()
})
