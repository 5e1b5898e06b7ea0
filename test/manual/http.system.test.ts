/** The pages that use curl on the cluster of `synod start`. */
import { spawn } from "node:child_process"
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { boot, follow } from "../cli/program.ts"
import { commandsOf, sh } from "./page.ts"
import { answers, commands } from "./readme.ts"
import { needs } from "../support/programs.ts"

needs("curl")

it("a cluster starts, and answers the commands of the README and of the page on HTTP", async () => {
  const cluster = boot()
  await cluster.up()
  const here = (line: string) => line.replace(":7201", `:${cluster.port + 100}`)
  const page = commandsOf("docs/http.md")
  const said: Array<string> = []
  for (const line of [...commands, ...page.slice(0, -1)]) {
    said.push(await sh(here(line), { SYNOD_NODES: cluster.nodes }))
  }
  expect(said).toEqual([
    ...answers,
    `{"revision":2}`,
    expect.stringContaining(`"key":"soup","value":"tomato"`),
    expect.stringMatching(/"token":\d+/),
  ])

  const watch = spawn("sh", ["-c", `exec ${here(page.at(-1) ?? "")} --silent`], { stdio: ["ignore", "pipe", "pipe"] })
  await follow(watch).printed(/^data: .*"value":"tomato"/)

  const [, formats = "no formats"] = /such as `(disk [^`]+)`/.exec(readFileSync("docs/upgrading.md", "utf8")) ?? []
  expect(said[commands.indexOf("deno task synod status")]).toContain(formats)
})
