import { addresses } from "./addresses.ts"
import { arrows } from "./arrows.ts"
import { benchCircles, circles } from "./circles.ts"
import { core } from "./core.ts"
import { openings, standalone } from "./docstrings.ts"
import { entries } from "./entries.ts"
import { groups } from "./groups.ts"
import { assertion, noEvasion } from "./honesty.ts"
import { pins, versions } from "./pins.ts"
import { purity } from "./purity.ts"
import type { File, Rule } from "./rule.ts"
import { size } from "./size.ts"
import { strictness } from "./strictness.ts"
import { variants } from "./variants.ts"

/** A file, other files of the tree, and the faults that a rule finds, each as `line: fault`. */
export interface Case {
  readonly rule: Rule
  readonly path: string
  readonly text: string
  readonly others?: ReadonlyArray<File>
  readonly faults: ReadonlyArray<string>
}

const about = (rule: Rule, path: string) => (text: string, ...faults: ReadonlyArray<string>): Case => ({
  rule,
  path,
  text,
  faults,
})

const model = about(arrows, "src/model/Slot.ts")
const paxos = about(arrows, "src/protocols/paxos/Acceptor.ts")
const paxosLayer = about(arrows, "src/protocols/paxos/layer.ts")
const pure = about(purity, "src/role/Role.ts")
const page = about(purity, "src/protocols/paxos/README.md")
const strict = about(strictness, "src/runtime/Node.ts")
const evasion = about(noEvasion, "test/model/Slot.test.ts")
const asserting = about(assertion, "test/model/Slot.test.ts")
const readme = about(addresses, "README.md")
const lock = about(addresses, "deno.lock")

const arrowCases: ReadonlyArray<Case> = [
  about(arrows, "src/effect/Group.ts")(
    `import "../testing/simulation/mod.ts"`,
    "1: is in effect and imports src/testing/simulation/mod.ts, which is in testing/simulation",
  ),
  about(arrows, "src/testing/campaign/Day.ts")(
    `import "../builtin/bank/Bank.ts"`,
    "1: is in testing/campaign and imports src/testing/builtin/bank/Bank.ts, which is in testing/builtin",
  ),
  model(`import { Effect } from "effect"\nimport { Ballot } from "./Ballot.ts"\n// import "../runtime/Node.ts"`),
  model(`\nimport { Role } from "../role/Role.ts"`, "2: is in model and imports src/role/Role.ts, which is in role"),
  model(
    `import type { Node } from "../runtime/Node.ts"`,
    "1: is in model and imports src/runtime/Node.ts, which is in runtime",
  ),
  model(
    `export * from "../internal/time/Timers.ts"`,
    "1: is in model and imports src/internal/time/Timers.ts, which is in internal/time",
  ),
  model(
    `type Timers = import("../internal/time/Timers.ts").Timers`,
    "1: is in model and imports src/internal/time/Timers.ts, which is in internal/time",
  ),
  model(
    `const timers = import("../internal/time/Timers.ts")`,
    "1: is in model and imports src/internal/time/Timers.ts, which is in internal/time",
  ),
  model(
    `import { run } from "../../test/run.ts"`,
    "1: is in model and imports test/run.ts, which is in no room",
  ),
  model(`import { Slot } from "@synod/synod/model"`, `1: imports the package itself ("@synod/synod/model")`),
  paxos(`import "../../role/Role.ts"\nimport "../../model/Ballot.ts"\nimport "./messages.ts"`),
  paxos(
    `import { layer } from "./layer.ts"`,
    "1: is in protocols and imports src/protocols/paxos/layer.ts, which is in protocol layers",
  ),
  paxos(
    `import { Node } from "../../runtime/Node.ts"`,
    "1: is in protocols and imports src/runtime/Node.ts, which is in runtime",
  ),
  paxosLayer(`import "../Consensus.ts"\nimport "./Acceptor.ts"\nimport "../../runtime/Node.ts"`),
  paxosLayer(
    `import "../../replicated/Log.ts"`,
    "1: is in protocol layers and imports src/replicated/Log.ts, which is in replicated",
  ),
  paxosLayer(`import "../log/client/Feed.ts"`),
  paxosLayer(
    `import type { Replica } from "../multipaxos/Replica.ts"`,
    "1: is in protocol paxos and imports src/protocols/multipaxos/Replica.ts, which is in another",
  ),
  about(arrows, "src/protocols/log/Image.ts")(
    `import { Entry } from "../multipaxos/Entry.ts"`,
    "1: is in protocol log and imports src/protocols/multipaxos/Entry.ts, which is in another",
  ),
  about(arrows, "src/protocols/Consensus.ts")(`import { Node } from "../runtime/Node.ts"`),
  about(arrows, "src/cli/main.ts")(`import { layer } from "../services/KeyValue.ts"`),
  about(arrows, "src/replicated/client/Link.ts")(
    `import type { Replica } from "../replica/Replica.ts"`,
    "1: is in replicated/client and imports src/replicated/replica/Replica.ts, which is in replicated/replica",
  ),
  about(arrows, "src/replicated/machine/Batch.ts")(
    `import "../wire/messages.ts"\nimport "../client/errors.ts"`,
    "2: is in replicated/machine and imports src/replicated/client/errors.ts, which is in replicated/client",
  ),
  about(arrows, "src/attic/Old.ts")(`export {}`, "1: is in no room"),
]

