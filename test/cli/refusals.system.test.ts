/** What commands print, and how they end, if they cannot do what they are asked. */
import { writeFileSync } from "node:fs"
import { describe, expect, it } from "vitest"
import { command } from "./inProcess.ts"
import { temporaryDirectory } from "./program.ts"

describe("synod start", () => {
  it.each([
    ["--nodes", "0", "Expected: a whole number from 1 to 25"],
    ["--nodes", "2", "--nodes: 2 members tolerate no more failures than 1"],
    ["--nodes", "27", "Expected: a whole number from 1 to 25"],
    ["--protocol", "zab", 'this program has no protocol "zab"'],
    ["--protocol", "paxos", "paxos is a consensus protocol and keeps no log"],
  ])("refuses %s %s", async (flag, value, words) => {
    const { code, err } = await command("start", flag, value)
    expect(code).toBe(1)
    expect(err).toContain(words)
  })

  it("explains why it cannot make its directory", async () => {
    const file = `${temporaryDirectory()}/file`
    writeFileSync(file, "")
    const { code, err } = await command("start", "--directory", file)
    expect(code).toBe(1)
    expect(err).toBe(`ERROR\n  cannot write ${file}: a file with this name already exists; choose another path`)
    expect(await command("start", "--directory", "")).toMatchObject({
      code: 1,
      err: expect.stringContaining("Missing value for flag --directory. Expected: a path"),
    })
  })
})

describe("synod", () => {
  it("names the node that it cannot reach, and reports that the call was not carried out", async () => {
    const { code, err } = await command("kv", "get", "name", "--nodes", "127.0.0.1:1", "--timeout", "300 millis")
    expect(code).toBe(1)
    expect(err).toContain("the call was not carried out in time and never will be")
    expect(err).toMatch(/SYNOD_NODES or --nodes.*127\.0\.0\.1:1/)
  })

  it("reports that the file of trusted authorities cannot be read", async () => {
    const { code, err } = await command("kv", "get", "name", "--authority", "/nowhere.pem")
    expect(code).toBe(1)
    expect(err).toBe(
      "ERROR\n  the file of --authority (SYNOD_AUTHORITY), /nowhere.pem, cannot be read: there is no such file or directory",
    )
  })

  it("prints the error and the usage after wrong arguments", async () => {
    const { code, err, out } = await command("kv", "put", "name")
    expect(code).not.toBe(0)
    expect(out + err).toContain("Missing required argument: value")
    expect(out + err).toContain("USAGE")
  })

  it("accepts --json before a command, after it, or both, if the command has that flag", async () => {
    const day = ["simulate", "--protocol", "paxos", "--seed", "1", "--duration", "1 second"]
    const [before, behind] = [await command("--json", ...day), await command(...day, "--json")]
    expect(JSON.parse(before.out)).toMatchObject({ seed: 1 })
    expect(before).toEqual(behind)
    expect(await command("--json", "--json", ...day, "--json", "--json")).toEqual(before)
    expect(await command("--json", "serve")).toMatchObject({
      code: 1,
      err: expect.stringContaining("Unrecognized flag: --json in command synod serve"),
    })
  })

  it("prints completions for shells", async () => {
    expect((await command("--completions", "bash")).out).toContain("kv")
  })

  it("refuses to run a node that is not among its members, and shows every way to set them", async () => {
    const { code, err } = await command(
      ...[
        "serve",
        "--node",
        "z",
        "--members",
        "a=127.0.0.1:1:2",
        "--secret",
        "x".repeat(32),
        "--directory",
        "/nowhere",
      ],
    )
    expect(code).toBe(1)
    expect(err).toContain(`node "z" is not among a (setting "members": --members, SYNOD_MEMBERS`)
  })

  it("requires the port of a node", async () => {
    const { code, err } = await command("kv", "get", "name", "--nodes", "127.0.0.1:7200,localhost")
    expect(code).toBe(1)
    expect(err).toContain(`the nodes of a client: "localhost" has no port; write HOST:PORT`)
  })
})

it.each(["::1:7200", "http://fd00::1:7200"])("a client says where the brackets belong in %s", async (address) => {
  expect(await command("status", "--nodes", `[::1]:7200,${address}`)).toMatchObject({
    code: 1,
    err: expect.stringContaining(
      `"${address}" in --nodes (SYNOD_NODES) is not HOST:PORT: put an IPv6 address in brackets`,
    ),
  })
})
