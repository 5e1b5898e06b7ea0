import { X509Certificate } from "node:crypto"
import { readFileSync, rmSync, statSync } from "node:fs"
import { expect, it } from "vitest"
import { output, temporaryDirectory } from "../../cli/program.ts"
import { makeAuthority, makeIdentity } from "./certificates.ts"

const program = new URL("./certificates.ts", import.meta.url).pathname

it("Certificates for trying out TLS are valid for a host's address as well as its name", async () => {
  const authority = await makeAuthority()
  const of = async (host: string) => new X509Certificate((await makeIdentity(host, authority)).certificate)

  const [named, four, six] = [await of("a.example"), await of("10.0.0.1"), await of("fd00::1")]
  expect(named.checkHost("a.example")).toBe("a.example")
  expect(four.checkIP("10.0.0.1")).toBe("10.0.0.1")
  expect(six.checkIP("fd00::1")).toBe("fd00::1")
  expect(four.checkIP("10.0.0.2")).toBeUndefined()
  for (const certificate of [named, four, six]) {
    expect(certificate.checkHost("localhost")).toBe("localhost")
    expect(certificate.checkIP("127.0.0.1")).toBe("127.0.0.1")
  }
})

it("deno task certificates explains why it cannot write to a directory", async () => {
  for (const directory of [`${program}/below`, program]) {
    const { code, err, out } = await output(program, [directory, "a.example"])
    expect({ code, out }).toEqual({ code: 1, out: "" })
    expect(err).toMatch(/^cannot write certificates to .*certificates\.ts(\/below)?: .*; name another directory$/)
  }
})

it("deno task certificates signs for a new host with the authority in the directory, or refuses", async () => {
  const directory = temporaryDirectory()
  const read = (name: string) => new X509Certificate(readFileSync(`${directory}/${name}.pem`))
  await output(program, [directory, "a.example"])
  const authority = read("authority")
  expect(statSync(`${directory}/authority.key`).mode & 0o777).toBe(0o600)

  expect(await output(program, [directory, "b.example"])).toMatchObject({ code: 0 })
  expect(read("b.example").verify(authority.publicKey)).toBe(true)

  expect(await output(program, [directory, "authority"])).toMatchObject({ code: 2 })
  rmSync(`${directory}/authority.key`)
  expect(await output(program, [directory, "c.example"])).toMatchObject({
    code: 1,
    err: expect.stringContaining("authority.pem exists, and cannot sign"),
  })
  expect(read("authority").fingerprint256).toBe(authority.fingerprint256)
})
