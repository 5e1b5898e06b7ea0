/**
 * Imports every entry, makes a client, and serves a node with `main`, by the arguments of `synod serve`. Prints what each step
 * has changed in the process, and what `AsyncLocalStorage` holds for two callbacks that a library has bound.
 */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks"
import { readFileSync } from "node:fs"
import process from "node:process"
import { setFlagsFromString } from "node:v8"
import { Effect } from "effect"
import { watchProcess } from "./ProcessState.ts"

const changes = watchProcess()
const report: Record<string, ReadonlyArray<string>> = {}

const root = new URL("../../", import.meta.url)
const { exports } = JSON.parse(readFileSync(new URL("deno.json", root), "utf8"))
for (const path of Object.values<string>(exports)) await import(new URL(path, root).href)
report.importing = changes()

const { KeyValue, leaveAsyncContext, Transaction, WebSocketClient } = await import("../../src/mod.ts")
const { main } = await import("../../src/cli/mod.ts")
const client = WebSocketClient.layer({ urls: [`ws://127.0.0.1:${process.argv.at(-1)?.split(":").at(-1)}`] })
await Effect.runPromise(Effect.provide(KeyValue.client, client))
report.client = changes()

// The token of another provider, in the program's own object.
const app = { services: [], token: "of the mail provider" }
main(app)
const use = Effect.flatMap(KeyValue.client, ({ Put }) => Transaction.run(Put({ key: "a", value: "b" })))
await Effect.runPromise(Effect.provide(use, client))
report.main = changes()

const user = new AsyncLocalStorage<string>()
const bound = ["ada", "bob"].map((name) => user.run(name, () => AsyncResource.bind(() => `${user.getStore()}`)))
report.users = bound.map((callback) => callback())

// The comparison must be able to fail.
leaveAsyncContext()
await import("effect/schema/SchemaJITCompiler/enable")
setFlagsFromString("--stack-trace-limit=11")
Error.stackTraceLimit = 12
report.planted = changes()

console.log(JSON.stringify(report))
