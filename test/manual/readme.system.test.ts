/** The README's counter as a cluster of processes, and the README's commands on it. It is the one real cluster of the quick tests. */
import { readFileSync } from "node:fs"
import { expect, it } from "vitest"
import { boot, temporaryDirectory } from "../cli/program.ts"
import { blocksOf, commandsOf, sh } from "./page.ts"
import { answers, commands } from "./readme.ts"

const counter = "examples/actors/counter.ts"

it("the counter starts as a cluster, and answers the commands and the call that the README shows", async () => {
  expect(readFileSync(counter, "utf8").replace(/^.*\n/, "")).toBe(blocksOf("README.md", "ts")[0])
  expect(commandsOf("README.md")).toContain(`deno run -A ${counter} start`)
  const { nodes, port, up } = boot({}, counter)
  await up()

  const said: Array<string> = []
  for (const line of commands) {
    // These tests have no curl. http.system.test.ts runs such lines as they are.
    const [, body, path] = /^curl -d '(.*)' localhost:7200(\S+)$/.exec(line) ?? []
    if (path === undefined) said.push(await sh(line, { SYNOD_NODES: nodes }))
    else {said.push(
        await (await fetch(`http://127.0.0.1:${port + 100}${path}`, {
          method: "POST",
          headers: { "content-type": "application/json" },
          body: `${body}`,
        })).text(),
      )}
  }
  expect(said).toEqual(answers)

  const add = `${temporaryDirectory()}/add.ts`
  const code = readFileSync("examples/actors/add.ts", "utf8").replace(":7200", `:${port + 100}`)
  await Deno.writeTextFile(add, code.replace("./counter.ts", `${Deno.cwd()}/${counter}`))
  expect(await sh(`deno run -A --config deno.json ${add}`)).toBe("3")
})
