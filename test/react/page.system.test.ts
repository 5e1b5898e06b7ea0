/** The hooks in a real browser, on two partitions of three processes each. The last tests break the cluster. */
import process from "node:process"
import type { Page as Tab } from "playwright-core"
// @ts-types="@types/react"
import { createElement } from "react"
// @ts-types="@types/react-dom/server"
import { renderToString } from "react-dom/server"
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest"
import { createClient } from "@synod/synod/client"
import { preload, type Preloaded } from "@synod/synod/react"
import { render } from "../../examples/react/render.tsx"
import { run, sharedCluster } from "../cli/program.ts"
import { keysIn } from "../partitions/fixture.ts"
import { bundle } from "../support/bundle.ts"
import { hide, useBrowser } from "../trace/browser.ts"
import type * as App from "./board.ts"
import { Front } from "./Front.ts"
import { type Drawn, firstPage, Page, type PageProps, tokenOf } from "./page.tsx"

const program = `${process.cwd()}/test/react/main.ts`
const cluster = sharedCluster({}, program, ["--partitions", "2"])
const open = useBrowser()

const script = Deno.makeTempFileSync({ suffix: ".js" })
beforeAll(() => bundle("test/react/browser.ts", script))
afterAll(() => Deno.remove(script))

/** Names of boards in partitions 0 and 1. */
const names = [keysIn(0, 128, 20), keysIn(128, 256, 20)] as const
const newBoard = (partition: 0 | 1 = 0) => names[partition].pop()!

/** The port of a node that does not lead, so that it outlives the leader. */
const followerPort = async () => cluster().port + (await cluster().up() === "a" ? 101 : 100)

const clientOf = async (user: string) => {
  const url = `http://127.0.0.1:${await followerPort()}`
  const client = createClient<typeof App>({ url, token: () => tokenOf(user), timeoutMs: 120_000 })
  onTestFinished(client.close)
  return client
}

const textsOf = (tab: Tab, selector: string) => () => tab.locator(selector).innerText()
const reads = (tab: Tab, selector: string, text: string) =>
  expect.poll(textsOf(tab, selector), { timeout: 60_000 }).toBe(text)
const shows = (tab: Tab, board: string, notes: string) => reads(tab, `#${board}[aria-busy=false] .notes`, `[${notes}]`)

const add = (tab: Tab, board: string, ...texts: ReadonlyArray<string>) =>
  tab.evaluate<Array<unknown>>(`Promise.all(${JSON.stringify(texts)}.map(add.${board}))`)
const beginToAdd = (tab: Tab, board: string, text: string) => tab.evaluate(`void add.${board}("${text}")`)

/** The lists that a board has drawn, without repeats. */
const listsOf = async (tab: Tab, board: string) =>
  (await tab.evaluate<Array<Drawn>>(`drawn.${board}`))
    .map(({ texts }) => texts?.join(" ") ?? "?")
    .filter((list, at, all) => list !== all[at - 1])

const openScript = async (html = "", front = new Front()) => {
  const { errors, page: tab } = await open(await front.listen(await followerPort(), `<main>${html}</main>`))
  await tab.addScriptTag({ path: script, type: "module" })
  await tab.waitForFunction("globalThis.start")
  return { errors, front, tab }
}

const load = async (props: Omit<PageProps, "synod">, html?: string, front?: Front) => {
  const opened = await openScript(html, front)
  await opened.tab.evaluate(`start(${JSON.stringify(props)})`)
  return opened
}

const openBoards = async (...boards: PageProps["boards"]) => {
  const loaded = await load({ boards })
  for (const board of boards) await shows(loaded.tab, board, "")
  await reads(loaded.tab, "#me", "ada")
  return loaded
}

it("the page bundles no Effect", () => {
  expect(Deno.readTextFileSync(script).match(/^\/\/ .*(node_modules\/effect|src\/react\/Page)/gm)).toEqual([
    "// src/react/Page",
  ])
})

