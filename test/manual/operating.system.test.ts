/**
 * The operator's pages, followed on three machines: a cluster is founded, backed up, loses a disk and all of its nodes, and is
 * restored. Each machine is a directory; the test plays systemd, and the network between them.
 */
import { spawn } from "node:child_process"
import process from "node:process"
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { follow, freePorts, type Running, temporaryDirectory } from "../cli/program.ts"
import { blocksOf, commandsOf, sh } from "./page.ts"
import { needs } from "../support/programs.ts"

needs("curl")

const first = (page: string, language: string): string => blocksOf(`docs/${page}.md`, language)[0] ?? ""

/** The command line of a page that has these words. */
const line = (page: string, words: string): string => {
  const found = commandsOf(`docs/${page}.md`).find((command) => command.includes(words))
  if (found === undefined) throw new Error(`docs/${page}.md has no command line with "${words}"`)
  return found
}

const names = ["a", "b", "c"]
const secrets = "SYNOD_SECRET=c2VjcmV0IG9mIHRoZSB0ZXN0cyBhbG9uZSwgMzIgYg==\nSYNOD_TOKEN=sesame-sesame-sesame"

it("the commands of the pages found a cluster, back it up, replace a disk, and restore the cluster", async () => {
  const root = temporaryDirectory()
  const port = freePorts()

  /** A text of the pages as it is for one of these machines. */
  const at = (name: string, text: string): string =>
    text.replaceAll(/(?<=^|[\s"=])\/(etc|var|backups|tmp)\b/gm, `${root}/${name}/$1`)
      .replaceAll("/usr/local", `${root}/usr/local`)
      .replaceAll(
        /10\.0\.0\.(\d):7100:7200/g,
        (_, node) => `127.0.0.1:${port - 1 + Number(node)}:${port + 99 + Number(node)}`,
      )
      .replaceAll(/10\.0\.0\.(\d):7200/g, (_, node) => `127.0.0.1:${port + 99 + Number(node)}`)
      .replaceAll("0.0.0.0", "127.0.0.1")
  const env = {
    PATH: `${root}/usr/local/bin:${process.env["PATH"]}`,
    SYNOD_NODES: names.map((_, index) => `127.0.0.1:${port + 100 + index}`).join(","),
    SYNOD_TOKEN: "sesame-sesame-sesame",
  }
  const run = (name: string, command: string) => sh(at(name, command), env)

  const nodes = new Map<string, Running>()
  /** Starts a node by a command of the pages, with its secrets, and waits until it has its vote. */
  const start = async (name: string, command: string) => {
    const script = `${line("operating", "set -a")}\nexec ${command.replace("/usr/local/bin/", "")}`
    const node = follow(
      spawn("sh", ["-c", at(name, script)], { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "pipe"] }),
    )
    nodes.set(name, node)
    await node.printed(/leads|follows/)
  }
  const startAll = (command: string) => Promise.all(names.map((name) => start(name, command)))
  const stop = async (name: string) => expect(await nodes.get(name)?.stop("SIGTERM")).toBe(130)

  mkdirSync(`${root}/usr/local/bin`, { recursive: true })
  await run("a", line("operating", "install.js"))
  const configure = (change: (settings: string) => string) => {
    for (const name of names) {
      const settings = change(first("operating", "toml").replace(`node = "a"`, `node = "${name}"`))
      writeFileSync(`${root}/${name}/etc/synod.toml`, at(name, settings))
    }
  }
  for (const name of names) {
    for (const directory of ["etc", "var/lib", "backups"]) {
      mkdirSync(`${root}/${name}/${directory}`, { recursive: true })
    }
    writeFileSync(`${root}/${name}/etc/synod.secret`, secrets)
  }
  configure((settings) => settings)
  await startAll(line("operating", "--disk new"))
  await run("a", "synod kv put colour green")
  const read = () => run("a", line("security", "curl"))
  expect(await read()).toContain(`"value":"green"`)

  await run("b", line("backup", "synod backup"))
  const [execStart = ""] = /(?<=^ExecStart=).*$/m.exec(first("operating", "ini")) ?? []
  await stop("b")
  await start("b", execStart)

  await stop("c")
  rmSync(`${root}/c/var/lib/synod`, { recursive: true })
  await start("c", line("members", "--disk replaced"))
  await nodes.get("c")?.printed(/votes again/)

  await Promise.all(names.map(stop))
  const restore = line("backup", "synod restore")
  const restored = await Promise.all(names.map((name) => {
    if (name !== "b") cpSync(`${root}/b/backups`, `${root}/${name}/backups`, { recursive: true })
    return run(name, restore.replace("--node a", `--node ${name}`))
  }))
  const contents = restored.map((said) => /contents\W+(\w+)/.exec(said)?.[1])
  expect(contents[0]).toMatch(/\w{8}/)
  expect(new Set(contents).size).toBe(1)

  const [, cluster = "", directory = ""] = /--cluster (\S+) .*--directory (\S+)/.exec(restore) ?? []
  configure((settings) => settings.replace("payments", cluster).replace("/var/lib/synod", directory))
  await startAll(line("backup", "--disk existing"))
  expect(await read()).toContain(`"value":"green"`)
})
