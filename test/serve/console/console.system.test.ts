/** The console in a real browser. */
import { expect, it } from "@effect/vitest"
import { Effect } from "effect"
import { HttpRouter, HttpServerResponse } from "effect/http"
import { get } from "node:http"
import type { Page } from "playwright-core"
import { path as socketPath } from "../../../src/replicated/wire/frames.ts"
import { Query } from "../../../src/replicated/wire/messages.ts"
import { procedures } from "../../../src/replicated/wire/rows.ts"
import { useBrowser } from "../../trace/browser.ts"
import { cluster, eventually } from "./fixture.ts"

const open = useBrowser()
const [token, operatorToken] = ["the-token-of-all-clients", "the-token-of-the-operator"]
const row = "/v1/tables/Shop.customers/row"

const put = async (url: string, body: object) => {
  const headers = { authorization: `Bearer ${operatorToken}`, "content-type": "application/json" }
  const response = await fetch(url, { method: "PUT", headers, body: JSON.stringify(body) })
  expect(response.status, await response.text()).toBe(200)
}

/** Uses a page by keyboard. */
const userOf = (page: Page) => ({
  sees: (selector: string, text: string | RegExp) =>
    eventually(async () => (await page.locator(`${selector}:visible`).allInnerTexts()).join()).toMatch(text),
  press: (name: string) => page.getByRole("button", { name, exact: true }).press("Enter"),
  enter: async (selector: string, text: string) => {
    await page.fill(selector, text)
    await page.keyboard.press(selector === "#draft" ? "Control+Enter" : "Enter")
  },
})

it.live("an operator signs in, pages, searches, edits, adds and deletes", () =>
  Effect.flatMap(cluster(["a"], { token, operatorToken }), ({ urlOf }) =>
    Effect.promise(async () => {
      const { errors, page, requests } = await open(new URL(`${urlOf("a")}/console`), { width: 360 })
      const { enter, press, sees } = userOf(page)
      await enter("#token", "wrong €")
      await sees("#wrong", "does not take that token")
      await enter("#token", token)
      await sees("#wrong", "not the operator's token")
      await sees("#members", "leader")
      await enter("#token", operatorToken)
      await sees("#rows", /customer 24\sRome\s18446744073709551616$/)
      await press("Next")
      await sees("#rows button", /^25,26,27,28,29$/)
      await press("Previous")
      await sees("#position", "Page 1")
      await enter("#key", "7")
      await sees("#rows button", /^7$/)
      await page.selectOption("#index", "city")
      await enter("#key", "Oslo")
      await sees("#rows button", /^0,10,20$/)

      const ada = { id: 10, name: "Ada", city: "Oslo", cents: "1" }
      await page.focus("#row-2")
      await put(urlOf("a") + row, { row: { ...ada, id: 1, name: "Edsger" } })
      await sees("#rows button", /^0,1,10,20$/)
      await sees(":focus", /^20$/)
      await put(urlOf("a") + row, { row: { ...ada, id: 1, name: "Edsger", city: "Rome" } })
      await sees("#rows button", /^0,10,20$/)
      const top = async (selector: string) => (await page.locator(selector).boundingBox())!.y
      expect(await top("#rows")).toBeLessThan(Math.min(await top("nav"), await top("#overview")))

      await press("10")
      await page.fill("#draft", "a draft")
      for (const _ of [1, 2, 3]) await page.keyboard.press("Escape")
      await sees("#editor", "Discard your changes?")
      await press("Keep editing")
      expect(await page.inputValue("#draft")).toBe("a draft")
      for (const name of ["Close", "Discard"]) await press(name)
      await press("10")
      await enter("#draft", JSON.stringify({ ...ada, cents: true }))
      await sees("#refusal", /Your change was refused.*cents/)
      await enter("#draft", JSON.stringify({ ...ada, id: 11 }))
      await sees("#refusal", "cannot change the key")
      await put(urlOf("a") + row, { row: { ...ada, name: "Grace" } })
      await enter("#draft", JSON.stringify(ada))
      await sees("#editor", /has changed since you read it \(name, cents\).*Grace/s)
      await press("Overwrite")
      await sees("#rows", "Ada")
      await sees(":focus", /^10$/)

      await press("Add row")
      expect(JSON.parse(await page.inputValue("#draft"))).toEqual({ id: 0, name: "", city: "", cents: "" })
      await enter("#draft", JSON.stringify({ ...ada, name: "Twin" }))
      await sees("#refusal", "Another row has this key")
      await enter("#draft", JSON.stringify({ ...ada, id: 99, name: `<img src=x>\u202e\0${"long ".repeat(4000)}` }))
      await sees("#rows", /<img src=x>\\u202e\\u0000[long ]{100,120}…/)
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360)
      await press("20")
      await put(urlOf("a") + row, { row: { ...ada, id: 20, name: "Tony" } })
      for (const name of ["Delete", "Delete it"]) await press(name)
      await sees("#editor", /has changed since you read it.*Tony/s)
      for (const name of ["Delete", "Delete it"]) await press(name)
      await sees("#rows button", /^0,10,99$/)

      await page.getByText("State outside tables").press("Enter")
      await page.getByRole("link", { name: "Shop", exact: true }).press("Enter")
      await sees("#state", "always open")
      await sees(":focus", /^Shop$/)
      expect(await page.evaluate("[document.cookie, localStorage.length, sessionStorage.length]")).toEqual(["", 0, 0])
      expect(requests.slice(1).filter((url) => !url.startsWith(`${urlOf("a")}/v1/`) || url.includes("token"))).toEqual(
        [],
      )
      expect(errors.filter((text) => !/status of 4\d\d/.test(text))).toEqual([])
    })))

