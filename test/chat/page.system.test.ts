/** examples/chat on three processes, with two users in a real browser. */
import { readFileSync, rmSync } from "node:fs"
import process from "node:process"
import type { Page } from "playwright-core"
import { expect, it, onTestFinished } from "vitest"
import { freePorts, run, type Running, temporaryDirectory } from "../cli/program.ts"
import { bundle } from "../support/bundle.ts"
import { OpenIdProvider, signIn } from "../support/OpenIdProvider.ts"
import { useBrowser } from "../trace/browser.ts"

const open = useBrowser()
const [first, second] = [`${process.cwd()}/examples/chat/main.ts`, `${process.cwd()}/test/chat/second.ts`]
const script = "examples/chat/public/page.js"
const secrets = {
  SYNOD_SECRET: "a secret of some length",
  SYNOD_TOKEN: "correct horse battery",
}
const names = ["a", "b", "c"]

const enter = async (page: Page, label: string, text: string) => {
  await page.getByLabel(label).fill(text)
  await page.getByLabel(label).press("Enter")
}
const write = (page: Page, text: string) => enter(page, "Write in #general", text)
const stored = (page: Page) => page.locator(".posts li[aria-busy=false] p")
const shows = (page: Page, text: string) => stored(page).and(page.getByText(text, { exact: true })).waitFor()

it("two users chat while the leader is killed and a second version is deployed", async () => {
  const [port, directory, nodes] = [freePorts(), temporaryDirectory(), new Map<string, Running>()]
  const members = names.map((node, at) => `${node}=127.0.0.1:${port + at}:${port + 100 + at}`).join()
  const provider = new OpenIdProvider()
  const delivered: Array<string> = []
  const hooks = Deno.serve({ hostname: "127.0.0.1", port: port + 109, onListen() {} }, async (request) => {
    delivered.push((await request.json()).text)
    return new Response()
  })
  onTestFinished(() => hooks.shutdown())
  const hook = `http://127.0.0.1:${port + 109}`
  const start = async (node: string, program: string) => {
    const disk = nodes.has(node) ? "existing" : "new"
    await nodes.get(node)?.stop("SIGTERM")
    const flags = ["--node", node, "--members", members, "--directory", `${directory}/${node}`, "--disk", disk]
    const running = run(["serve", ...flags], { ...secrets, ...provider.variables, CHAT_WEBHOOKS: hook }, program)
    nodes.set(node, running)
    await running.printed(/serves clients at/)
    await running.printed(/leads, |follows /)
  }
  onTestFinished(() => rmSync(script, { force: true }))
  await Promise.all([bundle("examples/chat/page/main.tsx", script), ...names.map((node) => start(node, first))])

  // The bundle names each module that it holds.
  const code = readFileSync(script, "utf8")
  expect(code).toContain("chat/page/Posts.tsx")
  expect(code.match(/chat\/\w+\.ts|\/server\/signIn\.ts|\/effect\/|CHAT_WEBHOOKS/g)).toBeNull()

  const isLeader = (node: string) =>
    nodes.get(node)?.lines.findLast((line) => /leads, |follows /.test(line))?.includes("leads, ")
  const [leader = "", ...others] = names.toSorted((one, other) => Number(isLeader(other)) - Number(isLeader(one)))
  // A page has one address, and no balancer is in front of these nodes.
  const url = new URL(`http://localhost:${port + 100 + names.findIndex((node) => node !== leader)}`)

  const visit = async (name: string, width: number) => {
    const opened = await open(url, { width })
    await signIn(opened.page, name)
    await opened.page.getByText("You are in no team").waitFor()
    return opened
  }
  const users = await Promise.all([visit("ada", 1280), visit("bob", 390)])
  const [{ page: ada }, { page: bob }] = users
  await enter(ada, "New team", "acme")
  await enter(ada, "Id of a user", provider.idOf("bob"))
  await enter(ada, "New room", "random")
  await enter(ada, "Webhook URL", hook)
  await ada.getByText(hook).waitFor()

  // More posts than a page holds. Bob's page first shows them after a reload.
  const old = Array.from({ length: 31 }, (_, at) => `old ${at}`)
  const headers = { authorization: `Bearer ${provider.tokenOf("ada")}`, "content-type": "application/json" }
  for (const text of old) {
    const request = { method: "POST", headers, body: JSON.stringify({ text }) }
    const answer = await fetch(`${url}v1/actors/Room/acme/general/Post`, request)
    expect(await answer.json()).toBe(old.indexOf(text) + 1)
  }
  await bob.reload()
  await shows(bob, "old 30")
  expect(await stored(bob).count()).toBe(30)
  await bob.getByRole("button", { name: "Load older posts" }).click()
  await shows(bob, "old 0")

  const markup = "<img src=x> in #random"
  await write(bob, markup)
  await shows(ada, markup)
  // Bob had scrolled up. His own post takes him back to the end, which is 0 in a reversed column.
  expect(await bob.evaluate("document.querySelector('.posts').scrollTop")).toBe(0)
  await ada.getByRole("button", { name: "#random 1" }).waitFor()
  await expect.poll(() => delivered, { timeout: 60_000 }).toEqual([...old, markup])
  expect(users.flatMap(({ errors }) => errors)).toEqual([])

  expect(isLeader(leader)).toBe(true)
  await nodes.get(leader)?.stop("SIGKILL")
  await write(ada, "after the kill")
  await shows(bob, "after the kill")

  // These posts are in capitals, since each may be stored before the migration or after it.
  for (const node of [leader, ...others]) await Promise.all([start(node, second), write(bob, node.toUpperCase())])
  await shows(bob, "AFTER THE KILL")
  // Ada's post must not overtake those that still wait in Bob's page.
  for (const node of names) await shows(bob, node.toUpperCase())
  await write(ada, "deployed")
  await shows(bob, "deployed")
  const migrated = [...old, markup, "after the kill", leader, ...others].map((text) => text.toUpperCase())
  expect(await stored(bob).allTextContents()).toEqual([...migrated, "deployed"])

  await ada.getByRole("button", { name: "Remove bob" }).click()
  await bob.getByText("You are in no team").waitFor()
  expect(await bob.textContent("body")).not.toMatch(/acme|deployed/)

  await enter(bob, "New team", "acme")
  await bob.getByRole("alert").getByText("That name is taken.").waitFor()

  // The page renews its tokens, and offers the sign-in once the provider has ended the session.
  await bob.getByRole("button", { name: "Sign out" }).click()
  provider.lifetimeSeconds = 2
  // A sign-in keeps the address, even one with a parameter that providers use too.
  const address = `${url}?state=open#top`
  await bob.goto(address)
  await signIn(bob, "cy")
  expect(bob.url()).toBe(address)
  provider.hiccups = 1
  const renewals = provider.renewals
  await expect.poll(() => provider.renewals, { timeout: 60_000 }).toBeGreaterThan(renewals + 1)
  expect(await bob.textContent("body")).toContain(provider.idOf("cy"))
  provider.sessions.clear()
  await bob.getByRole("button", { name: "Sign in" }).waitFor()

  await Promise.all(names.map((node) => nodes.get(node)?.stop("SIGKILL")))
  await write(ada, "unheard")
  await ada.getByRole("status").waitFor()
  expect(await ada.locator(".posts li[aria-busy=true] p").allTextContents()).toEqual(["unheard"])
})
