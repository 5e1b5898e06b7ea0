/**
 * Draws the visible part of the picture on a canvas. A part of the page's script.
 *
 * @module
 */
import type { Event } from "../Event.ts"
import { eventInWords, timeReadIn } from "../words.ts"
import type { Context2D } from "./dom.ts"
import type { Arrow, Picture, Since, Step, Track } from "./picture.ts"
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

/** Draws text on its own background, so that it can be read on top of lines. */
export const label = ({ theme, context }: Scene, text: string, x: number, y: number, color: string): void => {
  context.font = fonts.small
  context.textAlign = "center"
  context.textBaseline = "middle"
  const { width } = context.measureText(text)
  context.globalAlpha = 0.88
  context.fillStyle = theme.card
  context.beginPath()
  context.roundRect(x - width / 2 - 4, y - 8, width + 8, 16, 4)
  context.fill()
  context.globalAlpha = 1
  context.fillStyle = color
  context.fillText(text, x, y)
}

/** Draws a cross, where a message is lost or a node stops. */
export const cross = ({ context }: Scene, x: number, y: number, size: number, color: string): void => {
  context.strokeStyle = color
  context.lineWidth = 2
  context.beginPath()
  context.moveTo(x - size, y - size)
  context.lineTo(x + size, y + size)
  context.moveTo(x - size, y + size)
  context.lineTo(x + size, y - size)
  context.stroke()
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
    context.font = "10px system-ui, sans-serif"
    context.textAlign = "left"
    context.textBaseline = "middle"
    context.fillStyle = theme.faint
    context.fillText(mode, from + 8, y - 11, to - from - 12)
  })
  spans(scene, view.picture.isUp.get(node) ?? [], (isUp, from, to) => {
    if (isUp) return
    bar(scene, from, to, y, 30, theme.card)
    context.strokeStyle = theme.rule
    context.lineWidth = 1.5
    context.setLineDash([2, 6])
    context.beginPath()
    context.moveTo(from, y)
    context.lineTo(to, y)
    context.stroke()
    context.setLineDash([])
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
  context.strokeStyle = color
  context.lineWidth = isChosen ? 2.6 : 1.4
  context.setLineDash(dashes)
  context.beginPath()
  context.moveTo(x, y)
  context.lineTo(toX, toY)
  context.stroke()
  context.setLineDash([])
  if (arrives && (scene.spacing > 0.4 || isChosen)) {
    const angle = Math.atan2(toY - y, toX - x)
    const tip = (turn: number) => context.lineTo(toX - 9 * Math.cos(angle + turn), toY - 9 * Math.sin(angle + turn))
    context.fillStyle = color
    context.beginPath()
    context.moveTo(toX, toY)
    tip(0.4)
    tip(-0.4)
    context.fill()
  } else if (isLost) cross(scene, toX, toY, isChosen ? 4 : 2 + 2 * scene.spacing, theme.alarm)
  else if (!arrives) {
    context.fillStyle = theme.card
    context.lineWidth = 1.4
    context.beginPath()
    context.arc(toX, toY, 2.5, 0, 2 * Math.PI)
    context.fill()
    context.stroke()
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
  scene.hotspots.push({
    x: (x + toX) / 2,
    y: (y + toY) / 2,
    step: isLost ? arrow.end ?? arrow.sent : arrow.sent,
    what,
  })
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

/** Draws the mark of an event. Returns false if it has none. */
export const paintMark = (scene: Scene, event: Event, x: number, y: number, isChosen: boolean): boolean => {
  const { theme, context } = scene
  const size = isChosen ? 5.5 : 2 + 2 * scene.spacing
  context.fillStyle = isChosen ? theme.accent : theme.ink
  context.strokeStyle = isChosen ? theme.accent : theme.ink
  context.lineWidth = 2
  context.beginPath()
  switch (event._tag) {
    case "Started":
      context.arc(x, y, size + 1, 0, 2 * Math.PI)
      context.fillStyle = theme.card
      context.fill()
      context.stroke()
      return true
    case "Stopped":
    case "Restarted":
      cross(scene, x, y, size + 1.5, theme.alarm)
      return true
    case "TimerFired":
      context.moveTo(x, y - size - 2)
      context.lineTo(x + size + 2, y)
      context.lineTo(x, y + size + 2)
      context.lineTo(x - size - 2, y)
      context.fill()
      return true
    case "Emitted":
      context.moveTo(x, y - size - 9)
      context.lineTo(x + size, y - size - 3)
      context.lineTo(x - size, y - size - 3)
      context.fill()
      return true
    case "Received":
    case "Acted":
      context.arc(x, y, size, 0, 2 * Math.PI)
      context.fill()
      return true
    case "Sent":
      context.arc(x, y, size * 0.6, 0, 2 * Math.PI)
      context.fill()
      return true
    default:
      return false
  }
}

/** Writes the time that a role has read below its mark, if there is room or the step is chosen. */
export const paintTime = (scene: Scene, event: Event, step: number, y: number): void => {
  const [{ context, layout, theme, view }, nowMs] = [scene, timeReadIn(event)]
  if (nowMs === undefined) return
  const x = xOfStep(view, layout, step)
  const room = Math.abs(x - xOfStep(view, layout, step === 0 ? 1 : step - 1))
  context.font = "10px system-ui, sans-serif"
  if (step !== view.step && context.measureText(String(nowMs)).width > room) return
  context.textAlign = "center"
  context.textBaseline = "middle"
  context.fillStyle = theme.ink
  context.fillText(String(nowMs), x, y + 12)
}

/** Draws the marks of all visible events. */
export const paintMarks = (scene: Scene): void => {
  const { layout, view } = scene
  for (const step of view.picture.steps) {
    const x = xOfStep(view, layout, step.index)
    if (x < layout.gutter - 20) continue
    if (x > view.width + 20) break
    for (const event of step.events) {
      const own = "node" in event
        ? layout.lanes.filter(({ node }) => node === event.node).flatMap(({ node }) => tracksOf(scene, node))
        : ["self" in event ? event.self : event._tag === "Received" ? event.to : event.from]
      for (const place of own) {
        const y = layout.y.get(place) ?? 0
        if (event._tag === "Lost" || y === 0) continue
        if (!paintMark(scene, event, x + offsetOf(step, event), y, step.index === view.step)) continue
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

export const tracksOf = ({ view }: Scene, node: string): ReadonlyArray<string> =>
  [...view.picture.tracks.values()].filter((track) => track.node === node).map(({ place }) => place)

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
    context.globalAlpha = 0.16
    context.beginPath()
    context.roundRect(left, top, width, rows.fault - 4, 4)
    context.fill()
    context.globalAlpha = 1
    context.save()
    context.beginPath()
    context.rect(left, top, width, rows.fault - 4)
    context.clip()
    context.font = fonts.small
    context.textAlign = "left"
    context.textBaseline = "middle"
    context.fillText(label, left + 7, top + rows.fault / 2 - 1.5)
    context.restore()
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
    context.beginPath()
    context.roundRect(from, top, to - from, height, 5)
    context.globalAlpha = isInVerdict ? 0.3 : 0.12
    context.fillStyle = color
    context.fill()
    context.globalAlpha = 1
    context.strokeStyle = color
    context.lineWidth = isInVerdict ? 2 : 1
    context.setLineDash(operation.outcome === "unknown" ? [4, 3] : [])
    context.stroke()
    context.setLineDash([])
    context.save()
    context.beginPath()
    context.rect(Math.max(from, layout.gutter), top, to - Math.max(from, layout.gutter), height)
    context.clip()
    context.fillStyle = isInVerdict ? theme.alarm : theme.ink
    context.font = fonts.small
    context.textAlign = "left"
    context.textBaseline = "middle"
    const answer = operation.outcome === "ok" ? operation.result : operation.outcome
    const what = answer === undefined ? operation.label : `${operation.label} → ${answer}`
    context.fillText(what, Math.max(from, layout.gutter) + 7, top + height / 2)
    context.restore()
    if (isInVerdict && to < view.width) cross(scene, to, top + height / 2, 4, theme.alarm)
    const x = Math.max(from, layout.gutter) + 12
    scene.hotspots.push({
      x,
      y: top + height / 2,
      step: view.step,
      what: () => `${operation.client}: ${what}`,
    })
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
  context.font = fonts.small
  context.textAlign = "center"
  context.textBaseline = "middle"
  const told = (step: number, x: number) => {
    context.fillText(timeInWords(view.picture, view.picture.steps[step]?.at ?? 0), x, layout.bottom + rows.axis / 2 + 1)
  }
  const chosen = xOfStep(view, layout, view.step)
  let last = -Infinity
  context.fillStyle = theme.faint
  for (const { index } of view.picture.steps) {
    const x = xOfStep(view, layout, index)
    if (x > view.width) break
    if (x < layout.gutter + 36 || x > view.width - 36 || x - last < 110 || Math.abs(x - chosen) < 90) continue
    told(index, x)
    last = x
  }
  context.fillStyle = theme.accent
  context.font = fonts.bold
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
  context.textAlign = "left"
  context.textBaseline = "middle"
  const room = layout.gutter - 20
  layout.clients.forEach((client, row) => {
    context.font = fonts.plain
    context.fillStyle = theme.faint
    context.fillText(client, 12, layout.clientsTop + (row + 0.5) * rows.client, room)
  })
  for (const { height, node, top } of layout.lanes) {
    context.fillStyle = theme.rule
    context.fillRect(0, top, layout.gutter, 1)
    const own = [...view.picture.tracks.values()].filter((track) => track.node === node)
    context.font = fonts.bold
    context.fillStyle = theme.ink
    context.fillText(node, 12, own.length > 1 ? top + 14 : top + height / 2 - (own.length === 1 ? 8 : 0), room)
    context.font = fonts.small
    context.fillStyle = theme.faint
    for (const { place, role } of own) context.fillText(role, 12, (layout.y.get(place) ?? 0) + 8, room)
  }
}

/** Draws everything, and returns the items that have a tooltip. */
export const paint = (context: Context2D, theme: Theme, view: View, layout: Layout): ReadonlyArray<Hotspot> => {
  const room = view.zoom * lengthOf(view) / Math.max(1, view.picture.steps.length)
  const scene: Scene = { context, theme, view, layout, hotspots: [], spacing: Math.max(0.2, Math.min(1, room / 8)) }
  context.clearRect(0, 0, view.width, layout.height)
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
