/** A real nginx, with the configuration from the manual. */
import { expect } from "@effect/vitest"
import { Effect } from "effect"
import { spawn } from "node:child_process"
import { readFileSync, writeFileSync } from "node:fs"
import process from "node:process"
import { follow, temporaryDirectory } from "../../cli/program.ts"
import { pathOf } from "../../support/programs.ts"

export const eventually = <A>(look: () => Promise<A>, expected: unknown) =>
  Effect.promise(() => expect.poll(look, { timeout: 60_000 }).toEqual(expected))

export const urlAt = (port: number) => `http://127.0.0.1:${port}/synod/`

/** Runs nginx in front of three ports. Outside `/synod/`, it serves the files of the directory that it returns. */
export const nginx = Effect.fnUntraced(function* (port: number, nodes: ReadonlyArray<number>, without = /^$/) {
  const directory = temporaryDirectory()
  const block = (/```nginx\n(.*?)```/s.exec(readFileSync("docs/proxies.md", "utf8"))?.[1] ?? "")
    .replace(/10\.0\.0\.(\d):7200/g, (_, number) => `127.0.0.1:${nodes[number % nodes.length]}`)
    .replace("8080", `127.0.0.1:${port}`)
    .replace(without, "")
  const paths = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${kind};`)
  writeFileSync(`${directory}/index.html`, "<!doctype html>")
  writeFileSync(
    `${directory}/nginx.conf`,
    `daemon off; master_process off; pid pid; error_log stderr; events {}
    http { access_log off; root .; types { text/html html; text/javascript js; } ${paths.join(" ")}\n${block} }`,
  )
  // On Debian, only root has this directory on its PATH.
  const program = pathOf("nginx", { PATH: `${process.env.PATH}:/usr/sbin` })
  follow(spawn(program, ["-e", "stderr", "-p", directory, "-c", "nginx.conf"]))
  yield* eventually(async () => (await fetch(`${urlAt(port)}health`)).text(), "running\n")
  return directory
})
