import ts from "typescript"
import { describe, expect, it } from "vitest"
import { instrument } from "./instrument.ts"
import * as probe from "./probe.ts"

const source = `
const durable = ["term"] as const
function votes(term: number, own: number, isBound: boolean): boolean {
  invariant(term >= 0, "negative")
  if (term < own || isBound) return false
  return true
}`

const namesOf = (text: string) => instrument("a.ts", text, 0, "probe").mutants.map(({ name }) => name)

describe("instrument", () => {
  it("mutates guards, operands, comparisons and durable fields, but no assertion", () => {
    expect(namesOf(source)).toEqual([
      'durable: "term" → not durable',
      "votes: term < own || isBound → true",
      "votes: term < own → false",
      "votes: term < own → <=",
      "votes: isBound → false",
    ])
  })

  it("keeps the names of mutants when other code changes", () => {
    const edited = `const other = (term: number, own: number) => term < own\n${source}`
    expect(namesOf(edited)).toEqual(expect.arrayContaining([...namesOf(source)]))
  })

  it("keeps the behaviour, and notes exactly the mutants that would have changed a value", () => {
    const { mutants, text } = instrument("a.ts", source, 0, "probe")
    const script = ts.transpile(text.slice(text.indexOf("\n")), { target: ts.ScriptTarget.ESNext })
    const votes = new Function("$probe", "invariant", `${script}\nreturn votes`)(probe, () => {})
    const changingOn = (term: number) => {
      probe.turnOn(probe.none)
      const vote = votes(term, 2, false)
      const { changes } = probe.turnOn(probe.none)
      return [vote, ...mutants.filter(({ id }) => changes.has(id)).map(({ name }) => name)]
    }
    expect(changingOn(1)).toEqual([false, "votes: term < own → false"])
    expect(changingOn(2)).toEqual([true, "votes: term < own || isBound → true", "votes: term < own → <="])
  })
})
