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
  const cluster = boot({}, new URL("../../examples/first-service/theatre.ts", import.meta.url).pathname)
  await cluster.up()
  const here = (line: string) => line.replace(/:720[01]/, `:${cluster.port + 100}`)
  const page = commandsOf("docs/http.md")
  const [watching = "", following = ""] = page.filter((line) => line.startsWith("curl -N"))
  const said: Array<string> = []
  // The README's first command needs its counter.
  for (const line of [...commands.slice(1), ...page.filter((line) => !line.startsWith("curl -N"))]) {
    said.push(await sh(`${here(line)} || echo "exit $?"`, { SYNOD_NODES: cluster.nodes }))
  }
  expect(said).toEqual([
    ...answers.slice(1),
    `{"revision":2}`,
    expect.stringContaining(`"key":"soup","value":"tomato"`),
    expect.stringMatching(/"token":\d+/),
    "",
    `[{"seat":"4A","guest":"Ada"}]`,
    expect.stringMatching(/"_tag": "SeatTaken",\s+"by": "Ada"\s+}\s+exit 2$/),
    expect.stringContaining(`"lease":`),
  ])

  // The last command has an Idempotency-Key.
  for (const other of [101, 102]) {
    expect(await sh(`${page.at(-1)}`.replace(":7200", `:${cluster.port + other}`), {})).toBe(said.at(-1))
  }

  const watch = spawn("sh", ["-c", `exec ${here(watching)} --silent`], { stdio: ["ignore", "pipe", "pipe"] })
  await follow(watch).printed(/^data: .*"value":"tomato"/)

  const live = spawn("sh", ["-c", `exec ${here(following)} --silent`], { stdio: ["ignore", "pipe", "pipe"] })
  await follow(live).printed(/^data: \[{"seat":"4A","guest":"Ada"}\]/)

  const [, formats = "no formats"] = /such as `(disk [^`]+)`/.exec(readFileSync("docs/upgrading.md", "utf8")) ?? []
  expect(said[commands.slice(1).indexOf("deno task synod status")]).toContain(formats)
})
