/** examples/shop as its README runs it: three processes with a token, and customers in a real browser. */
import { rmSync } from "node:fs"
import process from "node:process"
import type { Page } from "playwright-core"
import { expect, it, onTestFinished } from "vitest"
import { boot, output } from "./cli/program.ts"
import { bundle } from "./support/bundle.ts"
import { useBrowser } from "./trace/browser.ts"

const open = useBrowser()
const program = `${process.cwd()}/examples/shop/main.ts`
const script = "examples/shop/public/page.js"
const token = "correct horse battery staple"

/** Waits until a part of the page shows a text. */
const shows = (page: Page, id: string, hasText: string | RegExp) => page.locator(`#${id}`, { hasText }).waitFor()
const reserve = (page: Page, sku: string) => page.locator("#products tr", { hasText: sku }).getByRole("button").click()
const pay = (page: Page) => page.getByRole("button", { name: "Pay" }).click()

it("customers buy and see each other's purchases, while the leader that served their page is killed", async () => {
  onTestFinished(() => rmSync(script, { force: true }))
  const cluster = boot({ SYNOD_TOKEN: token }, program)
  await bundle("examples/shop/page.ts", script)
  const leader = await cluster.up()
  const port = cluster.port + 100 + ["a", "b", "c"].indexOf(leader)
  await cluster.printed(new RegExp(`serves clients at \\S+:${port}`))
  const url = new URL(`http://localhost:${port}`)
  const [{ page: ada, errors }, { page: tony }] = [await open(url), await open(url)]

  await reserve(ada, "chair")
  await Promise.all([shows(ada, "orders", "reserved"), shows(tony, "products", /chair€40.004 left/)])
  expect(errors).toEqual([])

  const [, pid] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+)`))
  process.kill(Number(pid), "SIGKILL")
  await pay(ada)
  await shows(ada, "balance", "€60.00")
  await reserve(ada, "chair")
  await pay(ada)
  await Promise.all([shows(ada, "balance", "€20.00"), shows(tony, "products", /chair€40.003 left/)])

  // The charge fails, so the lamp is not sold either.
  await reserve(ada, "lamp")
  await pay(ada)
  await shows(ada, "notice", "You do not have enough money.")
  await shows(ada, "orders", /^(chair€40.00shipped){2}lamp€25.00reservedPay$/)
  expect([await tony.textContent("#balance"), await tony.textContent("#orders")]).toEqual(["€100.00", ""])

  // Only the holder of the token may hand out money.
  const deposit = JSON.stringify({ customer: await ada.textContent("#customer"), cents: 500 })
  const post = `fetch("/v1/services/Accounts/Deposit", { method: "POST", body: ${JSON.stringify(deposit)} })`
  await cluster.shown((lines) => lines.filter((line) => line.includes("serves clients")).length > 3 || undefined)
  expect(await ada.evaluate(`${post}.then(({ status }) => status)`)).toBe(401)
  const call = ["call", "Accounts", "Deposit", deposit, "--nodes", cluster.nodes, "--token", token]
  expect(await output(program, call)).toMatchObject({ code: 0 })
  await shows(ada, "balance", "€25.00")
})
