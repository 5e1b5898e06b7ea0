/** Opens pages in a real browser. */
import { type Browser, chromium, type Page } from "playwright-core"
import { afterAll, beforeAll, onTestFinished } from "vitest"
import { browserPath } from "../support/programs.ts"

const flags = [
  "--headless",
  "--no-sandbox",
  "--disable-gpu",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
]

/** An open page, with its errors and requests. */
export interface Opened {
  readonly page: Page
  readonly errors: Array<string>
  readonly requests: Array<string>
}

/** The window size and settings for a page. */
export interface Look {
  readonly width?: number
  readonly height?: number
  readonly colorScheme?: "light" | "dark"
}

/** Writes HTML to a file for one test. */
const pageOf = async (html: string): Promise<URL> => {
  const file = await Deno.makeTempFile({ suffix: ".html" })
  onTestFinished(() => Deno.remove(file))
  await Deno.writeTextFile(file, html)
  return new URL(`file://${file}`)
}

/** A browser for the tests in a file. It opens a page from HTML text or from a URL, for one test each. */
export const useBrowser = (): (what: string | URL, look?: Look) => Promise<Opened> => {
  let browser: Browser
  beforeAll(async () => {
    browser = await chromium.launch({ executablePath: browserPath(), args: flags })
  })
  afterAll(() => browser?.close())
  return async (what, { colorScheme = "light", height = 900, width = 1280 } = {}) => {
    const url = what instanceof URL ? what : await pageOf(what)
    const page = await browser.newPage({ viewport: { width, height }, colorScheme })
    onTestFinished(() => page.close())
    // A busy machine may be slow. The test has its own time limit.
    page.setDefaultTimeout(0)
    const errors: Array<string> = []
    const requests: Array<string> = []
    page.on("pageerror", ({ message }) => errors.push(message))
    page.on("console", (message) => message.type() === "error" && errors.push(message.text()))
    page.on("request", (request) => requests.push(request.url()))
    await page.goto(url.href)
    return { page, errors, requests }
  }
}

/** Makes a page a hidden tab at its worst, in which no new timer ever fires. Playwright keeps real tabs visible. */
export const hide = async (page: Page): Promise<void> => {
  await page.evaluate(`{
    Object.defineProperties(document, { hidden: { value: true }, visibilityState: { value: "hidden" } })
    globalThis.setTimeout = () => 0
    document.dispatchEvent(new Event("visibilitychange", { bubbles: true }))
  }`)
}
