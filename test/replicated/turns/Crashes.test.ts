import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { Effect, Exit, Scope } from "effect"
import { expect, it, onTestFinished } from "vitest"
import type { Runnable } from "../../../src/replicated/machine/run/Runnable.ts"
import { Crashes } from "../../../src/replicated/replica/turns/Crashes.ts"
import { openCrashNotes } from "../../../src/serve/crashNotes.ts"

const ann: Runnable = { procedure: "Room.Post", actor: "ann", limitMs: 5000 }

/** A node on a directory of its own. A crash is a start without a stop. */
const makeNode = () => {
  const directory = mkdtempSync(`${tmpdir()}/synod-crashes-`)
  let scope = Scope.makeUnsafe()
  const start = () => new Crashes(Effect.runSync(Scope.provide(openCrashNotes(directory), scope)), () => 0)
  const stop = () => Effect.runSync(Scope.close(scope, Exit.void))
  let crashes = start()
  onTestFinished(() => (stop(), rmSync(directory, { recursive: true })))
  const run = (name: string, fate: "completed" | "stopped" | "crashed", runnable = ann) => {
    if (crashes.begin(runnable, name, String) !== undefined) return "refused"
    if (fate === "crashed") crashes = start()
    else crashes.end(fate)
    return fate
  }
  const crashesBy = (name: string, runnable = ann) =>
    Array.from({ length: 10 }, () => run(name, "crashed", runnable)).indexOf("refused")
  const restart = () => {
    stop()
    expect(readdirSync(directory)).toEqual([])
    scope = Scope.makeUnsafe()
    crashes = start()
  }
  return { directory, run, crashesBy, restart, takeOver: () => crashes.takeOver() }
}

it("a node refuses a run after three crashes, or two after a takeover, until an orderly restart", () => {
  const node = makeNode()
  expect(node.crashesBy("huge")).toBe(3)
  expect(node.run("small", "completed")).toBe("completed")
  node.restart()
  node.takeOver()
  expect(node.crashesBy("huge")).toBe(2)
})

it("crashes by chance blame no run that completes in between, but a stop clears nothing", () => {
  const fatesWith = (between: "completed" | "stopped") => {
    const { run } = makeNode()
    return Array.from({ length: 5 }, () => [run("usual", between), run("usual", "crashed")]).flat()
  }
  expect(fatesWith("completed")).not.toContain("refused")
  expect(fatesWith("stopped")).toContain("refused")
})

it("a burst of one sender costs the crashes of two runs, and other senders and an operator get their tries", () => {
  const { crashesBy, run } = makeNode()
  const message = { ...ann, sender: "eve" }
  expect(["1", "2", "3", "4"].map((actor) => crashesBy(actor, { ...message, actor }))).toEqual([3, 2, 0, 0])
  expect(run("5", "completed", { ...message, sender: "bob" })).toBe("completed")
  expect(crashesBy("retried", { ...message, allowance: "full" })).toBe(2)
})

it("a message that another node has refused does not run", () => {
  expect(makeNode().run("listed", "crashed", { ...ann, allowance: "none" })).toBe("refused")
})

it("a node finds the run after more crashes than its file has room for", () => {
  const { crashesBy, run } = makeNode()
  for (let n = 0; n < 100; n++) run(`${n}`, "crashed")
  expect(crashesBy("huge")).toBe(2)
})

it.each([0, 3, 100, 1000])("a damaged file of %i bytes refuses nothing, and hides no crash", (length) => {
  const { crashesBy, directory } = makeNode()
  writeFileSync(`${directory}/running`, "x".repeat(length))
  expect(crashesBy("huge")).toBe(3)
})
