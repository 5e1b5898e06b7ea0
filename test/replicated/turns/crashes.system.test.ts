import { expect, it } from "vitest"
import { freePorts, run, temporaryDirectory } from "../../cli/program.ts"

const program = new URL("./crashesMain.ts", import.meta.url).pathname

it("a timer that crashes its node is listed after three crashes, and stays so after an orderly restart", async () => {
  const [port, directory] = [freePorts(), temporaryDirectory()]
  const settings = ["--node", "a", "--members", `a=127.0.0.1:${port}:${port + 100}`, "--directory", directory]
  const start = (disk = "existing") =>
    run(["serve", ...settings, "--disk", disk], { SYNOD_SECRET: "a secret that is long enough" }, program)
  const light = async (node: ReturnType<typeof start>, key: string) => {
    await Promise.all([node.printed(/leads/), node.printed(/serves clients/)])
    expect((await fetch(`http://127.0.0.1:${port + 100}/v1/actors/Fuse/${key}/Light`, { method: "POST" })).ok).toBe(
      true,
    )
  }
  const first = start("new")
  await light(first, "bad")
  expect([await first.ended, await start().ended, await start().ended]).toEqual([137, 137, 137])
  const refusing = start()
  await refusing.printed(/is stuck.*had ended its node's process twice/)
  await light(refusing, "good")
  await refusing.printed(/harmless/)
  await refusing.stop()
  await start().printed(/had ended its node's process twice/)
})