it.live("rows follow the changes at any node, and an idle table is not read", () =>
  Effect.flatMap(cluster(["a", "b", "c"], {}), ({ urlOf }) =>
    Effect.promise(async () => {
      const { page, requests } = await open(new URL(`${urlOf("a")}/console`))
      const { press, sees } = userOf(page)
      const rename = (name: string) => put(urlOf("b") + row, { row: { id: 1, name, city: "Rome", cents: "1" } })
      const count = (part: string) => requests.filter((url) => url.includes(part)).length
      await eventually(() => Promise.resolve(count("/version?after="))).toBe(1)
      const before = [count("/rows?"), count("/version")]
      await put(`${urlOf("c")}/v1/kv/k`, { value: "of another service" })
      for (const _ of [1, 2, 3]) await page.waitForResponse("**/status")
      expect([count("/rows?"), count("/version")]).toEqual(before)
      await rename("Ada")
      await sees("#rows", "Ada")

      await page.hover("#row-1")
      await page.mouse.down()
      await Promise.all([page.waitForResponse(/\/rows\?/), rename("Grace")])
      await page.waitForRequest(/\/version/)
      await page.mouse.up()
      await sees("#editor", "Close")
      await sees("#rows", "Grace")
      await page.fill("#draft", "a draft")
      await rename("Edsger")
      await sees("#rows", "Edsger")
      expect(await page.inputValue("#draft")).toBe("a draft")
      for (const name of ["Close", "Discard"]) await press(name)

      const hide = (value: boolean) =>
        page.evaluate(`Object.defineProperty(document, "hidden", { value: ${value}, configurable: true })
          document.dispatchEvent(new Event("visibilitychange", { bubbles: true }))`)
      await page.waitForResponse("**/status")
      await Promise.all([
        page.waitForEvent("requestfailed", (request) => request.url().includes("/version")),
        hide(true),
      ])
      await rename("Tony")
      await hide(false)
      await sees("#rows", "Tony")
    })))

it.live("the version of a service's data is guarded like its rows", () =>
  Effect.flatMap(cluster(["a"], { token, operatorToken }), ({ urlOf }) =>
    Effect.promise(async () => {
      const statusOf = async (path: string, shown: string, more = {}) => {
        const headers = { authorization: `Bearer ${shown}`, ...more }
        const response = await fetch(`${urlOf("a")}/v1/tables/${path}`, { headers })
        await response.body?.cancel()
        return response.status
      }
      expect(await statusOf("Shop/version", "wrong")).toBe(401)
      expect(await statusOf("Shop/version", token)).toBe(403)
      expect(await statusOf("Shop/version", operatorToken, { "sec-fetch-site": "cross-site" })).toBe(403)
      expect(await statusOf("Shop/version", operatorToken)).toBe(200)
      expect(await statusOf("Shop/version?after=soon", operatorToken)).toBe(400)
      expect(await statusOf("Nothing/version", operatorToken)).toBe(404)
    })))