const slot = about(circles, "src/model/Slot.ts")
const ballot = { path: "src/model/Ballot.ts", text: `\nimport type { Slot } from "./Slot.ts"` }
const quorum = { path: "src/model/Quorum.ts", text: `export * from "./Ballot.ts"` }

const circleCases: ReadonlyArray<Case> = [
  about(benchCircles, "bench/a/x.ts")(`import "./y.ts"\nimport "../b/x.ts"`),
  {
    ...about(benchCircles, "bench/a/x.ts")(
      `import "../b/x.ts"`,
      "1: is in a circle of imports: bench/a → bench/b → bench/a",
    ),
    others: [{ path: "bench/b/y.ts", text: `import "../a/y.ts"` }],
  },
  slot(`import { Schema } from "effect"`),
  { ...slot(`// import "./Ballot.ts"`), others: [ballot, quorum] },
  slot(`import "./Slot.ts"`, "1: is in a circle of imports: src/model/Slot.ts → src/model/Slot.ts"),
  {
    ...slot(
      `\nimport type { Ballot } from "./Ballot.ts"`,
      "2: is in a circle of imports: src/model/Slot.ts → src/model/Ballot.ts → src/model/Slot.ts",
    ),
    others: [ballot],
  },
  {
    ...slot(
      `type Quorum = import("./Quorum.ts").Quorum`,
      "1: is in a circle of imports: " +
        "src/model/Slot.ts → src/model/Quorum.ts → src/model/Ballot.ts → src/model/Slot.ts",
    ),
    others: [ballot, quorum],
  },
]

const purityCases: ReadonlyArray<Case> = [
  page("Promise, performance and process are words here."),
  pure(`// setTimeout(f, Date.now())\nexport const words = "async Deno.cwd()"`),
  pure(`/** See {@link setTimeout}. */\nexport const instant = new Date(0)`),
  pure(`import { Promise } from "./messages.ts"\nexport const reply = (n: number) => Promise({ n })`),
  pure(`export const Promise = 1\nexport const messages = { Promise }\nexport const value = messages.Promise`),
  pure(`export type Later = Promise<number>\nexport interface Timer { readonly setTimeout: number }`),
  pure(`export const later = () => Promise.resolve(1)`, "1: uses Promise"),
  pure(`export const messages = { Promise }`, "1: uses Promise"),
  pure(`\nsetTimeout(() => {})`, "2: uses setTimeout"),
  pure(`globalThis.setInterval(() => {})`, "1: uses setInterval"),
  pure(`const world = globalThis`, "1: uses globalThis"),
  pure(`const a = (crypto: number) => crypto\nconst b = crypto.randomUUID()`, "2: uses crypto"),
  pure(`const start = performance.now()`, "1: uses performance"),
  pure(
    `const one = Date.now(), two = new Date(), three = Date()`,
    "1: uses Date.now",
    "1: uses new Date()",
    "1: uses Date()",
  ),
  pure(`const dice = Math.max(1, Math.random())`, "1: uses Math.random"),
  pure(`queueMicrotask(() => setImmediate(() => {}))`, "1: uses queueMicrotask", "1: uses setImmediate"),
  pure(`const folder = Deno.cwd()`, "1: uses Deno"),
  pure(`import { join } from "node:path"`, "1: imports node:path"),
  pure(`const f = async () => {\n  await g()\n}`, "1: is async", "2: awaits"),
  about(purity, "src/protocols/paxos/Acceptor.ts")(`const dice = Math.random()`, "1: uses Math.random"),
  about(purity, "src/protocols/paxos/layer.ts")(`const f = async () => {}`),
  about(purity, "src/runtime/Node.ts")(`const now = Date.now()`),
]

const strictnessCases: ReadonlyArray<Case> = [
  strict(`// any\nconst any = "as any"\nconst x = 1 as const\nconst y = !x\nconst z = (1 as unknown)`),
  strict(`const x: any = 1`, "1: says any"),
  strict(`const x = y as any`, "1: says any"),
  strict(`const f = <A = any>(a: A) => a`, "1: says any"),
  strict(`const x = y as unknown as string`, "1: asserts a type twice"),
  strict(`const x = (y as object) as string`, "1: asserts a type twice"),
  strict(`const x = y!.z`, "1: asserts with ! that a value is there"),
  strict(`const x = ys[0]!`, "1: asserts with ! that a value is there"),
  about(strictness, "test/runtime/Node.test.ts")(`const x: any = 1`),
]

