/**
 * Shows what is not on the canvas: the chosen step, the state of each role, the legend, the filter for messages, and
 * the verdict. A part of the page's script.
 *
 * @module
 */
import type { Schema } from "effect"
import type { Trace } from "../Trace.ts"
import { eventInWords, fieldsInWords, words } from "../words.ts"
import type { Document, Element } from "./dom.ts"
import { strokeOf, timeInWords } from "./paint.ts"
import {
  type FieldChange,
  isUpAt,
  lastUpTo,
  partAt,
  type Picture,
  type Step,
  type Track,
  type Version,
} from "./picture.ts"
import type { View } from "./view.ts"

/** An element that the page must have. */
export const byId = (page: Document, id: string): Element => {
  const found = page.getElementById(id)
  if (found === null) throw new Error(`the page has no "${id}"`)
  return found
}

/** Creates an element with a class and children. */
export const element = (
  page: Document,
  tag: string,
  className: string,
  ...children: ReadonlyArray<Element | string>
): Element => {
  const made = page.createElement(tag)
  made.className = className
  made.append(...children)
  return made
}

/** Cuts a long text. */
export const clip = (text: string, maxLength: number): string =>
  text.length <= maxLength ? text : `${text.slice(0, maxLength)}…`

/**
 * Describes the events of a step, one per line. Changes of state are left out if anything else happened, since the
 * states are shown separately.
 */
export const linesOf = (picture: Picture, step: Step | undefined): ReadonlyArray<string> => {
  const all = step?.events ?? []
  const acts = all.filter(({ _tag }) => _tag !== "State" && _tag !== "Changed")
  const told = acts.length > 0 ? acts : all
  const copies = new Map<string, Array<string>>()
  for (const event of told) {
    const sent = "id" in event && event.id !== undefined ? picture.messages.get(event.id) : undefined
    const text = eventInWords(event, sent)
    // A broadcast gets a single line.
    const line = event._tag === "Sent" ? text.slice(0, -event.to.length) : text
    const known = copies.get(line)
    if (known === undefined) copies.set(line, event._tag === "Sent" ? [event.to] : [])
    else if (event._tag === "Sent") known.push(event.to)
  }
  return Array.from(copies, ([line, to]) => clip(`${line}${to.join(", ")}`, 600))
}

/** Describes a step in a few words, for screen readers. */
export const momentInWords = (picture: Picture, step: number): string => {
  const chosen = picture.steps[step]
  const [first = "initial states"] = linesOf(picture, chosen)
  return `${timeInWords(picture, chosen?.at ?? 0)}: ${clip(first, 160)}`
}

/** Shows the old and new value of a part that has changed. */
export const changeOf = (page: Document, { field, is, was, where }: FieldChange): Element =>
  element(
    page,
    "div",
    "news",
    ...where === field ? [] : [element(page, "span", "where", where)],
    element(page, "del", "", clip(was, 240)),
    " → ",
    element(page, "ins", "", clip(is, 400)),
  )

/** Shortens a field's value. For a log, shows its range and its last entry. */
export const shortOf = (part: Schema.Json | undefined, value: string): string => {
  const [first, entries] = [partAt(part, ["firstIndex"]), partAt(part, ["entries"])]
  if (typeof first !== "number" || !Array.isArray(entries)) return clip(value, 300)
  const last: Schema.Json | undefined = entries[entries.length - 1]
  if (last === undefined) return `empty, from ${first}`
  const end = first + entries.length - 1
  return `${first === end ? `[${first}]` : `[${first}] to [${end}]`}: ${clip(words(last), 200)}`
}

/** Shows the fields of a role's state, and marks those that have changed. */
export const fieldsOf = (
  page: Document,
  state: Schema.Json,
  news: ReadonlyArray<FieldChange>,
): ReadonlyArray<Element> =>
  fieldsInWords(state).flatMap(([name, value]) => {
    const own = news.filter(({ field }) => field === name)
    const isWhole = own.length === 1 && own[0]?.where === name
    const text = shortOf(partAt(state, [name]), value)
    return [
      element(page, "dt", own.length > 0 ? "new" : "", name),
      element(
        page,
        "dd",
        own.length > 0 ? "new" : "",
        ...isWhole ? [] : [text],
        ...own.map((one) => changeOf(page, one)),
      ),
    ]
  })

