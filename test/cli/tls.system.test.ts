/**
 * The steps of docs/security.md#tls on a live cluster: they turn TLS on and replace certificates node by node, without an
 * outage.
 */
import http, { type RequestOptions } from "node:http"
import https from "node:https"
import { writeFileSync } from "node:fs"
import { expect, it } from "vitest"
import { Record } from "effect"
import { type Identity, makeAuthority, makeIdentity } from "../network/websocket/certificates.ts"
import { temporaryDirectory } from "./program.ts"
import { type Name, names, serveThree } from "../serve/served.ts"

/** The files that the nodes' settings name. Each certificate is for its node's name. */
const filesIn = (directory: string) => {
  const file = (name: Name, kind: string) => `${directory}/${name}.${kind}`
  return {
    trust: (...authorities: ReadonlyArray<Identity>) => {
      const text = authorities.map(({ certificate }) => certificate).join("")
      for (const name of names) writeFileSync(file(name, "authority"), text)
    },
    issue: async (authority: Identity) => {
      for (const name of names) {
        const { certificate, key } = await makeIdentity(name, authority)
        writeFileSync(file(name, "pem"), certificate)
        writeFileSync(file(name, "key"), key)
      }
    },
    settingsOf: (name: Name) => ({
      peerCertificate: file(name, "pem"),
      peerKey: file(name, "key"),
      peerAuthority: file(name, "authority"),
      peerCertificateName: "{node}",
      clientCertificate: file(name, "pem"),
      clientKey: file(name, "key"),
      clientAuthority: file(name, "authority"),
    }),
  }
}

/** Sends a request by a client that trusts these authorities, and returns the status of the answer. */
const statusOf = (url: string, authorities: ReadonlyArray<Identity>, options: RequestOptions = {}, body?: string) =>
  new Promise<number | undefined>((resolve, reject) => {
    const asked = url.startsWith("https:")
      ? https.request(url, { ...options, agent: false, ca: authorities.map(({ certificate }) => certificate) })
      : http.request(url, { ...options, agent: false })
    asked.once("error", reject)
    asked.once("response", (response) => response.resume().once("end", () => resolve(response.statusCode)))
    asked.end(body)
  })

/** Writes by HTTP, and repeats it until it succeeds, because a leader may have to be elected first. */
const writeAt = async (url: string, ...authorities: ReadonlyArray<Identity>): Promise<void> => {
  const put = { method: "PUT", headers: { "content-type": "application/json" } }
  while (await statusOf(`${url}/v1/kv/name`, authorities, put, JSON.stringify({ value: "Ada" })) !== 200);
}

it("TLS can be turned on and off node by node, while clients switch", async () => {
  const directory = temporaryDirectory()
  const { issue, settingsOf, trust } = filesIn(directory)
  const authority = await makeAuthority()
  let write = (address: string) => writeAt(`http://${address}`)
  const cluster = await serveThree(directory, () => ({}), (address) => write(address))

  await issue(authority)
  trust(authority)
  await cluster.restart((name) => ({ ...settingsOf(name), tls: "optional" }))
  write = (address) => writeAt(`https://${address}`, authority)
  await cluster.restart(() => ({ tls: "" }))
  for (const address of cluster.addresses) await expect(fetch(`http://${address}/health`)).rejects.toThrow()

  await cluster.restart(() => ({ tls: "optional" }))
  write = (address) => writeAt(`http://${address}`)
  await cluster.restart((name) => ({ ...Record.map(settingsOf(name), () => ""), tls: "" }))
})

it("certificates can be replaced node by node, even by those of another authority", async () => {
  const directory = temporaryDirectory()
  const { issue, settingsOf, trust } = filesIn(directory)
  const [old, next] = [await makeAuthority(), await makeAuthority()]
  await issue(old)
  trust(old)
  const cluster = await serveThree(directory, settingsOf, (address) => writeAt(`https://${address}`, old, next))

  trust(old, next)
  await cluster.restart(() => ({}))
  await issue(next)
  await cluster.restart(() => ({}))
  trust(next)
  await cluster.restart(() => ({}))
  expect(await statusOf(`https://${cluster.addresses[0]}/health`, [next])).toBe(200)
})