const sized = about(size, "src/model/Log.ts")

const sizeCases: ReadonlyArray<Case> = [
  sized("x\n".repeat(1000)),
  sized("x\n".repeat(1001), "1001: has 1001 lines"),
  sized("x\n".repeat(1000) + "x", "1001: has 1001 lines"),
  sized(`/**\n * Words.\n */\nfunction f() {\n${"x\n".repeat(68)}}`),
  sized(`\nconst f = () => {\n${"x\n".repeat(69)}}`, "2: has a function of 71 lines"),
  sized(`class C {\n*m() {\n${"x\n".repeat(69)}}\n}`, "2: has a function of 71 lines"),
]

const honestyCases: ReadonlyArray<Case> = [
  evasion(`// it.skip("…")\nit("skips a slot", () => {})\nit.effect("only one", () => queue.skip())`),
  evasion(`it.skip("x", () => {})`, "1: uses skip"),
  evasion(`\nit.effect.only("x", () => {})`, "2: uses only"),
  evasion(`describe.todo("x")`, "1: uses todo"),
  evasion(`test.skipIf(slow)("x", () => {})`, "1: uses skipIf", "1: uses skipIf"),
  evasion(`it("x", { retry: 3 }, () => {})`, "1: uses retry"),
  asserting(`it("x", () => { expect(1).toBe(1) })`),
  asserting(`import { strictEqual } from "@effect/vitest/utils"\nit("x", () => { strictEqual(1, 1) })`),
  asserting(`it("x", () => assert.equal(1, 1))`),
  asserting(`// expect(1)\nit("expects much", () => { run() })`, "1: asserts nothing"),
]

const home = ["", "work", "main"].join("/")
const registry = ["registry", "npmjs", "org"].join(".")

const addressCases: ReadonlyArray<Case> = [
  readme(`See https://example.org${home} and src/work/main.ts`),
  readme(`\nRun it in ${home}`, "2: names a path of one machine"),
  readme(`npm --registry https://${registry}`, "1: names a registry's host"),
  lock(`"integrity": "sha512-aHR0cHM6Ly8="`),
  lock(`"tarball": "effect.tgz"`, "1: holds an address"),
  lock(`"resolved": "https://example.org/effect"`, "1: holds an address"),
]

const entriesCases: ReadonlyArray<Case> = [
  about(entries, "src/model/Slot.ts")(""),
  about(entries, "src/model/mod.ts")("", "1: does not export src/model/mod.ts"),
  about(entries, "deno.json")(
    `{ "exports": { "./model": "./src/model/mod.ts" } }`,
    "1: exports src/model/mod.ts, which is no public entry",
  ),
]

const exported = { path: "deno.json", text: `{ "exports": { "./role": "./src/role/mod.ts" } }` }
const variant = about(variants, "src/variants/chain.ts")

const variantsCases: ReadonlyArray<Case> = [
  variant(`import "effect"\nimport "effect/Schema"\nimport "../role/mod.ts"`),
  variant(`\nimport type { Role } from "../role/Role.ts"`, "2: imports src/role/Role.ts, which is no public entry"),
  variant(`export * from "../internal/mod.ts"`, "1: imports src/internal/mod.ts, which is no public entry"),
  variant(`import "./caspaxos.ts"`, "1: imports src/variants/caspaxos.ts, which is no public entry"),
  variant(`import "sorted-btree"`, "1: imports sorted-btree, which is no public entry"),
  about(variants, "src/variants/one/a.ts")(`import "./b.ts"`),
  about(variants, "src/variants/one/a.ts")(
    `import "../two/b.ts"`,
    "1: imports src/variants/two/b.ts, which is no public entry",
  ),
  about(variants, "src/variants/mod.ts")(`export * from "./chain.ts"`),
].map((one) => ({ ...one, others: [exported] }))

const root = {
  path: "src/mod.ts",
  text: `export * as Table from "./model/Table.ts"\nexport { type A, B as C } from "./replicated/errors.ts"`,
}
const ofGroups = about(groups, "src/services/groups/Group.ts")