it("StrictMode closes nothing, and a skipped query asks only when it is wanted", async () => {
  const { errors, tab } = await openBoards(newBoard())
  await reads(tab, "#optional", "skipped")
  expect(await tab.evaluate("statuses.slice(statuses.indexOf('connected')).join()")).not.toMatch(/idle|closed/)
  await tab.click("#optional")
  await reads(tab, "#optional", "0")
  await tab.click("#optional")
  await reads(tab, "#optional", "skipped")
  await reads(tab, "#status", "connected")
  expect(errors).toEqual([])
})

it("overlapping calls show at once, and each gets its own result", async () => {
  const board = newBoard()
  const { errors, tab } = await openBoards(board)
  expect(await add(tab, board, "a", "b!", "c")).toEqual([1, { _tag: "Rude", text: "b!" }, 2])
  await shows(tab, board, "c a")
  expect(await listsOf(tab, board)).toEqual(["?", "", "c b! a", "c a"])
  await reads(tab, `#${board} .error`, "[Rude]")
  await add(tab, board, "d")
  await reads(tab, `#${board} .error`, "[]")
  expect(errors).toEqual([])
})

it("a list loads more, and stays on the page while the connection is down", async () => {
  const board = newBoard()
  const { Add } = (await clientOf("bob")).Board(board)
  for (const text of "abcde") await Add({ text })
  const { front, tab } = await load({ boards: [board] })
  await shows(tab, board, "e d c")
  await tab.getByText("More").click()
  await shows(tab, board, "e d c b a")
  front.isOffline = true
  front.cut()
  await reads(tab, "#status", "reconnecting")
  await Add({ text: "f" })
  front.isOffline = false
  await shows(tab, board, "f e d c b a")
  await reads(tab, "#status", "connected")
  expect(await listsOf(tab, board)).toEqual(["?", "e d c", "e d c b a", "f e d c b a"])
})

it("a call that an action awaits is pending meanwhile, and clears the last error", async () => {
  const board = newBoard()
  const { front, tab } = await openBoards(board)
  await add(tab, board, "a!")
  front.isOffline = true
  front.cut()
  await tab.evaluate(`startTransition(async () => void await add.${board}("b"))`)
  await reads(tab, `#${board} .error[data-pending=true]`, "[]")
})

it("the next user gets the error of a call that is made before the token has come", async () => {
  const board = newBoard()
  const { tab } = await openBoards(board)
  const outcomes = await tab.evaluate(`signIn("bob"), Promise.all(["a!", "b"].map(add.${board}))`)
  expect(outcomes).toEqual([{ _tag: "Rude", text: "a!" }, 1])
  await reads(tab, `#${board} .error`, "[Rude]")
})

it("the next user never sees preloaded answers, even if no hook has run before", async () => {
  const board = newBoard()
  const { Count } = (await clientOf("ada")).Board(board)
  const props = { boards: [board], preloaded: { [Count.live().key]: 99 } } as const
  const { tab } = await openScript()
  await tab.evaluate(`startAsNext(${JSON.stringify(props)}, "bob")`)
  await shows(tab, board, "")
  expect(await tab.evaluate(`drawn.${board}.map(({ count }) => count)`)).not.toContain(99)
})

it("a renewed token of the same user changes nothing on the page", async () => {
  const board = newBoard()
  const { tab } = await openBoards(board)
  await tab.evaluate("signIn('ada')")
  expect(await add(tab, board, "a")).toEqual([1])
  expect(await listsOf(tab, board)).toEqual(["?", "", "a"])
})

