/**
 * Draws the visible part of the picture on a canvas. A part of the page's script.
 *
 * @module
 */
import type { Event } from "../Event.ts"
import { eventInWords, timeReadIn } from "../words.ts"
import type { Context2D } from "./dom.ts"
import { type Arrow, type Picture, type Since, type Step, type Track, tracksOf, whereOf } from "./picture.ts"
import { type Layout, lengthOf, rows, spanOf, type View, xOfStep, xOfTime } from "./view.ts"

/** The colours of the current theme. */
export interface Theme {
  readonly card: string
  readonly ink: string
  readonly faint: string
  readonly rule: string
  readonly accent: string
  readonly alarm: string
  readonly series: ReadonlyArray<string>
}

/** A drawn item that has a tooltip. */
export interface Hotspot {
  readonly x: number
  readonly y: number
  readonly step: number
  readonly what: () => string
}

/** Everything that the drawing functions need. */
export interface Scene {
  readonly context: Context2D
  readonly theme: Theme
  readonly view: View
  readonly layout: Layout
  readonly hotspots: Array<Hotspot>
  /** How much room each step has, from 0.2 to 1. With little room, lines and marks are faint and small. */
  readonly spacing: number
}

export const fonts = {
  plain: "12px system-ui, sans-serif",
  small: "11px system-ui, sans-serif",
  tiny: "10px system-ui, sans-serif",
  bold: "600 13px system-ui, sans-serif",
}

/** The colour of a mode. It stays the same throughout a picture. */
export const colorOf = ({ theme, view }: Pick<Scene, "theme" | "view">, mode: string): string =>
  theme.series[view.picture.modes.indexOf(mode) % theme.series.length] ?? theme.faint

/** How the arrows of one type of message are drawn. */
export interface Stroke {
  /** The index of its colour among the series. */
  readonly series: number
  /** The lengths of its dashes and gaps in turn. A solid line has none. */
  readonly dashes: ReadonlyArray<number>
}

/** There are seven patterns and six colours, so 42 types of messages all look different. */
export const patterns: ReadonlyArray<ReadonlyArray<number>> = [
  [],
  [9, 4],
  [2, 3],
  [10, 3, 2, 3],
  [4, 4],
  [18, 4],
  [8, 3, 2, 3, 2, 3],
]

/** The stroke of a type of message. Its pattern tells it from the others without its colour. */
export const strokeOf = ({ tags }: Picture, tag: string): Stroke => {
  const index = Math.max(0, tags.indexOf(tag))
  return { series: index % 6, dashes: patterns[index % patterns.length] ?? [] }
}

/** Chooses how the following texts look. */
export const setFont = (context: Context2D, font: string, align: Context2D["textAlign"], color: string): void => {
  context.font = font
  context.textAlign = align
  context.fillStyle = color
}

/** Draws the current path as a line. */
export const stroke = (context: Context2D, color: string, width: number, dashes: Stroke["dashes"] = []): void => {
  context.strokeStyle = color
  context.lineWidth = width
  context.setLineDash(dashes)
  context.stroke()
}

/** Fills the current path. */
export const fill = (context: Context2D, color: string): void => {
  context.fillStyle = color
  context.fill()
}

/** Begins a path through these points. */
export const polyline = (context: Context2D, ...points: ReadonlyArray<readonly [x: number, y: number]>): void => {
  context.beginPath()
  for (const [x, y] of points) context.lineTo(x, y)
}

/** Fills a circle, which stays the current path. */
export const dot = (context: Context2D, x: number, y: number, radius: number, color: string): void => {
  context.beginPath()
  context.arc(x, y, radius, 0, 2 * Math.PI)
  fill(context, color)
}

export type Box = readonly [left: number, top: number, width: number, height: number]

/** Tints a box with round corners, which stays the current path. */
export const tint = (context: Context2D, box: Box, radius: number, color: string, opacity: number): void => {
  context.beginPath()
  context.roundRect(...box, radius)
  context.globalAlpha = opacity
  fill(context, color)
  context.globalAlpha = 1
}

