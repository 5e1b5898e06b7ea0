/**
 * Draws the visible part of the picture. A part of the page's script.
 *
 * @module
 */
import type { Pen } from "./dom.ts"
import { lanesAndModes, marks, paintArrows, paintTags } from "./diagram.ts"
import { paintFaults, paintOperations, paintTimes } from "./around.ts"
import { fonts, type Ink, type Scene, type Spot } from "./scene.ts"
import { type Layout, lengthOf, rows, type View, xOfStep } from "./view.ts"

/** Highlights the chosen step. */
export const paintCursor = ({ ink, layout, pen, view }: Scene): void => {
  const x = xOfStep(view, layout, view.step)
  pen.globalAlpha = 0.1
  pen.fillStyle = ink.accent
  pen.fillRect(x - 9, 0, 18, layout.bottom)
  pen.globalAlpha = 1
  pen.fillRect(x - 0.75, 0, 1.5, layout.bottom)
}

/** Draws the names. They stay in place when the picture scrolls. */
export const paintNames = ({ ink, layout, pen, view }: Scene): void => {
  pen.fillStyle = ink.card
  pen.fillRect(0, 0, layout.gutter, layout.height)
  pen.fillStyle = ink.rule
  pen.fillRect(layout.gutter - 1, 0, 1, layout.bottom)
  pen.textAlign = "left"
  pen.textBaseline = "middle"
  const room = layout.gutter - 20
  layout.clients.forEach((client, row) => {
    pen.font = fonts.plain
    pen.fillStyle = ink.faint
    pen.fillText(client, 12, layout.clientsTop + (row + 0.5) * rows.client, room)
  })
  for (const { height, node, top } of layout.lanes) {
    pen.fillStyle = ink.rule
    pen.fillRect(0, top, layout.gutter, 1)
    const own = [...view.picture.tracks.values()].filter((track) => track.node === node)
    pen.font = fonts.bold
    pen.fillStyle = ink.ink
    pen.fillText(node, 12, own.length > 1 ? top + 14 : top + height / 2 - (own.length === 1 ? 8 : 0), room)
    pen.font = fonts.small
    pen.fillStyle = ink.faint
    for (const { place, role } of own) pen.fillText(role, 12, (layout.y.get(place) ?? 0) + 8, room)
  }
}

/** Draws everything, and returns the items that have a tooltip. */
export const paint = (pen: Pen, ink: Ink, view: View, layout: Layout): ReadonlyArray<Spot> => {
  const room = view.zoom * lengthOf(view) / Math.max(1, view.picture.steps.length)
  const scene: Scene = { pen, ink, view, layout, spots: [], ease: Math.max(0.2, Math.min(1, room / 8)) }
  pen.clearRect(0, 0, view.width, layout.height)
  paintFaults(scene)
  lanesAndModes(scene)
  paintCursor(scene)
  paintArrows(scene)
  marks(scene)
  paintTags(scene)
  paintOperations(scene)
  paintTimes(scene)
  paintNames(scene)
  return scene.spots
}