const groupsCases: ReadonlyArray<Case> = [
  ofGroups(`import "effect/rpc/Rpc"\nimport "./member/enter.ts"\nimport * as Table from "../../model/Table.ts"`),
  ofGroups(`import { type A, B as D } from "../../replicated/errors.ts"`),
  ofGroups(`\nimport { A, C } from "../../replicated/errors.ts"`, "2: imports C from src/replicated/errors.ts"),
  ofGroups(`import * as E from "../../replicated/errors.ts"`, "1: imports everything from src/replicated/errors.ts"),
  ofGroups(`export { freshId } from "../Leases.ts"`, "1: imports freshId from src/services/Leases.ts"),
  ofGroups(`const load = () => import("sorted-btree")`, "1: imports everything from sorted-btree"),
  about(groups, "src/services/lock/service.ts")(`import { freshId } from "../Leases.ts"`),
].map((one) => ({ ...one, others: [root] }))

const pinned = about(pins, "deno.json")

const pinsCases: ReadonlyArray<Case> = [
  pinned(`{ "imports": { "effect": "npm:effect@4.1.0", "core": "npm:@scope/core@1.0.0-beta.2/sub" } }`),
  pinned(`{ "exports": {} }`),
  pinned(`{ "imports": { "effect": "npm:effect@^4.1.0" } }`),
  pinned(`{\n  "imports": {\n    "ws": "npm:ws@^8.23.3" }\n}`, "3: imports npm:ws@^8.23.3"),
  pinned(`{ "imports": { "effect": "npm:effect" } }`, "1: imports npm:effect"),
]

const inDeno = {
  path: "deno.json",
  text: `{ "imports": { "ws": "npm:ws@8.23.4", "@types/ws": "npm:@types/ws@8.18.2" } }`,
}

const versionsCases: ReadonlyArray<Case> = [
  {
    ...about(versions, "package.json")(
      `{\n  "dependencies": { "ws": "^8.23.3" },\n  "devDependencies": { "@types/ws": "8.18.2", "x": "1.0.0" }\n}`,
      "2: names ws ^8.23.3, and deno.json 8.23.4",
      "3: names x 1.0.0, and deno.json none",
    ),
    others: [inDeno],
  },
  { ...about(versions, "package.json")(`{ "dependencies": { "ws": "^8.23.4" } }`), others: [inDeno] },
]

const entry = (lines: ReadonlyArray<string>, ...faults: ReadonlyArray<string>): Case => ({
  ...about(openings, "src/mod.ts")(`/**\n${lines.map((line) => ` * ${line}\n`).join("")} */\nexport {}`, ...faults),
  others: [{ path: "deno.json", text: `{ "exports": { ".": "./src/mod.ts" } }` }],
})

const example = (
  language: string,
) => ["@example Title", "```" + language, `import { Table } from "@synod/synod"`, "```"]
const documented = about(standalone, "src/model/Slot.ts")

const docstringCases: ReadonlyArray<Case> = [
  entry(["Tables.", "", ...example("ts"), "@module"]),
  entry(["Tables.", "", ...example("ts")], "1: does not open with a docstring for the module"),
  entry([...example("ts"), "@module"], "1: does not say what it is for"),
  entry(["Tables.", "", "@module"], "1: has no example that is type-checked"),
  entry(["Tables.", "", ...example("ts ignore"), "@module"], "1: has no example that is type-checked"),
  documented(`/** A slot. The same on every node. */\nconst text = "/** The same. */"`),
  documented(`\n/**\n * The same, but later.\n */\nconst a = 1`, `2: has a docstring that begins with "The same"`),
  documented(
    `interface A {\n  /** That of b. */\n  a: 1\n  /** Those of a. */\n  b: 1\n}`,
    `2: has a docstring that begins with "That of"`,
    `4: has a docstring that begins with "Those of"`,
  ),
]

const ofCore = (text: string, ...faults: ReadonlyArray<string>): Case => ({
  ...about(core, "src/replicated/replica/Replica.ts")(text, ...faults),
  others: [
    { path: "src/services/lock/LockServer.ts", text: `ReplicatedService\n  .make("LockServer", {})` },
    { path: "src/partitions/names.ts", text: `export const serviceName = "~partitions"` },
  ],
})

const coreCases: ReadonlyArray<Case> = [
  ofCore(`// LockServer\nconst outbox = "a system of partitions"`),
  ofCore(`service === "~partitions"`, `1: names the service "~partitions"`),
  ofCore("\nname === `LockServer.${procedure}`", `2: names the service "LockServer"`),
  ofCore(`partAt(state, ["outbox"])`, `1: names a table of actors in "outbox"`),
  ofCore(`sizeOf("state.system.sent")`, `1: names a table of actors in "state.system.sent"`),
]

export const cases: ReadonlyArray<Case> = [
  ...arrowCases,
  ...circleCases,
  ...purityCases,
  ...strictnessCases,
  ...sizeCases,
  ...honestyCases,
  ...addressCases,
  ...entriesCases,
  ...docstringCases,
  ...variantsCases,
  ...groupsCases,
  ...coreCases,
  ...pinsCases,
  ...versionsCases,
]