it("another user finds nothing of the last, and signing out fails the queries", async () => {
  const board = newBoard()
  const { front, tab } = await openBoards(board)
  await add(tab, board, "a", "b!")
  await reads(tab, `#${board} .error`, "[Rude]")
  front.isOffline = true
  front.cut()
  await reads(tab, "#status", "reconnecting")
  const unsent = tab.evaluate(`{ const all = Promise.all(["c", "d"].map(add.${board})); signIn("bob"); all }`)
  expect(await unsent).toEqual(["UserChanged", "UserChanged"])
  await shows(tab, board, "loading")
  await reads(tab, `#${board} .error`, "[]")
  await reads(tab, "#me", "suspended")
  front.isOffline = false
  await reads(tab, "#me", "bob")
  await shows(tab, board, "a")
  await tab.evaluate("signIn(null)")
  await reads(tab, "#me", "Declared")
  await shows(tab, board, "Declared")
  await tab.evaluate("signIn('ada')")
  await shows(tab, board, "a")
})

it("a server renders the first answers without a connection, and the page continues from them", async () => {
  const board = newBoard()
  const reader = await clientOf("ada")
  const { Add, Count, Latest, Me } = reader.Board(board)
  await Add({ text: "a" })
  const answers = await preload([Latest.pages(firstPage), Count.live(), Me.live()])
  const preloaded: Preloaded = JSON.parse(JSON.stringify(answers))
  await Add({ text: "b" })
  await reader.close()

  const synod = await clientOf("nobody")
  const html = renderToString(createElement(Page, { synod, boards: [board], preloaded }))
  expect(html.replaceAll(/<[^>]*>/g, "")).toBe("[a][]Moreadaskippedidle")
  const without = renderToString(createElement(Page, { synod, boards: [board] }))
  expect(without.replaceAll(/<[^>]*>/g, "")).toBe("[loading][]Moresuspendedskippedidle")

  const { errors, tab } = await load({ boards: [board], preloaded }, html)
  await shows(tab, board, "b a")
  expect(await listsOf(tab, board)).toEqual(["a", "b a"])
  expect([errors, synod.connection.get().status]).toEqual([[], "idle"])
  await tab.evaluate("signIn(null)")
  await shows(tab, board, "Declared")
  expect((await listsOf(tab, board)).slice(2)).toEqual(["?"])
})

it("the guestbook of the manual is rendered on a server, and then takes entries", async () => {
  const path = await Deno.makeTempFile({ suffix: ".js" })
  onTestFinished(() => Deno.remove(path))
  await bundle("examples/react/page.tsx", path)
  const port = await followerPort()
  const { errors, page: tab } = await open(await new Front().listen(port, await render(`http://127.0.0.1:${port}`)))
  await reads(tab, "h1", "0 signed in Paris")
  await Promise.all([tab.waitForEvent("websocket"), tab.addScriptTag({ path, type: "module" })])
  for (const text of ["<b>Ada</b>", "x".repeat(81)]) {
    await tab.getByLabel("Your entry").fill(text)
    await tab.getByLabel("Your entry").press("Enter")
    await reads(tab, "main > p", "<b>Ada</b>")
  }
  await reads(tab, "[role=alert]", "Use at most 80 characters.")
  await reads(tab, "h1", "1 signed in Paris")
  expect(errors).toEqual([])
})

it("preload rejects with the error of a query", async () => {
  const { Count } = (await clientOf("")).Board(newBoard())
  await expect(preload([Count.live()])).rejects.toMatchObject({ code: "Declared", declared: { _tag: "SignedOut" } })
})

it("in a hidden tab, calls and answers wait for no timer", async () => {
  const board = newBoard()
  const { tab } = await openBoards(board)
  await add(tab, board, "a")
  await hide(tab)
  expect(await add(tab, board, "b", "c")).toEqual([2, 3])
  await (await clientOf("bob")).Board(board).Add({ text: "d" })
  await shows(tab, board, "d c b")
})

it("a device that has slept finds that its sockets are dead, and catches up", async () => {
  const board = newBoard()
  const { front, tab } = await openBoards(board)
  await add(tab, board, "a")
  const browser = await tab.context().newCDPSession(tab)
  await tab.evaluate("{ const { now } = Date; Date.now = () => now() + 8 * 3600_000 }")
  await browser.send("Page.setWebLifecycleState", { state: "frozen" })
  front.mute()
  await (await clientOf("bob")).Board(board).Add({ text: "b" })
  await browser.send("Page.setWebLifecycleState", { state: "active" })
  expect(await add(tab, board, "c")).toEqual([3])
  await shows(tab, board, "c b a")
  expect(await listsOf(tab, board)).not.toContain("c c b")
})