/** Writes as much of a text as fits into a box. */
export const caption = (context: Context2D, box: Box, y: number, text: string, color: string): void => {
  context.save()
  context.beginPath()
  context.rect(...box)
  context.clip()
  setFont(context, fonts.small, "left", color)
  context.fillText(text, box[0] + 7, y)
  context.restore()
}

/** Draws text on its own background, so that it can be read on top of lines. */
export const label = ({ theme, context }: Scene, text: string, x: number, y: number, color: string): void => {
  context.font = fonts.small
  const { width } = context.measureText(text)
  tint(context, [x - width / 2 - 4, y - 8, width + 8, 16], 4, theme.card, 0.88)
  setFont(context, fonts.small, "center", color)
  context.fillText(text, x, y)
}

/** Draws a cross, where a message is lost or a node stops. */
export const cross = ({ context, theme }: Scene, x: number, y: number, size: number): void => {
  polyline(context, [x - size, y - size], [x + size, y + size])
  context.moveTo(x - size, y + size)
  context.lineTo(x + size, y - size)
  stroke(context, theme.alarm, 2)
}

// ---------------------------------------------------------------------------------------------------------------------
// The space-time diagram: lanes, modes, messages and marks.

/** Calls `each` for every value that lasts over visible steps, with its position. */
export const spans = <A>(
  { layout, view }: Scene,
  all: ReadonlyArray<Since<A>>,
  each: (is: A, from: number, to: number) => void,
): void => {
  all.forEach(({ is, step }, index) => {
    const from = Math.max(layout.gutter, xOfStep(view, layout, step))
    const next = all[index + 1]
    const to = Math.min(view.width, next === undefined ? Infinity : xOfStep(view, layout, next.step))
    if (to > from) each(is, from, to)
  })
}

/** Draws a bar along a track. */
export const bar = ({ context }: Scene, from: number, to: number, y: number, height: number, color: string): void => {
  context.fillStyle = color
  context.fillRect(from, y - height / 2, to - from, height)
}

/** Draws one track: a thin line with its modes as bars, interrupted while the node is down. */
export const paintTrack = (scene: Scene, { modes, node, place }: Track): void => {
  const { theme, layout, context, view } = scene
  const y = layout.y.get(place) ?? 0
  bar(scene, layout.gutter, view.width, y, 1.5, theme.rule)
  spans(scene, modes, (mode, from, to) => {
    bar(scene, from, to, y, 8, colorOf(scene, mode))
    if (to - from < 64) return
    setFont(context, fonts.tiny, "left", theme.faint)
    context.fillText(mode, from + 8, y - 11, to - from - 12)
  })
  spans(scene, view.picture.isUp.get(node) ?? [], (isUp, from, to) => {
    if (isUp) return
    bar(scene, from, to, y, 30, theme.card)
    polyline(context, [from, y], [to, y])
    stroke(context, theme.rule, 1.5, [2, 6])
  })
}

/** Draws the lanes and the modes of their roles. */
export const paintLanes = (scene: Scene): void => {
  const { theme, layout, context, view } = scene
  for (const { top } of layout.lanes) {
    context.fillStyle = theme.rule
    context.fillRect(layout.gutter, top, view.width, 1)
  }
  for (const track of view.picture.tracks.values()) if (layout.y.has(track.place)) paintTrack(scene, track)
}