/** Shows the card of one role: its mode, its state, and whether it has changed in this step. */
export const cardOf = (
  page: Document,
  picture: Picture,
  track: Track,
  step: number,
  colorOf: (mode: string) => string,
): Element => {
  const version: Version | undefined = lastUpTo(track.versions, step)
  const isUp = isUpAt(picture, track.node, step)
  const mode = lastUpTo(track.modes, step)?.is
  const isNew = version?.step === step
  const badge = element(page, "span", "mode", mode ?? "")
  badge.hidden = mode === undefined || !isUp
  if (mode !== undefined) badge.style.setProperty("--mode", colorOf(mode))
  const heading = element(page, "h3", "", element(page, "b", "", track.node), ` ${track.role} `, badge)
  const body = !isUp
    ? [element(page, "p", "down", "down")]
    : version === undefined
    ? []
    : [element(page, "dl", "", ...fieldsOf(page, version.state, isNew ? version.news ?? [] : []))]
  const card = element(page, "article", isNew ? "acts" : "", heading, ...body)
  card.setAttribute("data-place", track.place)
  return card
}

/** Shows the chosen step: its place on the slider, its events, and the state of each role. */
export const showMoment = (page: Document, { picture, step }: View, colorOf: (mode: string) => string): void => {
  const { steps, tracks } = picture
  const count = [Math.min(step + 1, steps.length), steps.length].map((number) => number.toLocaleString("en-US"))
  byId(page, "slider").value = String(step)
  byId(page, "slider").setAttribute("aria-valuetext", momentInWords(picture, step))
  byId(page, "count").textContent = count.join(" / ")
  byId(page, "when").textContent = timeInWords(picture, steps[step]?.at ?? 0)
  byId(page, "moment").replaceChildren(...linesOf(picture, steps[step]).map((line) => element(page, "li", "", line)))
  const cards = [...tracks.values()].filter(({ versions }) => versions.length > 0)
  byId(page, "states").replaceChildren(...cards.map((track) => cardOf(page, picture, track, step, colorOf)))
}

/** Shows the colour of each mode. */
export const showLegend = (page: Document, picture: Picture, colorOf: (mode: string) => string): void => {
  const modes = picture.modes.map((mode) => {
    const item = element(page, "li", "", mode)
    item.style.setProperty("--mode", colorOf(mode))
    return item
  })
  page.getElementById("modes")?.replaceChildren(...modes)
}

/** A short line in the colour and the pattern of the arrows of this type of message. */
export const sampleOf = (page: Document, picture: Picture, tag: string): Element => {
  const { dashes, series } = strokeOf(picture, tag)
  const color = `var(--series-${series + 1})`
  let end = 0
  const stops = dashes.map((length, index) => `${index % 2 === 0 ? color : "transparent"} ${end}px ${end += length}px`)
  const sample = element(page, "i", "sample")
  sample.style.setProperty("background", end === 0 ? color : `repeating-linear-gradient(90deg, ${stops.join(", ")})`)
  return sample
}

/** Shows the legend of the arrows. Each type of message has a button, which hides or shows those messages. */
export const showTags = (page: Document, picture: Picture, hidden: Set<string>, redraw: () => void): void => {
  const buttons = picture.tags.map((tag) => {
    const button = element(page, "button", "", sampleOf(page, picture, tag), tag)
    button.setAttribute("type", "button")
    button.setAttribute("aria-pressed", String(!hidden.has(tag)))
    button.addEventListener("click", () => {
      if (!hidden.delete(tag)) hidden.add(tag)
      button.setAttribute("aria-pressed", String(!hidden.has(tag)))
      redraw()
    })
    return button
  })
  page.getElementById("tags")?.replaceChildren(...buttons)
}

/** Shows the verdict and its operations. A click on an operation leads to the time of its request. */
export const showVerdict = (page: Document, { operations = [], verdict }: Trace, goTo: (at: number) => void): void => {
  const place = page.getElementById("verdict")
  if (place === null) return
  place.hidden = verdict === undefined
  if (verdict === undefined) return
  const inVerdict = operations.filter(({ id }) => verdict.operations.includes(id))
  const items = inVerdict.map(({ client, invokedAt, label, outcome, result }) => {
    const button = element(page, "button", "", `${client}: ${label} → ${result ?? outcome}`)
    button.setAttribute("type", "button")
    button.addEventListener("click", () => goTo(invokedAt))
    return element(page, "li", "", button)
  })
  place.replaceChildren(
    element(page, "h2", "", verdict.title),
    element(page, "p", "", verdict.text),
    ...items.length === 0 ? [] : [element(page, "ul", "", ...items)],
  )
}
