/** The stepper's page, as a reader uses it. These tests share the browser of the trace's page. */
import { describe, expect, it, onTestFinished } from "vitest"
import { Effect, Exit, type Schema, Scope } from "effect"
import type { Page } from "playwright-core"
import { firstProposal } from "../../../examples/strawmen.ts"
import { Acceptor } from "../../../src/protocols/paxos/roles.ts"
import { Explore, Model, Property } from "../../../src/testing/explore/mod.ts"
import { receivedIn } from "../../../src/testing/explore/Walker.ts"
import * as Stepper from "../../../src/testing/stepper/Stepper.ts"
import { PaxosWorlds } from "../../../src/testing/worlds/mod.ts"
import { isBrief, partsOf } from "../../../src/trace/page/fields.ts"
import { tagOf } from "../../../src/trace/page/picture.ts"
import { nodeOf } from "../../../src/trace/Trace.ts"
import { words } from "../../../src/trace/words.ts"
import type { useBrowser } from "../../trace/browser.ts"
import { Number } from "../explore/roles.ts"

/** Serves the models for one test. */
const serve = (...models: ReadonlyArray<Stepper.AnyModel>): Promise<URL> => {
  const scope = Scope.makeUnsafe()
  onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
  return Stepper.listen(models, { port: 0 }).pipe(
    Effect.map((url) => new URL(url)),
    Scope.provide(scope),
    Effect.runPromise,
  )
}

/** Acts, and waits until the server has answered. */
const after = async (page: Page, act?: Promise<unknown>) => {
  await act
  await page.waitForSelector(`#stepper[aria-busy="false"]`)
}

const press = (page: Page, name: string | RegExp) =>
  after(page, page.getByRole("button", { name }).dispatchEvent("click"))

const textsOf = (page: Page, selector: string) => page.locator(selector).allTextContents()

/** The innermost lines of an outline whose folds are all open. */
const leavesOf = (json: Schema.Json): ReadonlyArray<string> =>
  [...partsOf(json)?.byName ?? []].flatMap(([name, part]) => isBrief(part) ? `${name} ${words(part)}` : leavesOf(part))