/** Draws a message as an arrow. It ends early with a cross if the message is lost, and with a ring if it never arrives. */
export const paintArrow = (scene: Scene, arrow: Arrow): void => {
  const { theme, layout, context, view } = scene
  const y = layout.y.get(arrow.from) ?? 0
  const target = layout.y.get(arrow.to) ?? 0
  const x = xOfStep(view, layout, arrow.sent)
  const isLost = arrow.why !== undefined
  const arrives = arrow.end !== undefined && !isLost
  const end = arrow.end === undefined ? x + 26 : Math.max(x + (arrives ? 0 : 22), xOfStep(view, layout, arrow.end))
  if (Math.max(x, end) < layout.gutter || x > view.width) return
  const part = arrives ? 1 : isLost ? 0.62 : 0.4
  const [toX, toY] = [x + (end - x) * part, y + (target - y) * part]
  const isChosen = arrow.sent === view.step || arrow.end === view.step
  const { dashes, series } = strokeOf(view.picture, arrow.tag)
  const color = theme.series[series] ?? theme.ink
  context.globalAlpha = isChosen ? 1 : scene.spacing
  polyline(context, [x, y], [toX, toY])
  stroke(context, color, isChosen ? 2.6 : 1.4, dashes)
  if (arrives && (scene.spacing > 0.4 || isChosen)) {
    const angle = Math.atan2(toY - y, toX - x)
    const tip = (turn: number) => [toX - 9 * Math.cos(angle + turn), toY - 9 * Math.sin(angle + turn)] as const
    polyline(context, [toX, toY], tip(0.4), tip(-0.4))
    fill(context, color)
  } else if (isLost) cross(scene, toX, toY, isChosen ? 4 : 2 + 2 * scene.spacing)
  else if (!arrives) {
    dot(context, toX, toY, 2.5, theme.card)
    stroke(context, color, 1.4)
  }
  context.globalAlpha = 1
  const { from, id, to } = arrow
  const message = view.picture.messages.get(id) ?? null
  const what = () =>
    eventInWords(
      arrow.why === undefined
        ? { _tag: "Sent", at: 0, id, from, to, message }
        : { _tag: "Lost", at: 0, from, to, message, why: arrow.why },
    )
  const step = isLost ? arrow.end ?? arrow.sent : arrow.sent
  scene.hotspots.push({ x: (x + toX) / 2, y: (y + toY) / 2, step, what })
}

/** The arrows that are shown: those that begin or end in the chosen step, or the others. */
export const arrowsOf = ({ view }: Scene, areChosen: boolean): ReadonlyArray<Arrow> =>
  view.picture.arrows.filter(({ end, sent, tag }) =>
    !view.hidden.has(tag) && (sent === view.step || end === view.step) === areChosen
  )

/** Draws the messages. Those of the chosen step come last, on top of the others. */
export const paintArrows = (scene: Scene): void => {
  for (const arrow of [...arrowsOf(scene, false), ...arrowsOf(scene, true)]) paintArrow(scene, arrow)
}

/** Names the messages of the chosen step. A name once is enough for the copies of a broadcast. */
export const paintTags = (scene: Scene): void => {
  const { theme, layout, view } = scene
  const named = new Set<string>()
  for (const arrow of arrowsOf(scene, true)) {
    if (named.has(arrow.tag)) continue
    named.add(arrow.tag)
    const x = xOfStep(view, layout, arrow.sent)
    const end = arrow.end === undefined ? x + 26 : xOfStep(view, layout, arrow.end)
    const [y, target] = [layout.y.get(arrow.from) ?? 0, layout.y.get(arrow.to) ?? 0]
    const middle = Math.max(layout.gutter + 44, Math.min(view.width - 44, (x + end) / 2))
    label(scene, arrow.tag, middle, (y + target) / 2, arrow.why !== undefined ? theme.alarm : theme.ink)
  }
}

/** Draws the mark of an event. */
export const paintMark = (scene: Scene, event: Event, x: number, y: number, isChosen: boolean): void => {
  const { theme, context } = scene
  const size = isChosen ? 5.5 : 2 + 2 * scene.spacing
  const color = isChosen ? theme.accent : theme.ink
  switch (event._tag) {
    case "Started":
      dot(context, x, y, size + 1, theme.card)
      return stroke(context, color, 2)
    case "Stopped":
    case "Restarted":
      return cross(scene, x, y, size + 1.5)
    case "TimerFired":
      polyline(context, [x, y - size - 2], [x + size + 2, y], [x, y + size + 2], [x - size - 2, y])
      return fill(context, color)
    case "Emitted":
      polyline(context, [x, y - size - 9], [x + size, y - size - 3], [x - size, y - size - 3])
      return fill(context, color)
    default:
      return dot(context, x, y, event._tag === "Sent" ? size * 0.6 : size, color)
  }
}

export const hasMark = ({ _tag }: Event): boolean => !["Lost", "Became", "State", "Changed"].includes(_tag)

