/**
 * Shows the legend, the filter for messages, and the verdict. A part of the page's script.
 *
 * @module
 */
import type { Trace } from "../Trace.ts"
import type { Box, Page } from "./dom.ts"
import { box } from "./panel.ts"
import type { Picture } from "./picture.ts"
import { strokeOf } from "./scene.ts"

/** Shows the colour of each mode. */
export const showLegend = (page: Page, picture: Picture, colorOf: (mode: string) => string): void => {
  const modes = picture.modes.map((mode) => {
    const item = box(page, "li", "", mode)
    item.style.setProperty("--mode", colorOf(mode))
    return item
  })
  page.getElementById("modes")?.replaceChildren(...modes)
}

/** A short line in the colour and the pattern of the arrows of this type of message. */
export const sampleOf = (page: Page, picture: Picture, tag: string): Box => {
  const { dashes, series } = strokeOf(picture, tag)
  const color = `var(--series-${series + 1})`
  let end = 0
  const stops = dashes.map((length, index) => `${index % 2 === 0 ? color : "transparent"} ${end}px ${end += length}px`)
  const sample = box(page, "i", "sample")
  sample.style.setProperty("background", end === 0 ? color : `repeating-linear-gradient(90deg, ${stops.join(", ")})`)
  return sample
}

/** Shows the legend of the arrows. Each type of message has a button, which hides or shows those messages. */
export const offerTags = (page: Page, picture: Picture, hidden: Set<string>, redraw: () => void): void => {
  const buttons = picture.tags.map((tag) => {
    const button = box(page, "button", "", sampleOf(page, picture, tag), tag)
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
export const showVerdict = (page: Page, { operations = [], verdict }: Trace, goTo: (at: number) => void): void => {
  const place = page.getElementById("verdict")
  if (place === null) return
  place.hidden = verdict === undefined
  if (verdict === undefined) return
  const accused = operations.filter(({ id }) => verdict.operations.includes(id))
  const items = accused.map(({ client, invokedAt, label, outcome, result }) => {
    const button = box(page, "button", "", `${client}: ${label} → ${result ?? outcome}`)
    button.setAttribute("type", "button")
    button.addEventListener("click", () => goTo(invokedAt))
    return box(page, "li", "", button)
  })
  place.replaceChildren(
    box(page, "h2", "", verdict.title),
    box(page, "p", "", verdict.text),
    ...items.length === 0 ? [] : [box(page, "ul", "", ...items)],
  )
}
