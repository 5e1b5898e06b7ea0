/**
 * What the stepper adds to the script of a trace's page: links, the menu of next steps, and the requests to the server.
 * The page gets these exports as text, so whatever they use must be exported too.
 *
 * @module
 */
import type { Document, Element, Window } from "../../trace/page/dom.ts"
import { byId, clip, element } from "../../trace/page/elements.ts"
import { hashUpdater, Viewer } from "../../trace/page/main.ts"
import type { Outliner } from "../../trace/page/outline.ts"
import { sampleOf } from "../../trace/page/panels.ts"
import type { Picture } from "../../trace/page/picture.ts"
import type { Trace } from "../../trace/Trace.ts"
import type { Offer, PageState, Position, Row, RowGroup, Section, Verdict } from "./api.ts"

/** The steps come last, so that a link that was cut short has fewer of them than `at` says. */
export const hashOf = ({ at, model, steps }: Position): string =>
  `#${new URLSearchParams({ model, at: String(at), steps: steps.join(".") })}`

/** The position in a fragment; `undefined` if it has none. */
export const positionIn = (hash: string): Position | undefined => {
  const fields = new URLSearchParams(hash.slice(1))
  const [model, at, steps] = [fields.get("model"), fields.get("at") ?? "0", fields.get("steps") ?? ""]
  if (model === null || !/^\d{1,9}$/.test(at)) return undefined
  return { model, at: Number(at), steps: steps === "" ? [] : steps.split(".") }
}

// ---------------------------------------------------------------------------------------------------------------------
// The menu of next steps, the verdicts and the models.

/** What the parts of the menu need. */
export interface Menu {
  readonly page: Document
  readonly outliner: Outliner
  readonly picture: Picture
  /** The titles of the folded sections that the reader has opened. */
  readonly opened: Set<string>
  take(offer: Offer): void
}

/** A row: its node, what the step would do there, and its buttons. */
export const rowOf = ({ page, take }: Menu, { detail, title }: RowGroup, { label, note, offers }: Row): Element => {
  const buttons = offers.map((offer) => {
    const button = element(page, "button", offer.verb.toLowerCase().replace(/ .*/, ""), offer.verb)
    button.disabled = !offer.isAllowed
    button.setAttribute("type", "button")
    button.setAttribute("title", clip(offer.effects, 600))
    button.setAttribute("aria-label", [offer.verb, title, detail, label].filter((part) => part !== "").join(" "))
    button.addEventListener("click", () => take(offer))
    return button
  })
  const told = element(page, "span", "note", clip(note, 300))
  told.setAttribute("title", clip(note, 600))
  return element(page, "li", "", element(page, "b", "", label), told, element(page, "span", "verbs", ...buttons))
}

/** A message, a timer or an action, with its rows. */
export const groupOf = (menu: Menu, group: RowGroup): Element => {
  const { outliner, page, picture } = menu
  const { detail, rows, sent, title } = group
  const sample = detail !== "" && picture.tags.includes(title) ? [sampleOf(page, picture, title)] : []
  const about = sent === undefined ? clip(detail, 300) : `from ${sent.from}`
  const heading = element(page, "p", "", ...sample, element(page, "b", "", title), ` ${about} `)
  if (sent?.isNew) heading.append(element(page, "small", "", "new"))
  heading.hidden = title === "" && detail === ""
  const fields = sent === undefined ? [] : [outliner.message(`${title} ${detail} ${rows[0]?.label}`, sent.message)]
  const list = element(page, "ul", "", ...rows.map((row) => rowOf(menu, group, row)))
  return element(page, "div", "choice", heading, ...fields, list)
}

/** A section of the menu. It stays open or closed from step to step. */
export const sectionOf = (menu: Menu, { groups, isFolded, title }: Section): Element => {
  const { opened, page } = menu
  const all = groups.map((group) => groupOf(menu, group))
  if (!isFolded) return element(page, "section", "", element(page, "h3", "", title), ...all)
  const summary = element(page, "summary", "", `${title} (${groups.flatMap(({ rows }) => rows).length})`)
  summary.addEventListener("click", () => opened.delete(title) || opened.add(title))
  const fold = element(page, "details", "", summary, ...all)
  if (opened.has(title)) fold.setAttribute("open", "")
  return fold
}

/** Shows the steps that can follow. */
export const showMenu = (menu: Menu, { menu: sections, position: { at, steps } }: PageState): void => {
  const { page } = menu
  const later = steps.length - 1 - at
  byId(page, "after").textContent = later === 0
    ? `Choose step ${at + 1}`
    : `Choose step ${at + 1} again, or go on with →`
  const nothing = sections.length === 0 ? [element(page, "p", "note", "Nothing more can happen.")] : []
  byId(page, "menu").replaceChildren(...nothing, ...sections.map((section) => sectionOf(menu, section)))
}

/** Gives the menu the focus after a step. Unless the reader is among the messages in flight, it scrolls up to them. */
export const returnToMenu = (page: Document, { verb }: Offer): void => {
  const menu = byId(page, "menu")
  menu.focus({ preventScroll: true })
  if (!["Deliver", "Repeat", "Lose"].includes(verb)) menu.scrollTop = 0
}