/** Adds the tests. */
export const testStepper = (open: ReturnType<typeof useBrowser>) =>
  describe("the page of the stepper", () => {
    it("ends in the explorer's state if the reader repeats its counterexample, and shares that as a link", async () => {
      const forgetful = PaxosWorlds.duel("Forgetful", { acceptor: { ...Acceptor, durable: [] } })
      const { counterexamples: [found] } = await Effect.runPromise(Explore.check(forgetful))
      if (found === undefined) throw new Error("the model has no counterexample")
      const { errors, page } = await open(await serve(forgetful))
      await after(page)
      for (const { happenings: [first] } of found.transitions) {
        const received = first && receivedIn(first)
        if (first?._tag === "Restarted") await press(page, `Crash and restart ${first.node}`)
        if (received === undefined) continue
        const from = nodeOf(received.from).replace("environment", "client \\w+")
        await press(
          page,
          new RegExp(`^(Send|Deliver) ${tagOf(received.message)} from ${from}:.* to ${nodeOf(received.to)}$`),
        )
      }
      const steps = found.transitions.length
      expect(await textsOf(page, "#properties .violated")).toEqual([
        `✗always ${found.property}violated at step ${steps}`,
      ])
      // One more step that changes nothing, so that the cards show plain values in place of changes.
      await after(page, page.locator("#menu .lose").first().click())
      await page.goto(`${await serve(firstProposal, forgetful)}${new URL(page.url()).hash}`)
      await after(page)
      expect(await page.inputValue("#models")).toBe("Forgetful")
      const closed = page.locator("#states details:not([open]) > summary")
      while (await closed.count() > 0) await closed.first().press("Enter")
      for (const { node, role, state } of found.transitions.at(-1)?.state.roles ?? []) {
        expect(await textsOf(page, `[data-place="${role}@${node}"] div.field`)).toEqual(leavesOf(state))
      }
      expect(errors).toEqual([])
    })

    it("shows messages by their fields, and marks those that the last step has sent", async () => {
      const { page } = await open(await serve(PaxosWorlds.duel("Duel")))
      const fresh = "#menu .choice:has(small)"
      await after(page)
      await after(page, page.locator("#menu .send").first().press("Enter"))
      expect(await textsOf(page, `${fresh} .field`)).toEqual([expect.stringMatching(/^ballot 1\.\w+$/)])
      await after(page, page.locator(`${fresh} .deliver`).first().press("Enter"))
      expect(await textsOf(page, `${fresh} p b`)).toEqual(["Promise"])
      expect(await textsOf(page, "#moment li:first-child .name")).toEqual(["ballot"])
    })

    it("scrolls up to the messages in flight after a step from further down", async () => {
      const { page } = await open(await serve(PaxosWorlds.duel("Duel")))
      await page.setViewportSize({ width: 1200, height: 350 })
      await after(page)
      await after(page, page.locator("#menu .send").first().click())
      await after(page, page.locator("#menu .send").last().click())
      expect(await page.locator("#menu").evaluate((menu) => menu.scrollTop)).toBe(0)
    })

    it("keeps the chosen step in view when the window gets narrower", async () => {
      const up = Model.action("Up", Number, function* ({ n }) {
        return { n: n + 1 }
      })
      const properties = [Property.always("low", (view) => view.state(Number, "a").n < 23)]
      const { page } = await open(
        await serve({ name: "Up", nodes: { a: [Number] }, network: "set", actions: [up], properties }),
      )
      await after(page)
      await press(page, "Search from here")
      await page.setViewportSize({ width: 420, height: 800 })
      const canvas = page.locator("canvas")
      const maxWidth = 420 * await page.evaluate<number>("devicePixelRatio")
      const widthNow = async () => parseInt(await canvas.getAttribute("width") ?? "")
      await expect.poll(widthNow, { timeout: 60_000 }).toBeLessThanOrEqual(maxWidth)
      const width = await canvas.evaluate(({ clientWidth }) => clientWidth)
      await after(page, canvas.click({ position: { x: width - 30, y: 8 } }))
      expect(await page.textContent("#when")).toMatch(/^step 2[23]$/)
    })

    it("searches, walks back, undoes, explains a bad link, and keeps the model's text as text", async () => {
      const code = `</script><img src=x onerror='window.ran = 1'>&#"`
      const up = Model.action(code, Number, function* ({ n }) {
        return { n: n + 1 }
      })
      const low = Property.always(code, (view) => view.state(Number, "a").n < 3)
      const model = { name: code, nodes: { a: [Number] }, network: "set", actions: [up], properties: [low] } as const
      const { page } = await open(await serve(model, firstProposal), { width: 360, height: 740 })
      const standing = () => Promise.all([page.textContent("#when"), page.textContent("#properties em")])
      await after(page)
      await press(page, `Do ${code} at a`)
      await press(page, "Search from here")
      expect(await page.textContent("#notice")).toContain(`"${code}" is violated at step 3`)
      await after(page, page.keyboard.press("ArrowLeft"))
      expect(await standing()).toEqual(["step 2", "holds so far"])
      await press(page, `Do ${code} at a`)
      expect(await standing()).toEqual(["step 3", "violated at step 3"])
      await press(page, "Undo")
      expect(await page.getAttribute("#slider", "max")).toBe("2")
      await page.goBack()
      await page.waitForSelector("#properties .violated")
      for (const id of ["models", "menu", "properties", "moment"]) {
        expect(await page.textContent(`#${id}`)).toContain(
          code,
        )
      }
      expect(await page.evaluate("[window.ran, document.images.length, document.documentElement.scrollWidth]"))
        .toEqual([undefined, 0, 360])
      await after(page, page.selectOption("#models", firstProposal.name))
      expect(await page.title()).toBe(`${firstProposal.name} · Synod`)
      for (const [hash, notice] of [["#model=Gone", `has no model "Gone"`], ["#mod", "It names no model"]] as const) {
        await page.evaluate(`location.hash = "${hash}"`)
        await page.getByText(notice).waitFor()
      }
    })
  })
