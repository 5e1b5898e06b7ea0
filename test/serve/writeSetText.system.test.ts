/** The text of a write set, on three nodes in this process with real sockets and disks. */
import { expect, it, onTestFinished, vi } from "vitest"
import { minLength } from "../../src/model/JsonText.ts"
import { temporaryDirectory } from "../cli/program.ts"
import { serveThree } from "./served.ts"

const request = (address: string, path: string, init?: RequestInit) =>
  fetch(`http://${address}/v1/kv/${path}`, {
    ...init,
    headers: { "content-type": "application/json", connection: "close" },
  })

const put = async (address: string, key: string, value: string) => {
  while (true) {
    const response = await request(address, key, { method: "PUT", body: JSON.stringify({ value }) })
    await response.text()
    if (response.ok) return
  }
}

it.each(["multi-paxos", "raft"])("%s: one node writes a long write set as JSON, and all store it", async (protocol) => {
  const value = `needle\t\n"\\\0\ud800中`.padEnd(minLength, ".")
  const served = await serveThree(temporaryDirectory(), () => ({ protocol }), (address) => put(address, "short", "x"))
  const valuesAtAll = () =>
    Promise.all(served.addresses.map(async (address) => (await (await request(address, "long")).json()).value))
  const stringify = vi.spyOn(JSON, "stringify")
  onTestFinished(() => stringify.mockRestore())
  await put(`${served.addresses[0]}`, "long", value)
  expect(await valuesAtAll()).toEqual([value, value, value])
  expect(stringify.mock.results.filter(({ value }) => /\["synod \d.*needle/.test(value))).toHaveLength(1)
  stringify.mockRestore()
  await served.restart(() => ({}))
  expect(await valuesAtAll()).toEqual([value, value, value])
})