/** Writes the time that a role has read below its mark, if there is room or the step is chosen. */
export const paintTime = (scene: Scene, event: Event, step: number, y: number): void => {
  const [{ context, layout, theme, view }, nowMs] = [scene, timeReadIn(event)]
  if (nowMs === undefined) return
  const x = xOfStep(view, layout, step)
  const room = Math.abs(x - xOfStep(view, layout, step === 0 ? 1 : step - 1))
  setFont(context, fonts.tiny, "center", theme.ink)
  if (step !== view.step && context.measureText(String(nowMs)).width > room) return
  context.fillText(String(nowMs), x, y + 12)
}

/** Draws the marks of all visible events. */
export const paintMarks = (scene: Scene): void => {
  const { layout, view } = scene
  for (const step of view.picture.steps) {
    const x = xOfStep(view, layout, step.index)
    if (x < layout.gutter - 20) continue
    if (x > view.width + 20) break
    for (const event of step.events.filter(hasMark)) {
      const own = "node" in event ? tracksOf(view.picture, event.node).map(({ place }) => place) : [whereOf(event)]
      for (const place of own) {
        const y = layout.y.get(place)
        if (y === undefined) continue
        paintMark(scene, event, x + offsetOf(step, event), y, step.index === view.step)
        paintTime(scene, event, step.index, y)
        const sent = "id" in event && event.id !== undefined ? view.picture.messages.get(event.id) : undefined
        scene.hotspots.push({ x, y, step: step.index, what: () => eventInWords(event, sent) })
      }
    }
  }
}

/**
 * The horizontal offset of an event within its step. If a node stops and starts in the same step, the marks are drawn
 * side by side.
 */
export const offsetOf = ({ events }: Step, { _tag }: Event): number => {
  if (_tag !== "Started" && _tag !== "Stopped") return 0
  const isBoth = events.some((one) => one._tag === "Started") && events.some((one) => one._tag === "Stopped")
  return !isBoth ? 0 : _tag === "Stopped" ? -9 : 9
}

// ---------------------------------------------------------------------------------------------------------------------
// Around the diagram: faults, clients' operations, times and names.

/** Draws each fault as a label at the top and a shade over the nodes that it affects. */
export const paintFaults = ({ theme, layout, context, view }: Scene): void => {
  const { faults = [] } = view.picture.trace
  faults.forEach(({ from, label, nodes, to }, index) => {
    const left = Math.max(layout.gutter, from === undefined ? -Infinity : xOfTime(view, layout, from))
    const right = Math.min(view.width, to === undefined ? Infinity : xOfTime(view, layout, to))
    if (right < layout.gutter || left > view.width) return
    const width = Math.max(3, right - left)
    context.fillStyle = theme.alarm
    context.globalAlpha = 0.07
    for (const { height, node, top } of layout.lanes) {
      if (nodes.includes(node)) context.fillRect(left, top, width, height)
    }
    const top = layout.faultsTop + (layout.faultRows[index] ?? 0) * rows.fault
    const box: Box = [left, top, width, rows.fault - 4]
    tint(context, box, 4, theme.alarm, 0.16)
    caption(context, box, top + rows.fault / 2 - 1.5, label, theme.alarm)
  })
}

/** Draws clients' operations as bars from request to answer. Those of the verdict stand out. */
export const paintOperations = (scene: Scene): void => {
  const { theme, layout, context, view } = scene
  const { operations = [], verdict } = view.picture.trace
  for (const operation of operations) {
    const [from, to] = spanOf(view, layout, operation)
    if (to < layout.gutter || from > view.width) continue
    const isInVerdict = verdict?.operations.includes(operation.id) === true
    const color = isInVerdict ? theme.alarm : theme.accent
    const top = layout.clientsTop + layout.clients.indexOf(operation.client) * rows.client + 3
    const height = rows.client - 7
    tint(context, [from, top, to - from, height], 5, color, isInVerdict ? 0.3 : 0.12)
    stroke(context, color, isInVerdict ? 2 : 1, operation.outcome === "unknown" ? [4, 3] : [])
    const answer = operation.outcome === "ok" ? operation.result : operation.outcome
    const what = answer === undefined ? operation.label : `${operation.label} → ${answer}`
    const [left, y] = [Math.max(from, layout.gutter), top + height / 2]
    caption(context, [left, top, to - left, height], y, what, isInVerdict ? theme.alarm : theme.ink)
    if (isInVerdict && to < view.width) cross(scene, to, y, 4)
    scene.hotspots.push({ x: left + 12, y, step: view.step, what: () => `${operation.client}: ${what}` })
  }
}