/** Shows how each property stands, by a sign as well as by a colour. */
export const showProperties = (page: Document, verdicts: ReadonlyArray<Verdict>): void => {
  const signs = { holds: "✓", open: "…", violated: "✗" }
  const items = verdicts.map(({ kind, property, standing, text }) =>
    element(
      page,
      "li",
      standing,
      element(page, "b", "", signs[standing]),
      element(page, "span", "", element(page, "small", "", kind), ` ${property}`),
      element(page, "em", "", text),
    )
  )
  byId(page, "properties").replaceChildren(...items)
}

/** Shows the model's name, as a chooser if there are several, and what the model allows. */
export const showModel = (page: Document, { models, position: { model }, world }: PageState): void => {
  const chooser = byId(page, "models")
  chooser.replaceChildren(...models.map((name) => Object.assign(element(page, "option", "", name), { value: name })))
  chooser.value = model
  chooser.hidden = models.length === 1
  byId(page, "title").hidden = models.length > 1
  byId(page, "world").textContent = world
  page.title = `${model} · Synod`
}

export const showNotice = (page: Document, notice: PageState["notice"]): void => {
  const place = byId(page, "notice")
  place.hidden = notice === undefined
  place.className = notice?.isAlarm === true ? "alarm" : ""
  place.textContent = notice === undefined ? "" : clip(notice.text, 1000)
}

// ---------------------------------------------------------------------------------------------------------------------
// Asks the server about each position that the reader goes to.

/** The server's answer, or why there is none. */
export const answerTo = async (path: string, position: Position, signal: AbortSignal): Promise<PageState | string> => {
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

export const startOf = (model: string): Position => ({ model, steps: [], at: 0 })

/** Asks the server one question at a time, and shows whether it is busy. */
export class ServerClient {
  isSearching = false
  private readonly page: Document
  private asking = new AbortController()

  constructor(page: Document) {
    this.page = page
  }

  /** There is no answer if another question follows meanwhile. */
  async latest(path: string, asked: Position): Promise<PageState | string | undefined> {
    if (this.isSearching) showNotice(this.page, undefined)
    this.asking.abort()
    const { signal } = this.asking = new AbortController()
    this.showBusy(path)
    const answer = await answerTo(path, asked, signal)
    if (signal.aborted) return undefined
    this.showBusy(undefined)
    return answer
  }

  /** Asks for the state of the page, and shows a refusal if there is one. */
  async ask(path: string, asked: Position): Promise<PageState | undefined> {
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
export const share = async (page: Document, window: Window, position: Position): Promise<void> => {
  window.history.replaceState(null, "", hashOf(position))
  const text = await window.navigator.clipboard.writeText(window.location.href).then(
    () => "The link is copied. It opens these steps wherever this model is served.",
    () => `Copy this link: ${window.location.href}`,
  )
  showNotice(page, { isAlarm: false, text })
}

/** Shows the model that the link names, or else the one whose empty trace this is. */
export const showStepper = (empty: Trace, page: Document, window: Window): void => {
  const server = new ServerClient(page)
  const opened = new Set<string>()
  let position = startOf(empty.title)

  const url = hashUpdater(window, () => hashOf(position))
  const viewer: Viewer = new Viewer(empty, page, window, () => {
    if (viewer.view.step === position.at) return
    position = { ...position, at: viewer.view.step }
    url.schedule()
    void server.ask("look", position).then((pageState) => pageState && showStep(pageState))
  })
  const showStep = (pageState: PageState) => {
    const take = (offer: Offer) => visit("look", positionAfter(position, offer)).then(() => returnToMenu(page, offer))
    const { outliner, view: { picture } } = viewer
    outliner.keepingFocus(() => showMenu({ page, outliner, picture, opened, take }, pageState))
    showProperties(page, pageState.verdicts)
  }
  const showAll = (pageState: PageState, notice = pageState.notice) => {
    position = pageState.position
    viewer.replace(pageState.trace, position.at)
    showModel(page, pageState)
    showStep(pageState)
    const broken = pageState.verdicts.find(({ standing }) => standing === "violated")
    showNotice(page, notice ?? (broken && { isAlarm: true, text: `"${broken.property}": ${broken.text}` }))
    byId(page, "undo").disabled = byId(page, "reset").disabled = position.steps.length < 2
  }
  /** Goes to a position. The browser's Back button returns from it. */
  const visit = async (path: string, asked: Position) => {
    const pageState = await server.ask(path, asked)
    if (pageState === undefined) return
    url.flush()
    if (hashOf(pageState.position) !== hashOf(position)) window.history.pushState(null, "", hashOf(pageState.position))
    showAll(pageState)
  }
  /** Opens the link. If it cannot, the page shows the first model and says why. */
  const openLink = async () => {
    url.flush()
    const { hash } = window.location
    const asked = hash === "" ? startOf(empty.title) : positionIn(hash)
    const answer = asked === undefined ? "It names no model and step." : await server.latest("look", asked)
    if (typeof answer !== "string") return answer && showAll(answer)
    const pageState = await server.ask("look", startOf(empty.title))
    if (pageState !== undefined) showAll(pageState, { isAlarm: true, text: `This link cannot be opened. ${answer}` })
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
  click("share", () => share(page, window, position))
  byId(page, "models").addEventListener("change", () => visit("look", startOf(byId(page, "models").value)))
  page.addEventListener("keydown", ({ altKey, ctrlKey, key, metaKey, target }) => {
    if (key === "u" && !altKey && !ctrlKey && !metaKey && target !== byId(page, "models")) undo()
  })
  window.addEventListener("hashchange", openLink)
  void openLink()
}
