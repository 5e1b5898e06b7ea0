/**
 * Shows the menu of next steps, the verdicts and the models. A part of the page's script.
 *
 * @module
 */
import { sampleOf } from "../../../trace/page/aside.ts"
import type { Box, Page } from "../../../trace/page/dom.ts"
import { box, byId, clip } from "../../../trace/page/panel.ts"
import type { Picture } from "../../../trace/page/picture.ts"
import type { MenuSection, Offer, Row, Section, Sight, Verdict } from "../api.ts"

/** What the parts of the menu need. */
export interface Menu {
  readonly page: Page
  readonly picture: Picture
  /** The titles of the folded sections that the reader has opened. */
  readonly opened: Set<string>
  take(offer: Offer): void
}

/** A row: its node, what the step would do there, and its buttons. */
export const rowOf = ({ page, take }: Menu, { detail, title }: MenuSection, { label, note, offers }: Row): Box => {
  const buttons = offers.map((offer) => {
    const button = box(page, "button", offer.verb.toLowerCase().replace(/ .*/, ""), offer.verb)
    button.disabled = !offer.isAllowed
    button.setAttribute("type", "button")
    button.setAttribute("title", clip(offer.effects, 600))
    button.setAttribute("aria-label", [offer.verb, title, detail, label].filter((part) => part !== "").join(" "))
    button.addEventListener("click", () => take(offer))
    return button
  })
  const told = box(page, "span", "note", clip(note, 300))
  told.setAttribute("title", clip(note, 600))
  return box(page, "li", "", box(page, "b", "", label), told, box(page, "span", "verbs", ...buttons))
}

/** A message, a timer or an action, with its rows. */
export const groupOf = (menu: Menu, group: MenuSection): Box => {
  const { page, picture } = menu
  const { detail, rows, title } = group
  const sample = detail !== "" && picture.tags.includes(title) ? [sampleOf(page, picture, title)] : []
  const heading = box(page, "p", "", ...sample, box(page, "b", "", title), ` ${clip(detail, 300)}`)
  heading.hidden = title === "" && detail === ""
  return box(page, "div", "choice", heading, box(page, "ul", "", ...rows.map((row) => rowOf(menu, group, row))))
}

/** A section of the menu. It stays open or closed from step to step. */
export const sectionOf = (menu: Menu, { groups, isFolded, title }: Section): Box => {
  const { opened, page } = menu
  const all = groups.map((group) => groupOf(menu, group))
  if (!isFolded) return box(page, "section", "", box(page, "h3", "", title), ...all)
  const summary = box(page, "summary", "", `${title} (${groups.flatMap(({ rows }) => rows).length})`)
  summary.addEventListener("click", () => opened.delete(title) || opened.add(title))
  const fold = box(page, "details", "", summary, ...all)
  if (opened.has(title)) fold.setAttribute("open", "")
  return fold
}

/** Shows the steps that can follow. */
export const showMenu = (menu: Menu, { menu: sections, position: { at, steps } }: Sight): void => {
  const { page } = menu
  const later = steps.length - 1 - at
  byId(page, "after").textContent = later === 0
    ? `Choose step ${at + 1}`
    : `Choose step ${at + 1} again, or go on with →`
  const nothing = sections.length === 0 ? [box(page, "p", "note", "Nothing more can happen.")] : []
  byId(page, "menu").replaceChildren(...nothing, ...sections.map((section) => sectionOf(menu, section)))
}

/** Shows how each property stands, by a sign as well as by a colour. */
export const showProperties = (page: Page, verdicts: ReadonlyArray<Verdict>): void => {
  const signs = { holds: "✓", open: "…", violated: "✗" }
  const items = verdicts.map(({ kind, property, standing, text }) =>
    box(
      page,
      "li",
      standing,
      box(page, "b", "", signs[standing]),
      box(page, "span", "", box(page, "small", "", kind), ` ${property}`),
      box(page, "em", "", text),
    )
  )
  byId(page, "properties").replaceChildren(...items)
}

/** Shows the model's name, as a chooser if there are several, and what the model allows. */
export const showModel = (page: Page, { models, position: { model }, world }: Sight): void => {
  const chooser = byId(page, "models")
  chooser.replaceChildren(...models.map((name) => Object.assign(box(page, "option", "", name), { value: name })))
  chooser.value = model
  chooser.hidden = models.length === 1
  byId(page, "title").hidden = models.length > 1
  byId(page, "world").textContent = world
  page.title = `${model} · Synod`
}

/** Shows a notice, or removes it. */
export const showNotice = (page: Page, notice: Sight["notice"]): void => {
  const place = byId(page, "notice")
  place.hidden = notice === undefined
  place.className = notice?.isAlarm === true ? "alarm" : ""
  place.textContent = notice === undefined ? "" : clip(notice.text, 1000)
}
