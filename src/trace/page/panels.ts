/**
 * Shows what is not on the canvas: the chosen step, the state of each role, the legend, the filter for messages, and
 * the verdict. A part of the page's script.
 *
 * @module
 */
import type { Schema } from "effect"
import type { Event } from "../Event.ts"
import type { Trace } from "../Trace.ts"
import { eventInWords, fieldsInWords } from "../words.ts"
import type { Document, Element } from "./dom.ts"
import { byId, clip, element } from "./elements.ts"
import type { Outliner } from "./outline.ts"
import { strokeOf, timeInWords } from "./paint.ts"
import { isUpAt, lastUpTo, partAt, type Picture, type Step, type Track, type Version } from "./picture.ts"
import type { View } from "./view.ts"

/** An event in words, and the tagged data that it carries. The words name only its tag. */
export interface Line {
  readonly text: string
  readonly data: Schema.Json
}

export const lineOfEvent = ({ messages }: Picture, event: Event): Line => {
  const sent = "id" in event && event.id !== undefined ? messages.get(event.id) : undefined
  const data = "event" in event ? event.event : "message" in event ? event.message : sent
  const _tag = partAt(data, ["_tag"])
  if (data === undefined || typeof _tag !== "string") return { text: eventInWords(event, sent), data: null }
  const bare = { ...event, event: { _tag }, message: { _tag } }
  return { text: eventInWords(bare), data }
}

/**
 * Describes the events of a step, one per line. Changes of state are left out if anything else happened, since the
 * states are shown separately.
 */
export const linesOf = (picture: Picture, step: Step | undefined): ReadonlyArray<Line> => {
  const all = step?.events ?? []
  const acts = all.filter(({ _tag }) => _tag !== "State" && _tag !== "Changed")
  const told = acts.length > 0 ? acts : all
  const lines = new Map<string, Line>()
  for (const event of told) {
    const { data, text } = lineOfEvent(picture, event)
    // A broadcast gets a single line.
    const key = JSON.stringify([event._tag === "Sent" ? text.slice(0, -event.to.length) : text, data])
    const known = lines.get(key)
    lines.set(key, { data, text: known !== undefined && event._tag === "Sent" ? `${known.text}, ${event.to}` : text })
  }
  return [...lines.values()]
}

/** Describes a step in a few words, for screen readers. */
export const momentInWords = (picture: Picture, step: number): string => {
  const chosen = picture.steps[step]
  const [{ data, text } = { data: null, text: "initial states" }] = linesOf(picture, chosen)
  const fields = fieldsInWords(data ?? {}).filter(([name]) => name !== "_tag")
  const first = `${text} ${fields.flat().join(" ")}`
  return `${timeInWords(picture, chosen?.at ?? 0)}: ${clip(first, 160)}`
}

/** Shows the card of one role: its mode, its state, and whether it has changed in this step. */
export const cardOf = (
  outliner: Outliner,
  picture: Picture,
  track: Track,
  step: number,
  colorOf: (mode: string) => string,
): Element => {
  const { page } = outliner
  const before = lastUpTo(track.versions, step - 1)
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
    : [outliner.state({ name: track.place, is: version.state, was: (before ?? version).state })]
  const card = element(page, "article", isNew ? "acts" : "", heading, ...body)
  card.setAttribute("data-place", track.place)
  return card
}

/** Shows the chosen step: its place on the slider, its events, and the state of each role. */
export const showMoment = (outliner: Outliner, { picture, step }: View, colorOf: (mode: string) => string): void => {
  const { page } = outliner
  const { steps, tracks } = picture
  const count = [Math.min(step + 1, steps.length), steps.length].map((number) => number.toLocaleString("en-US"))
  byId(page, "slider").value = String(step)
  byId(page, "slider").setAttribute("aria-valuetext", momentInWords(picture, step))
  byId(page, "count").textContent = count.join(" / ")
  byId(page, "when").textContent = timeInWords(picture, steps[step]?.at ?? 0)
  const lines = linesOf(picture, steps[step]).map(({ data, text }, index) =>
    element(page, "li", "", clip(text, 600), outliner.message(`event ${index}`, data))
  )
  const cards = [...tracks.values()].filter(({ versions }) => versions.length > 0)
  outliner.keepingFocus(() => {
    byId(page, "moment").replaceChildren(...lines)
    byId(page, "states").replaceChildren(...cards.map((track) => cardOf(outliner, picture, track, step, colorOf)))
  })
}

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
