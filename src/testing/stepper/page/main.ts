/**
 * Asks the server about each position that the reader goes to. The last part of the page's script.
 *
 * @module
 */
import type { Frame, Page } from "../../../trace/page/dom.ts"
import { keeperOf, Viewer } from "../../../trace/page/main.ts"
import { byId } from "../../../trace/page/panel.ts"
import type { Trace } from "../../../trace/Trace.ts"
import type { Offer, Position, Sight } from "../api.ts"
import { hashOf, positionIn } from "./link.ts"
import { showMenu, showModel, showNotice, showProperties } from "./panels.ts"

/** The server's answer, or why there is none. */
export const answerTo = async (path: string, position: Position, signal: AbortSignal): Promise<Sight | string> => {
  try {
    const response = await fetch(path, { method: "POST", body: JSON.stringify(position), signal })
    const text = await response.text()
    return response.ok ? JSON.parse(text) : `The server refused: ${text}.`
  } catch {
    return "The server does not answer. Start it again; this page keeps your steps."
  }
}

/** The position after a step. The later steps stay if it is the step that was taken there before. */
export const positionAfter = ({ model, steps }: Position, { at, key }: Offer): Position => ({
  model,
  at,
  steps: steps[at] === key ? steps : [...steps.slice(0, at), key],
})

/** The start of a model. */
export const startOf = (model: string): Position => ({ model, steps: [], at: 0 })

/** Asks the server one question at a time, and shows whether it is busy. */
export class ServerClient {
  isSearching = false
  private readonly page: Page
  private asking = new AbortController()

  constructor(page: Page) {
    this.page = page
  }

  /** There is no answer if another question follows meanwhile. */
  async latest(path: string, asked: Position): Promise<Sight | string | undefined> {
    if (this.isSearching) showNotice(this.page, undefined)
    this.asking.abort()
    const { signal } = this.asking = new AbortController()
    this.showBusy(path)
    const answer = await answerTo(path, asked, signal)
    if (signal.aborted) return undefined
    this.showBusy(undefined)
    return answer
  }

  /** The same, but it shows a refusal. */
  async ask(path: string, asked: Position): Promise<Sight | undefined> {
    const answer = await this.latest(path, asked)
    if (typeof answer !== "string") return answer
    showNotice(this.page, { isAlarm: true, text: answer })
  }

  private showBusy(path: string | undefined): void {
    this.isSearching = path === "search"
    byId(this.page, "stepper").setAttribute("aria-busy", String(path !== undefined))
    byId(this.page, "search").textContent = this.isSearching ? "Stop searching" : "Search from here"
  }
}

/** Copies the link to a position, or shows it if the browser refuses. */
export const share = async (page: Page, frame: Frame, position: Position): Promise<void> => {
  frame.history.replaceState(null, "", hashOf(position))
  const text = await frame.navigator.clipboard.writeText(frame.location.href).then(
    () => "The link is copied. It opens these steps wherever this model is served.",
    () => `Copy this link: ${frame.location.href}`,
  )
  showNotice(page, { isAlarm: false, text })
}

/** Shows the model that the link names, or else the one whose empty trace this is. */
export const showStepper = (empty: Trace, page: Page, frame: Frame): void => {
  const server = new ServerClient(page)
  const opened = new Set<string>()
  let position = startOf(empty.title)

  const keep = keeperOf(frame, () => hashOf(position))
  const viewer: Viewer = new Viewer(empty, page, frame, () => {
    if (viewer.view.step === position.at) return
    position = { ...position, at: viewer.view.step }
    keep()
    void server.ask("look", position).then((sight) => sight && showStep(sight))
  })
  const showStep = (sight: Sight) => {
    const take = (offer: Offer) =>
      visit("look", positionAfter(position, offer)).then(() => byId(page, "menu").focus({ preventScroll: true }))
    showMenu({ page, picture: viewer.view.picture, opened, take }, sight)
    showProperties(page, sight.verdicts)
  }
  const showAll = (sight: Sight, notice = sight.notice) => {
    position = sight.position
    viewer.replace(sight.trace, position.at)
    showModel(page, sight)
    showStep(sight)
    const broken = sight.verdicts.find(({ standing }) => standing === "violated")
    showNotice(page, notice ?? (broken && { isAlarm: true, text: `"${broken.property}": ${broken.text}` }))
    byId(page, "undo").disabled = byId(page, "reset").disabled = position.steps.length < 2
  }
  /** Goes to a position. The browser's Back button returns from it. */
  const visit = async (path: string, asked: Position) => {
    const sight = await server.ask(path, asked)
    if (sight === undefined) return
    if (hashOf(sight.position) !== hashOf(position)) frame.history.pushState(null, "", hashOf(sight.position))
    showAll(sight)
  }
  /** Opens the link. If it cannot, the page shows the first model and says why. */
  const openLink = async () => {
    const { hash } = frame.location
    const asked = hash === "" ? startOf(empty.title) : positionIn(hash)
    const answer = asked === undefined ? "It names no model and step." : await server.latest("look", asked)
    if (typeof answer !== "string") return answer && showAll(answer)
    const sight = await server.ask("look", startOf(empty.title))
    if (sight !== undefined) showAll(sight, { isAlarm: true, text: `This link cannot be opened. ${answer}` })
  }
  const undo = () => {
    const steps = position.steps.slice(0, -1)
    if (steps.length > 0) void visit("look", { ...position, steps, at: steps.length - 1 })
  }
  const search = () => {
    if (server.isSearching) return void visit("look", position)
    void visit("search", position)
    showNotice(page, { isAlarm: false, text: "Searching…" })
  }

  const click = (id: string, act: () => void) => byId(page, id).addEventListener("click", act)
  click("undo", undo)
  click("reset", () => visit("look", startOf(position.model)))
  click("search", search)
  click("share", () => share(page, frame, position))
  byId(page, "models").addEventListener("change", () => visit("look", startOf(byId(page, "models").value)))
  page.addEventListener("keydown", ({ altKey, ctrlKey, key, metaKey, target }) => {
    if (key === "u" && !altKey && !ctrlKey && !metaKey && target !== byId(page, "models")) undo()
  })
  frame.addEventListener("hashchange", openLink)
  void openLink()
}
