/** The files of commands, in real processes: pipes, full disks, syncs and signals. */
import { spawn } from "node:child_process"
import { readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs"
import { open } from "node:fs/promises"
import { expect, it, onTestFinished } from "vitest"
import { decided, fileOf } from "../serve/backup/fixture.ts"
import { needs } from "../support/programs.ts"
import { execute, follow, freePorts, run, running, synodItself, temporaryDirectory } from "./program.ts"

needs("bash", "git", "strace")

/** A shell in a new directory. There, "$@" is the program. */
const shell = () => {
  const cwd = realpathSync(temporaryDirectory())
  const sh = (line: string) => execute("bash", ["-o", "pipefail", "-c", line, "bash", ...running(synodItself)], { cwd })
  return { cwd, sh }
}

const restore = '"$@" restore --cluster next --node a'

it("settings come from standard input, and a backup goes through pipes", async () => {
  const [{ cwd, sh }, port] = [shell(), freePorts()]
  // Here standard input may be a socket, whose path cannot be opened.
  const child = spawn("env", running(synodItself, "serve", "--config", "/dev/stdin", "--disk", "new"), { cwd })
  child.stdin.end(
    `node = "a"\nmembers = "a=127.0.0.1:${port}:${port + 100}"\ndirectory = "a"\nsecret = "sixteen characters"`,
  )
  await follow(child).printed(/leads, /)
  const backup = `"$@" backup --nodes 127.0.0.1:${port + 100}`
  expect(await sh(`${backup} - | ${restore} --from - --directory b`))
    .toMatchObject({ code: 0, err: expect.stringContaining("The output holds cluster synod") })
  expect(await sh(`${backup} /dev/stdout --json > file && "$@" preflight --from <(cat file)`)).toMatchObject({
    code: 0,
  })
  expect(await sh(`${backup} - > /dev/full`)).toMatchObject({
    code: 1,
    err: expect.stringContaining("its disk is full"),
  })
})

it("a trace goes from simulate to its page through pipes", async () => {
  const simulate = '"$@" simulate --protocol paxos --seed 1 --duration "2 seconds" --trace -'
  expect(await shell().sh(`${simulate} | "$@" trace -`))
    .toMatchObject({ code: 0, out: expect.stringMatching(/^<!doctype html>.*<\/html>$/is) })
})

it.each([
  ['"$@" keys a', ["/x/y/z/a.key", "/x/y/z/keys.json"]],
  [`${restore} --from backup`, []],
])("%s syncs each directory that gets a new name", async (command, files) => {
  const { cwd, sh } = shell()
  writeFileSync(`${cwd}/backup`, fileOf())
  expect(await sh(`strace -f --seccomp-bpf -y -e fsync -o syncs ${command} --directory x/y/z`)).toMatchObject({
    code: 0,
  })
  const syncs = readFileSync(`${cwd}/syncs`, "utf8")
  expect(["", "/x", "/x/y", "/x/y/z", ...files].filter((path) => !syncs.includes(`<${cwd}${path}>`))).toEqual([])
})

it("keys leaves no file if one does not fit, and git ignores its private keys", async () => {
  const { cwd, sh } = shell()
  expect(await sh(`trap '' XFSZ; ulimit -f 1; "$@" keys {a..z}`))
    .toMatchObject({ code: 1, err: expect.stringContaining("ulimit -f") })
  expect(readdirSync(`${cwd}/keys`)).toEqual([])
  expect((await sh(`"$@" keys a >&2 && git init -q && git check-ignore keys/*`)).out).toBe("keys/a.key")
})

it("a restore without room says to restore again, and not to start a node", async () => {
  const { cwd, sh } = shell()
  writeFileSync(`${cwd}/backup`, fileOf({ ...decided, slots: [["x".repeat(3_000_000)]] }))
  const { code, err } = await sh(`trap '' XFSZ; ulimit -f 1024; ${restore} --from backup --directory a`)
  expect([code, err]).toEqual([1, expect.stringMatching(/too large.*restore again/is)])
  expect(err).not.toContain("start")
})

it("SIGTERM ends a command whose pipe is silent", async () => {
  const { cwd, sh } = shell()
  await sh("mkfifo pipe")
  const preflight = run(["preflight", "--from", `${cwd}/pipe`])
  const pipe = await open(`${cwd}/pipe`, "w")
  onTestFinished(() => pipe.close())
  expect(await preflight.stop("SIGTERM")).toBe(130)
})
