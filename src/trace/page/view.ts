/**
 * Positions everything, scrolls and zooms. A part of the page's script.
 *
 * @module
 */
import type { Operation } from "../Trace.ts"
import { type Picture, tracksOf } from "./picture.ts"

/** How steps are spaced: evenly, or in proportion to time. */
export type Axis = "order" | "time"

/** The visible part of the picture. Lengths are in CSS pixels. */
export interface View {
  picture: Picture
  axis: Axis
  /** Pixels per step, or per millisecond if steps are spaced by time. */
  zoom: number
  /** The scroll position. */
  left: number
  width: number
  /** The chosen step. */
  step: number
  /** Tags of the messages that are hidden. */
  readonly hidden: Set<string>
}

/** The vertical positions and heights of all rows. */
export interface Layout {
  /** The width of the column of names on the left. */
  readonly gutter: number
  /** The row of each fault. Faults at the same time are in different rows. */
  readonly faultRows: ReadonlyArray<number>
  readonly faultsTop: number
  /** One row per client. */
  readonly clients: ReadonlyArray<string>
  readonly clientsTop: number
  readonly lanes: ReadonlyArray<{ readonly node: string; readonly top: number; readonly height: number }>
  /** The vertical position of each place. */
  readonly y: ReadonlyMap<string, number>
  readonly bottom: number
  readonly height: number
}

/**
 * The height of a row for a fault, a client or a track; the space that a lane adds around its tracks; and the height of
 * the time axis.
 */
export const rows = { fault: 22, client: 26, track: 30, lane: 22, axis: 28 }

/** The first row for each fault in which it overlaps no earlier one. If more than four overlap, they share rows. */
export const faultRowsOf = ({ trace }: Picture): ReadonlyArray<number> => {
  const ends: Array<number> = []
  return (trace.faults ?? []).map(({ from = -Infinity, to = Infinity }) => {
    const free = ends.findIndex((end) => end <= from)
    const row = free < 0 ? ends.length : free
    ends[row] = to
    return row % 4
  })
}

/** Lays out a picture for a given width. */
export const layoutOf = (picture: Picture, width: number): Layout => {
  const faultRows = faultRowsOf(picture)
  const clients = [...new Set((picture.trace.operations ?? []).map(({ client }) => client))]
  const faultsTop = 6
  const clientsTop = faultsTop + (faultRows.length === 0 ? 0 : (Math.max(...faultRows) + 1) * rows.fault)
  const lanesTop = clientsTop + clients.length * rows.client + 6
  const y = new Map<string, number>()
  let top = lanesTop
  const lanes = picture.lanes.map((node) => {
    const own = tracksOf(picture, node)
    own.forEach(({ place }, index) => y.set(place, top + rows.lane / 2 + (index + 0.5) * rows.track))
    const lane = { node, top, height: Math.max(1, own.length) * rows.track + rows.lane }
    top += lane.height
    return lane
  })
  const gutter = width < 600 ? 84 : 132
  return { gutter, faultRows, faultsTop, clients, clientsTop, lanes, y, bottom: top, height: top + rows.axis }
}

/** The first step at or after a time. If there is none, the number of steps. */
export const stepAt = ({ steps }: Picture, at: number): number => {
  let low = 0
  let high = steps.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if ((steps[middle]?.at ?? Infinity) < at) low = middle + 1
    else high = middle
  }
  return low
}

/** The time of the first step. */
export const beginOf = ({ steps }: Picture): number => steps[0]?.at ?? 0

/** The length of the picture in steps, or in milliseconds if steps are spaced by time. */
export const lengthOf = ({ axis, picture }: View): number =>
  axis === "order" ? picture.steps.length : (picture.steps[picture.steps.length - 1]?.at ?? 0) - beginOf(picture)

/** The horizontal position of a step on the canvas. */
export const xOfStep = (view: View, layout: Layout, step: number): number => {
  const { axis, left, picture, zoom } = view
  const at = axis === "order" ? step + 0.5 : (picture.steps[step]?.at ?? 0) - beginOf(picture)
  return layout.gutter + 16 + at * zoom - left
}

/** The horizontal position of a time. */
export const xOfTime = (view: View, layout: Layout, at: number): number => {
  const { axis, left, picture, zoom } = view
  if (axis === "time") return layout.gutter + 16 + (at - beginOf(picture)) * zoom - left
  return layout.gutter + 16 + stepAt(picture, at) * zoom - left
}

/** The step nearest to a horizontal position on the canvas. */
export const stepNear = (view: View, layout: Layout, x: number): number => {
  const { axis, left, picture, zoom } = view
  const along = (x - layout.gutter - 16 + left) / zoom
  const last = picture.steps.length - 1
  if (axis === "order") return Math.max(0, Math.min(last, Math.floor(along)))
  const after = Math.min(last, stepAt(picture, along + beginOf(picture)))
  const isNearer = after > 0 &&
    Math.abs(xOfStep(view, layout, after - 1) - x) < Math.abs(xOfStep(view, layout, after) - x)
  return isNearer ? after - 1 : Math.max(0, after)
}

/** Limits zoom and scrolling to the picture. */
export const clampView = (view: View, layout: Layout): void => {
  const room = Math.max(40, view.width - layout.gutter - 32)
  const length = Math.max(lengthOf(view), 1e-6)
  view.zoom = Math.max(Math.min(room / length, 120), Math.min(view.zoom, view.axis === "order" ? 160 : 4000))
  view.left = Math.max(0, Math.min(view.left, length * view.zoom - room))
}

/** Zooms in or out around a position, which stays in place. */
export const zoomBy = (view: View, layout: Layout, factor: number, x: number): void => {
  const along = (x - layout.gutter - 16 + view.left) / view.zoom
  view.zoom *= factor
  clampView(view, layout)
  view.left = along * view.zoom - (x - layout.gutter - 16)
  clampView(view, layout)
}

/** Scrolls to the chosen step. */
export const follow = (view: View, layout: Layout): void => {
  const x = xOfStep(view, layout, view.step)
  const margin = Math.min(120, (view.width - layout.gutter) / 4)
  if (x < layout.gutter + margin) view.left -= layout.gutter + margin - x
  else if (x > view.width - margin) view.left += x - (view.width - margin)
  clampView(view, layout)
}

/** The initial zoom: a short trace fills the view, and a long one stays readable. */
export const firstZoom = (view: View, layout: Layout): number => {
  const length = Math.max(lengthOf(view), 1e-6)
  const fill = (view.width - layout.gutter - 32) / length
  return view.axis === "order"
    ? Math.min(72, Math.max(30, fill))
    : Math.max(fill, view.picture.steps.length * 14 / length)
}

/** The start and end of an operation on the canvas. If it never ended, it continues beyond the right edge. */
export const spanOf = (view: View, layout: Layout, { endedAt, invokedAt }: Operation): readonly [number, number] => {
  const from = xOfTime(view, layout, invokedAt)
  const to = endedAt === undefined ? view.width + 40 : xOfTime(view, layout, endedAt)
  return [from, Math.max(from + 6, to)]
}