export const timeInWords = ({ trace }: Picture, at: number): string => {
  if (trace.clock === "steps") return `step ${at}`
  return at >= 10_000 ? `${(at / 1000).toFixed(3)} s` : `${at.toFixed(at < 100 ? 2 : 1)} ms`
}

/** Draws the times of the steps, as many as fit. */
export const paintTimes = ({ theme, layout, context, view }: Scene): void => {
  context.fillStyle = theme.rule
  context.fillRect(layout.gutter, layout.bottom, view.width - layout.gutter, 1)
  const told = (step: number, x: number) => {
    context.fillText(timeInWords(view.picture, view.picture.steps[step]?.at ?? 0), x, layout.bottom + rows.axis / 2 + 1)
  }
  const chosen = xOfStep(view, layout, view.step)
  let last = -Infinity
  setFont(context, fonts.small, "center", theme.faint)
  for (const { index } of view.picture.steps) {
    const x = xOfStep(view, layout, index)
    if (x > view.width) break
    if (x < layout.gutter + 36 || x > view.width - 36 || x - last < 110 || Math.abs(x - chosen) < 90) continue
    told(index, x)
    last = x
  }
  setFont(context, fonts.bold, "center", theme.accent)
  if (chosen > layout.gutter) told(view.step, Math.max(layout.gutter + 40, Math.min(chosen, view.width - 40)))
}

/** Highlights the chosen step. */
export const paintCursor = ({ theme, layout, context, view }: Scene): void => {
  const x = xOfStep(view, layout, view.step)
  context.globalAlpha = 0.1
  context.fillStyle = theme.accent
  context.fillRect(x - 9, 0, 18, layout.bottom)
  context.globalAlpha = 1
  context.fillRect(x - 0.75, 0, 1.5, layout.bottom)
}

/** Draws the names. They stay in place when the picture scrolls. */
export const paintNames = ({ theme, layout, context, view }: Scene): void => {
  context.fillStyle = theme.card
  context.fillRect(0, 0, layout.gutter, layout.height)
  context.fillStyle = theme.rule
  context.fillRect(layout.gutter - 1, 0, 1, layout.bottom)
  const room = layout.gutter - 20
  layout.clients.forEach((client, row) => {
    setFont(context, fonts.plain, "left", theme.faint)
    context.fillText(client, 12, layout.clientsTop + (row + 0.5) * rows.client, room)
  })
  for (const { height, node, top } of layout.lanes) {
    context.fillStyle = theme.rule
    context.fillRect(0, top, layout.gutter, 1)
    const own = tracksOf(view.picture, node)
    setFont(context, fonts.bold, "left", theme.ink)
    context.fillText(node, 12, own.length > 1 ? top + 14 : top + height / 2 - (own.length === 1 ? 8 : 0), room)
    setFont(context, fonts.small, "left", theme.faint)
    for (const { place, role } of own) context.fillText(role, 12, (layout.y.get(place) ?? 0) + 8, room)
  }
}

/** Draws everything, and returns the items that have a tooltip. */
export const paint = (context: Context2D, theme: Theme, view: View, layout: Layout): ReadonlyArray<Hotspot> => {
  const room = view.zoom * lengthOf(view) / Math.max(1, view.picture.steps.length)
  const scene: Scene = { context, theme, view, layout, hotspots: [], spacing: Math.max(0.2, Math.min(1, room / 8)) }
  context.clearRect(0, 0, view.width, layout.height)
  context.textBaseline = "middle"
  paintFaults(scene)
  paintLanes(scene)
  paintCursor(scene)
  paintArrows(scene)
  paintMarks(scene)
  paintTags(scene)
  paintOperations(scene)
  paintTimes(scene)
  paintNames(scene)
  return scene.hotspots
}
