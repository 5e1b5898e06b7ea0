/**
 * Compares our verdicts with those known for histories of Elle and elle-cli. Their licence keeps them out of this
 * repository, so this is a command: `deno run --allow-read test/testing/checking/jepsenMain.ts DIRECTORY`.
 * `vectors/README.md` says what the directory holds.
 */
import { Schema } from "effect"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import process from "node:process"
import { BankHistory, Models, Serializability, Transactions } from "../../../src/testing/checking/mod.ts"

const [directory] = process.argv.slice(2)
if (directory === undefined) throw new Error("name the directory that holds verdicts.tsv")

/** Turns Jepsen's EDN, one flat map per line, into JSON. */
const jsonOf = (edn: string): string => {
  const lines = edn.split("\n").filter((line) => line.startsWith("{")).map((line) => {
    const open: Array<{ readonly isMap: boolean; count: number }> = []
    return (line.match(/"(?:[^"\\]|\\.)*"|#?\{|[}[\]]|[^\s,{}[\]]+/g) ?? []).map((token) => {
      if (token === "}" || token === "]") return open.pop()?.isMap ? "}" : "]"
      const parent = open.at(-1)
      const index = parent === undefined ? 0 : parent.count++
      const isKey = parent?.isMap === true && index % 2 === 0
      const separator = index === 0 ? "" : parent?.isMap && !isKey ? ":" : ","
      if (/^(#?\{|\[)$/.test(token)) {
        open.push({ isMap: token === "{", count: 0 })
        return separator + (token === "{" ? "{" : "[")
      }
      const isPlain = token.startsWith('"') || !isKey && /^-?[\d.]+$/.test(token)
      return separator + (token === "nil" ? "null" : isPlain ? token : JSON.stringify(token.replace(/^:/, "")))
    }).join("")
  })
  return `[${lines.join(",")}]`
}

const Name = Schema.Union([Schema.String, Schema.Int])
const Events = Schema.fromJsonString(Schema.Array(Schema.Struct({
  type: Schema.Literals(["invoke", "ok", "fail", "info"]),
  process: Name,
  f: Schema.optionalKey(Schema.String),
  value: Schema.optionalKey(Schema.Unknown),
})))
const decodeCalls = Schema.decodeUnknownSync(Schema.Array(Schema.Tuple([
  Schema.Literals(["r", "w", "append"]),
  Name,
  Schema.Union([Schema.Null, Schema.Int, Schema.Array(Schema.Int)]),
])))
const decodeValue = Schema.decodeUnknownSync(Schema.Int)
const decodeBalances = Schema.decodeUnknownSync(Schema.Record(Schema.String, Schema.Int))

const eventsOf = (file: string) => {
  const text = readFileSync(join(directory, file), "utf8")
  return Schema.decodeSync(Events)(file.endsWith(".edn") ? jsonOf(text) : text)
}

const historyOf = (events: typeof Events.Type) => {
  const recorder = new Transactions.Recorder<Models.ListsInput, Models.ListsOutput>()
  for (const [atMs, event] of events.entries()) {
    const client = String(event.process)
    if (event.type === "invoke") {
      recorder.began(client, atMs)
      continue
    }
    for (const [kind, key, value] of decodeCalls(event.value)) {
      const name = String(key)
      if (kind === "r") {
        recorder.called(client, { _tag: "Read", name }, event.type === "ok" ? [value ?? []].flat() : undefined)
      } else recorder.called(client, { _tag: kind === "w" ? "Write" : "Append", name, value: decodeValue(value) }, null)
    }
    recorder[({ ok: "committed", fail: "failed", info: "unknown" } as const)[event.type]](client, atMs)
  }
  if (events.filter(({ type }) => type === "invoke").length * 2 !== events.length) {
    throw new Error("a transaction has no end")
  }
  return recorder.history
}

/** These transactions, each with a process of its own, and all begun before the first ends. */
const overlapping = (events: typeof Events.Type): typeof Events.Type => {
  const ends = events.filter(({ type }) => type !== "invoke").map((event, process) => ({ ...event, process }))
  return [...ends.map((event) => ({ ...event, type: "invoke" as const })), ...ends]
}

const compare = (what: string, found: string, expected: string): void => {
  console.log(`${found === expected ? "agrees " : "DIFFERS"}  ${what}: ${found}`)
  if (found !== expected) process.exitCode = 1
}

for (const row of readFileSync(join(directory, "verdicts.tsv"), "utf8").trim().split("\n").slice(1)) {
  const [file = "", , isStrict, isSerializable] = row.split("\t")
  const events = eventsOf(file)
  for (
    const [what, verdict, expected] of [
      ["strictly", Serializability.checkStrict(Models.lists, historyOf(events)), isStrict],
      ["in any order", Serializability.check(Models.lists, historyOf(events)), isSerializable],
      ["all at once", Serializability.checkStrict(Models.lists, historyOf(overlapping(events))), isSerializable],
    ] as const
  ) compare(`${file}, ${what}`, verdict._tag, expected === "true" ? "Serializable" : "NotSerializable")
}

for (
  const [file, expected] of [
    ["elle-cli/bank.json", "168 reads, 0 wrong totals, 0 overdrafts"],
    ["elle-cli/bank-tidb.edn", "1805 reads, 1731 wrong totals, 0 overdrafts"],
    ["elle-cli/bank-negative-balances.json", "2 reads, 0 wrong totals, 1 overdrafts"],
  ] as const
) {
  const reads = eventsOf(file).filter(({ f, type }) => f === "read" && type === "ok")
    .map((event) => ({ seenBy: String(event.process), balances: decodeBalances(event.value) }))
  const found = BankHistory.violations({ total: 100, reads })
  const count = (rule: string) => found.filter((violation) => violation.startsWith(rule)).length
  compare(file, `${reads.length} reads, ${count("total")} wrong totals, ${count("overdraft")} overdrafts`, expected)
}
