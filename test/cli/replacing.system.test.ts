/** Nodes whose settings and disks name different members, and the documented ways to change a cluster. */
import { readFileSync, rmSync, writeFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { command } from "./inProcess.ts"
import { freePorts, run, type Running, temporaryDirectory } from "./program.ts"

const page = readFileSync(new URL("../../docs/members.md", import.meta.url), "utf8")

/** The arguments of a command on the page, with the given values for its flags. */
const documented = (pattern: RegExp, values: { readonly [flag: string]: string }): ReadonlyArray<string> => {
  const line = page.split("\n").map((line) => line.trim()).find((line) =>
    line.startsWith("synod ") && pattern.test(line)
  )
  if (line === undefined) return expect.fail(`the page has no command that matches ${pattern}`)
  const [, ...words] = line.split(" ")
  return words.map((word, index) => values[words[index - 1] ?? ""] ?? word)
}

/** Machines that are named by letters, each with its own ports and directory. */
const machines = (letters: string) => {
  const [port, root] = [freePorts(), temporaryDirectory()]
  const portOf = (name: string) => port + letters.indexOf(name)
  const directoryOf = (name: string, cluster = "first") => `${root}/${cluster}/${name}`
  return {
    directoryOf,
    addressOf: (name: string) => `127.0.0.1:${portOf(name) + 100}`,
    /** The setting `members`. A node runs on the machine with its name, or on the one to which it has moved. */
    membersOf: (names: string, moved: { readonly [name: string]: string } = {}) =>
      Array.from(names, (name) => {
        const at = portOf(moved[name] ?? name)
        return `${name}=127.0.0.1:${at}:${at + 100}`
      }).join(),
    /** Writes the settings of a node, and returns the file. */
    configure: (node: string, members: string, cluster = "first"): string => {
      const file = `${root}/${node}.toml`
      const settings = { node, members, cluster, directory: directoryOf(node, cluster), secret: "x".repeat(32) }
      const lines = Object.entries(settings).map(([name, value]) => `${name} = "${value}"\n`)
      writeFileSync(file, lines.join(""), { mode: 0o600 })
      return file
    },
  }
}

const serve = (config: string, disk: string): Running => run(["serve", "--config", config, "--disk", disk])

const agrees = (node: Running) => node.printed(/leads|follows/)

const put = async (address: string, key: string, value: string) => {
  const body = JSON.stringify({ value })
  const headers = { "content-type": "application/json" }
  const response = await fetch(`http://${address}/v1/kv/${key}`, { method: "PUT", headers, body })
  expect(await response.json()).toEqual({ revision: expect.any(Number) })
}

const range = async (address: string) => (await command("kv", "range", "--nodes", address)).out.split("\n")

describe("An edit of members", () => {
  it("does not add nodes: the old one continues alone, the new ones wait, and their status says what to do", async () => {
    const { addressOf, configure, membersOf } = machines("abc")
    const first = serve(configure("a", membersOf("a")), "new")
    await agrees(first)
    await put(addressOf("a"), "order", "paid")
    const added = ["b", "c"].map((name) => serve(configure(name, membersOf("abc")), "new"))
    await first.stop("SIGTERM")
    const a = serve(configure("a", membersOf("abc")), "existing")
    await a.printed(/belongs to a cluster of a; "members" also names b, c, which it ignores; to change the members/)
    await agrees(a)
    for (const node of added) {
      await node.printed(/not connected to a .*: a belongs to a cluster of a, and this node to one/)
    }
    for (const name of ["b", "c"]) {
      await a.printed(
        new RegExp(`closed the connection .*: ${name} belongs to a cluster of a, b, c, and this node to one`),
      )
    }
    expect(await range(addressOf("a"))).toEqual(["order\tpaid"])
    const ready = await fetch(`http://${addressOf("b")}/ready`)
    expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining("this node has no vote yet")])
    const { err } = await command("status", "--nodes", ["a", "b", "c"].map(addressOf).join())
    const lines = err.split("\n").filter((line) => line.includes("follow docs/members.md"))
    expect(new Set(lines.map((line) => line.slice(0, 2)))).toEqual(new Set(["a:", "b:", "c:"]))
    expect(added.flatMap(({ lines }) => lines.filter((line) => /leads|follows/.test(line)))).toEqual([])
  })
})

it("A node that lost its disk stops if it is started as a second cluster of the same name", async () => {
  const { configure, directoryOf, membersOf } = machines("abc")
  const nodes = new Map(Array.from("abc", (name) => [name, serve(configure(name, membersOf("abc")), "new")]))
  for (const node of nodes.values()) await agrees(node)
  await nodes.get("c")?.stop("SIGKILL")
  rmSync(directoryOf("c"), { recursive: true })
  const settings = configure("c", membersOf("c"))
  for (const disk of ["new", "existing"]) {
    const alone = serve(settings, disk)
    expect(await alone.ended).toBe(1)
    expect(alone.lines.join("\n")).toContain(
      "runs in a cluster of a, b, c that knows another disk of c. To join it, start c on",
    )
  }
})

describe("docs/members.md", () => {
  it("replaces a lost machine by one at another address", async () => {
    const { addressOf, directoryOf, configure, membersOf } = machines("abcd")
    const nodes = new Map(Array.from("abc", (name) => [name, serve(configure(name, membersOf("abc")), "new")]))
    for (const node of nodes.values()) await agrees(node)
    await put(addressOf("a"), "order", "paid")
    await nodes.get("c")?.stop("SIGKILL")
    rmSync(directoryOf("c"), { recursive: true })

    const members = membersOf("abc", { c: "d" })
    for (const name of ["a", "b"]) {
      await nodes.get(name)?.stop("SIGTERM")
      const node = serve(configure(name, members), "existing")
      nodes.set(name, node)
      await agrees(node)
    }
    const c = run(documented(/^synod serve .*replaced/, { "--config": configure("c", members) }))
    await c.printed(/it votes again/)
    await nodes.get("a")?.stop("SIGTERM")
    await put(addressOf("d"), "order-2", "paid")
    expect(await range(addressOf("d"))).toEqual(["order\tpaid", "order-2\tpaid"])
  })
})