it.live("it shows traffic, migrations and lost members, and no old figures once its own node is gone", () =>
  Effect.flatMap(cluster(["a", "b", "c"], {}), ({ stop, urlOf }) =>
    Effect.promise(async () => {
      const { page } = await open(new URL(`${urlOf("a")}/console`))
      const { sees } = userOf(page)
      await page.focus("#tables a")
      await sees("#perSecond", /^0$/)
      await eventually(async () => {
        await put(`${urlOf("b")}/v1/kv/k`, { value: "v" })
        return page.innerText("#plots")
      }).toMatch(/second\s+[\d.]*[1-9].*median [\d.,]+ ms/s)

      await page.route("**/status", async (route) => {
        const json = await (await route.fetch()).json()
        const work = { service: "Shop", table: "state.customers", work: 'the index "city"', rows: 30 }
        for (const done of [0, 1]) json.nodes[done].status.progress = [{ ...work, done }]
        json.nodes[0].status.services.find(({ name }: { name: string }) => name === "Shop").version = "next"
        await route.fulfill({ json })
      })
      await sees("#progress", /^Shop.customers: the index "city"\s1 of 30 rows$/)
      await sees("#mixed", "differ for Shop")
      await page.unrouteAll({ behavior: "wait" })

      await Promise.all(["b", "c"].map(stop))
      await sees("#members .badge", "knows no leader,no answer,no answer")
      await stop("a")
      await sees("#outage", "the node cannot be reached")
      await sees(":is(#members td, #plots b)", /^((unknown|–),?)+$/)
      await sees(":focus", "Shop.customers")
    })))

it.live("without any token, a page of another origin gets no rows, although it may use the services", () =>
  Effect.flatMap(cluster(["a", "b", "c"], {}), ({ urlOf }) =>
    Effect.promise(async () => {
      // The origin of a member is always allowed.
      const { errors, page } = await open(new URL(`${urlOf("b")}/health`))
      const ask = (method: string, path: string) =>
        page.evaluate(`fetch("${urlOf("a")}${path}", { method: "${method}" }).then((it) => it.status, () => "blocked")`)
      expect(await ask("DELETE", "/v1/kv/k")).toBe(200)
      expect(await ask("DELETE", `${row}?key=1`)).toBe("blocked")
      for (const path of [`${row}?key=1`, "/v1//%74ables"]) expect(await ask("GET", path)).toBe(403)

      const query = Query({
        id: 1,
        service: "Shop",
        procedure: procedures.state.name,
        payload: null,
        consistency: "stale",
      })
      for (const node of ["a", "b"]) {
        const answer = page.evaluate(([url, frame]) =>
          new Promise((resolve) => {
            const socket = new WebSocket(url)
            socket.onopen = () => socket.send(frame)
            socket.onmessage = ({ data }) => `${data}`.includes('"id":1') && resolve(data)
            socket.onclose = ({ reason }) => resolve(reason)
          }), [`${urlOf("a")}${socketPath}?node=${node}`, JSON.stringify([query])] as const)
        expect(await answer).toContain("only from the node's own origin")
      }

      await page.evaluate(`document.body.appendChild(document.createElement("iframe")).src = "${urlOf("a")}/console"`)
      await eventually(() => Promise.resolve(errors.join())).toContain("frame-ancestors 'none'")

      const statusWith = (headers: Record<string, string>) =>
        new Promise((resolve) => get(`${urlOf("a")}${row}?key=1`, { headers }, (it) => resolve(it.resume().statusCode)))
      expect(await statusWith({ "sec-fetch-site": "cross-site" })).toBe(403)
      expect(await statusWith({ host: "rebound.example", origin: "http://rebound.example" })).toBe(421)
      expect(await statusWith({ origin: urlOf("a") })).toBe(200)
    })))

it.live("an author's own /console stays, behind its token", () =>
  Effect.gen(function* () {
    const routes = HttpRouter.add("GET", "/console", HttpServerResponse.text("mine"))
    const { urlOf } = yield* cluster(["a"], { token }, { routes })
    yield* Effect.promise(async () => {
      const read = async (headers = {}) => (await fetch(`${urlOf("a")}/console`, { headers })).text()
      expect(await read()).toContain("show the node's token")
      expect(await read({ authorization: `Bearer ${token}` })).toBe("mine")
      const { enter, sees } = userOf((await open(new URL(`${urlOf("a")}/v1/console`))).page)
      await enter("#token", token)
      await sees("#rows", "customer 1")
    })
  }))