const processesOf = (label: RegExp): ReadonlyArray<number> => {
  const found = cluster().lines.map((line) => /^(\S+) │ process (\d+)/.exec(line)).filter((one) => one !== null)
  const latest = new Map(found.map(([, name = "", id]) => [name, Number(id)]))
  return [...latest].filter(([name]) => label.test(name)).map(([, id]) => id)
}

it("a partition that is down holds up only its own boards", async () => {
  const healthy = newBoard(0)
  const down = newBoard(1)
  const { tab } = await openBoards(healthy, down)
  const nodes = processesOf(/^1\//)
  expect(nodes).toHaveLength(3)
  const signal = (name: NodeJS.Signals) => nodes.forEach((id) => process.kill(id, name))
  signal("SIGSTOP")
  onTestFinished(() => signal("SIGCONT"))
  await beginToAdd(tab, down, "x")
  expect(await add(tab, healthy, "a", "b")).toEqual([1, 2])
  await (await clientOf("bob")).Board(healthy).Add({ text: "c" })
  await shows(tab, healthy, "c b a")
  await reads(tab, `#${down}[aria-busy=true] .notes`, "[x]")
  signal("SIGCONT")
  await shows(tab, down, "x")
  expect(await listsOf(tab, down)).toEqual(["?", "", "x"])
})

it("two pages write while the leader is killed, and each render shows one moment, with no note twice", async () => {
  const board = newBoard()
  const tabs = (await Promise.all([openBoards(board), openBoards(board)])).map(({ tab }) => tab)
  const [leader] = processesOf(new RegExp(`^${await cluster().up()}$`))
  for (let round = 0; round < 8; round++) {
    await Promise.all(tabs.map((tab, at) => beginToAdd(tab, board, `${"xy"[at]}${round}`)))
    if (round === 3) process.kill(leader!, "SIGKILL")
  }
  for (const tab of tabs) await tab.locator(`#${board}[aria-busy=false]`).waitFor()
  const { rows } = await (await clientOf("bob")).Board(board).Latest({ limit: 100 })
  const stored = rows.map(({ text }) => text)
  expect([stored.length, stored.filter((text) => text < "y").join("")]).toEqual([16, "x7x6x5x4x3x2x1x0"])
  for (const [at, tab] of tabs.entries()) {
    await shows(tab, board, stored.slice(0, firstPage.limit).join(" "))
    const drawn = (await tab.evaluate<Array<Drawn>>(`drawn.${board}`)).filter(({ count, texts }) => count && texts)
    for (const { count = 0, texts = [] } of drawn) {
      // Below its own pending notes, a page shows the newest of the first notes that were stored.
      const fits = (pending: number) =>
        texts.slice(0, pending).every((text) => text.startsWith("xy"[at]!)) &&
        `${texts.slice(pending)}` === `${stored.slice(16 - count + pending).slice(0, firstPage.limit)}`
      expect(Array.from({ length: 9 }, (_, pending) => pending).some(fits), `${count}: ${texts}`).toBe(true)
      expect(new Set(texts).size).toBe(texts.length)
    }
  }
})

it("after a deploy that its code does not fit, the page says that it is outdated", async () => {
  const board = newBoard()
  const { tab } = await openBoards(board)
  const { directory, port, stop } = cluster()
  await stop()
  await reads(tab, "#status", "reconnecting")
  run(["start", "--directory", directory, "--port", `${port}`], { BOARD_VERSION: "2" }, program)
  await reads(tab, "#status", "outdated")
  await shows(tab, board, "Outdated")
  expect(await add(tab, board, "a")).toEqual(["Outdated"])
  await reads(tab, "#me", "ada")
})
