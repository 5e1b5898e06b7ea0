import { Effect } from "effect"
import { expect, it } from "vitest"
import { LockServer, WebSocketClient } from "../../src/mod.ts"
import { command } from "./inProcess.ts"
import { freePorts, run, temporaryDirectory } from "./program.ts"

it("the command that `members recover --protocol` prints starts a cluster with the old data and higher tokens", async () => {
  const [root, port] = [temporaryDirectory(), freePorts()]
  const [address, nodes, views] = [`127.0.0.1:${port}:${port + 100}`, `127.0.0.1:${port + 100}`, port + 101]
  const serve = (line: string) => run([...line.split(" "), "--secret", "x".repeat(32)])
  serve(`serve --node v --serves views --disk new --directory ${root}/v --members v=127.0.0.1:${port + 1}:${views}`)
  let node = serve(`serve --node a --disk new --directory ${root}/0 --members a=${address}`)
  await node.printed(/leads/)

  const fencingToken = () =>
    LockServer.withLock("report")(({ token }) => Effect.succeed(token)).pipe(
      Effect.provide(WebSocketClient.layer({ urls: [`http://${nodes}`] })),
      Effect.runPromise,
    )

  for (const [index, protocol] of ["primary-backup-view-service", "raft"].entries()) {
    expect(await command("kv", "put", "next", protocol, "--nodes", nodes)).toMatchObject({ code: 0 })
    const before = await fencingToken()
    await node.stop()
    const disks = ["--from", `${root}/${index}`, "--directory", `${root}/${index + 1}`]
    const { err } = await command(
      "members",
      "recover",
      ...disks,
      "--cluster",
      protocol,
      "--protocol",
      protocol,
      "--yes",
    )
    const [line = ""] = /serve --.*/.exec(err) ?? []
    node = serve(line.replace("HOST:PEER-PORT:CLIENT-PORT", address).replace("ADDRESSES", `127.0.0.1:${views}`))
    await node.printed(/leads/)
    expect(await command("kv", "get", "next", "--nodes", nodes)).toMatchObject({ code: 0, out: protocol })
    expect((await command("members", "--nodes", nodes)).out).toContain(`runs ${protocol}`)
    // The lost majority may have granted many more than the survivor knows.
    expect(await fencingToken()).toBeGreaterThan(before + 1000)
  }
})
