/** Atoms under React, in a real browser. */
import process from "node:process"
import { expect, it, onTestFinished } from "vitest"
import { boot } from "../cli/program.ts"
import { bundle } from "../support/bundle.ts"
import { hide, useBrowser } from "../trace/browser.ts"

const open = useBrowser()

it("two pages write while the leader is killed, and no line that they have drawn doubles or vanishes", async () => {
  const path = await Deno.makeTempFile({ suffix: ".js" })
  onTestFinished(() => Deno.remove(path))
  const cluster = boot({}, `${process.cwd()}/test/atom/main.ts`)
  await bundle("test/atom/page.ts", path)
  const leader = await cluster.up()
  await cluster.printed(/^a │.*serves clients at/)
  const nodes = [100, 101, 102].map((offset) => `node=ws://127.0.0.1:${cluster.port + offset}`).join("&")
  const pages = await Promise.all(["a", "b"].map(async (name) => {
    const { page } = await open(new URL(`http://127.0.0.1:${cluster.port + 100}/?name=${name}&${nodes}`))
    await page.addScriptTag({ path, type: "module" })
    await page.locator("#lines", { hasText: /^z y$/ }).waitFor()
    await page.click("#more")
    await page.locator("#lines", { hasText: /^z y x$/ }).waitFor()
    return page
  }))
  const [, pid] = await cluster.printed(new RegExp(`^${leader} │ process (\\d+)`))
  for (let round = 0; round < 8; round++) {
    await Promise.all(pages.map((page) => page.click("#add")))
    if (round === 3) process.kill(Number(pid), "SIGKILL")
  }
  const settled = await Promise.all(pages.map((page) => {
    return page.locator("#lines[aria-busy=false]", { hasText: /^(\w\d ){16}z y x$/ }).innerText()
  }))
  expect(settled[0]).toBe(settled[1])
  expect(settled[0]?.match(/a\d/g)?.join("")).toBe("a7a6a5a4a3a2a1a0")
  for (const page of pages) {
    const drawn = (await page.evaluate<Array<Array<string>>>("drawn")).map((all) => [all.length, new Set(all)] as const)
    expect(drawn.filter(([count, set], at) => count !== set.size || drawn[at - 1]?.[1].isSubsetOf(set) === false))
      .toEqual([])
  }

  // In a hidden tab, a call ends without a timer.
  const hidden = pages[0]!
  await hide(hidden)
  await hidden.dispatchEvent("#add", "click")
  await hidden.locator("#lines[aria-busy=false]", { hasText: /^a8 / }).waitFor()
})
