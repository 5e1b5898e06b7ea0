/** What the compiler says about the usual mistakes in a variant. */
import { resolve } from "node:path"
import ts from "typescript"
import { beforeAll, expect, it } from "vitest"

const preamble = `
import { Schema } from "effect"
import { type LogParts, MultiPaxos, OrderedLog, Paxos, Raft, type RuleChange } from "./src/protocols/mod.ts"
import { broadcastToPeers, Message, reply, Role, setTimer } from "./src/role/mod.ts"
const Relay = Message.make("Relay", {})
const name = "odd"
const state = { fields: { count: Schema.Int }, initial: { count: 0 } }
const added = { name, messages: [Relay], state } as const`

const relaying = "rules: () => ({ *spread(_, __, { self }) { yield* broadcastToPeers(self.role, Relay({})) } })"

/** A variant, the code that the error must point at, and words that it must have. */
const mistakes: ReadonlyArray<readonly [code: string, at: string, words: string]> = [
  ...["MultiPaxos", "Raft", "Paxos"].map((protocol) =>
    [`${protocol}.variant({ name, ${relaying} })`, "spread", "spread sends Relay: add that to the variant's"] as const
  ),
  [
    "Raft.variant({ name, rules: () => ({ wouldVote: () => 1 }) })",
    "1",
    "'number' is not assignable to type 'boolean'",
  ],
  ["Raft.variant({ name, rules: () => ({ wouldvote: () => true }) })", "wouldvote", "no rule wouldvote"],
  [
    "MultiPaxos.variant({ name, rules: () => ({ spread: (_, accept) => reply(accept) }) })",
    "spread",
    "spread must be a generator",
  ],
  ["MultiPaxos.variant({ name, on: { Relay: Role.ignore } })", "Relay", "there is no message Relay"],
  ["Raft.variant({ name, onTimer: { Nap: Role.ignore } })", "Nap", "there is no timer Nap"],
  ["Paxos.variant({ name, on: { Leader: {} } })", "Leader", "there is no role Leader"],
  [
    "Paxos.variant({ name, on: { Acceptor: { *Ask(state) { yield* reply(Relay({})); return state } } } })",
    "Ask",
    "Ask sends Relay",
  ],
  [
    "MultiPaxos.variant({ ...added, on: { *Relay(state) { yield* setTimer('Nap', 1); return state } } })",
    "Relay",
    "Relay uses the timer Nap",
  ],
  ["MultiPaxos.variant({ ...added, on: { *Relay() { yield* reply(Relay({})) } } })", "Relay", "return the next state"],
  ["MultiPaxos.variant({ ...added, on: { Relay: (state) => state } })", "Relay", "Relay must be a generator"],
  [
    "MultiPaxos.variant({ ...added, on: { Relay: (state) => Role.ignore({ ...state, count: '1' }) } })",
    "Relay",
    "whose field count is missing or has another type",
  ],
]

/** The compiler treats a state that is written in place, and rules without a parameter, differently. */
const inPlace = "{ fields: { count: Schema.Int }, initial: { count: 0 } }"
const counting = "rules: () => ({ *spread({ count }) { count satisfies number } })"

const correct = [
  ...["MultiPaxos", "Raft"].map((it) => `${it}.variant({ name, state: ${inPlace}, ${counting} })`),
  `Paxos.variant({ name, state: { Proposer: ${inPlace} }, ${counting} })`,
  `Raft.variant({ name, state: ${inPlace}, ${counting}, on: { Append: (state, it, context, { rules }) => OrderedLog.append(state, it, context, rules) } })`,
  "const adding = <R>(it: LogParts.Changeable<Raft.RaftState, never, R>, rules: RuleChange<R>) => it.variant({ ...added, rules })",
  ...["MultiPaxos", "Raft"].map((it) => `${it}.variant({ ...added, ${relaying}, on: { Relay: Role.ignore } })`),
  `Paxos.variant({ name, messages: [Relay], ${relaying}, on: { Acceptor: { Relay: Role.ignore } } })`,
  "Raft.variant({ name, state, rules: () => ({ wouldVote: ({ count }) => count > 0 }) })",
  "Raft.variant({ name, state, on: { Append: (state, it, context, { rules }) => OrderedLog.append(state, it, context, rules) } })",
  "Raft.variant({ name, state, on: { Vote: (state, _, __, { rules }) => (rules satisfies Raft.RaftRules, Role.ignore(state)) } })",
  "Raft.variant({ ...added, on: { Relay: (state: Raft.RaftState & { count: number }) => Role.ignore(state) } })",
  "Paxos.variant({ name, state: { Proposer: state }, rules: () => ({ *spread({ count }) { count satisfies number } }) })",
  "MultiPaxos.variant({ name, rules: ({ spread }) => ({ spread: (...all) => spread(...all) }) })",
  "const of = <S extends object, R>(it: LogParts.Changeable<S, never, R>, rules: RuleChange<R>) => it.variant({ name, rules })",
  "const again = (changes: Parameters<typeof Raft.variant>[0]): ReturnType<typeof Raft.variant> => Raft.variant(changes)",
]

const lines = [...preamble.split("\n"), ...mistakes.map(([code]) => code), ...correct]

/** The errors, by the line of code that has them. */
let errors: Map<string | undefined, ReadonlyArray<{ readonly at: string; readonly message: string }>>

beforeAll(() => {
  const [path, text] = [resolve("variant.ts"), lines.join("\n")]
  const options: ts.CompilerOptions = {
    strict: true,
    exactOptionalPropertyTypes: true,
    allowImportingTsExtensions: true,
    noEmit: true,
    module: ts.ModuleKind.NodeNext,
    target: ts.ScriptTarget.ESNext,
  }
  const host = ts.createCompilerHost(options)
  host.readFile = (file) => file === path ? text : ts.sys.readFile(file)
  const program = ts.createProgram([path], options, host)
  const found = program.getSemanticDiagnostics(program.getSourceFile(path)).map((
    { length = 0, messageText, start = 0 },
  ) => ({
    line: lines[text.slice(0, start).split("\n").length - 1],
    at: text.slice(start, start + length),
    message: ts.flattenDiagnosticMessageText(messageText, "\n"),
  }))
  errors = Map.groupBy(found, ({ line }) => line)
}, 180_000)

it.each(mistakes)("one line says what is wrong in %s", (code, at, words) => {
  expect(errors.get(code)).toMatchObject([{ at, message: expect.stringContaining(words) }])
  expect(errors.get(code)?.[0]?.message).toMatch(/^No overload.*\n *The last overload.*\n.{1,450}$/)
})

it("a rule may read the fields of its variant and send its messages, and the common actions keep those fields", () => {
  expect([...errors].filter(([line]) => !mistakes.some(([code]) => code === line))).toEqual([])
})
