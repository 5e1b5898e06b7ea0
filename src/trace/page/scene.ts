/**
 * The scene, and the drawing functions that its parts share. A part of the page's script.
 *
 * @module
 */
import type { Pen } from "./dom.ts"
import type { Picture } from "./picture.ts"
import type { Layout, View } from "./view.ts"

/** The colours of the current theme. */
export interface Ink {
  readonly paper: string
  readonly card: string
  readonly ink: string
  readonly faint: string
  readonly rule: string
  readonly accent: string
  readonly alarm: string
  readonly series: ReadonlyArray<string>
}

/** A drawn item that has a tooltip. */
export interface Spot {
  readonly x: number
  readonly y: number
  readonly step: number
  readonly what: () => string
}

/** Everything that the drawing functions need. */
export interface Scene {
  readonly pen: Pen
  readonly ink: Ink
  readonly view: View
  readonly layout: Layout
  readonly spots: Array<Spot>
  /** How much room each step has, from 0.2 to 1. With little room, lines and marks are faint and small. */
  readonly ease: number
}

/** The fonts on the canvas. */
export const fonts = {
  plain: "12px system-ui, sans-serif",
  small: "11px system-ui, sans-serif",
  bold: "600 13px system-ui, sans-serif",
}

/** The colour of a mode. It stays the same throughout a picture. */
export const colorOf = ({ ink, view }: Pick<Scene, "ink" | "view">, mode: string): string =>
  ink.series[view.picture.modes.indexOf(mode) % ink.series.length] ?? ink.faint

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
export const label = ({ ink, pen }: Scene, text: string, x: number, y: number, color: string): void => {
  pen.font = fonts.small
  pen.textAlign = "center"
  pen.textBaseline = "middle"
  const { width } = pen.measureText(text)
  pen.globalAlpha = 0.88
  pen.fillStyle = ink.card
  pen.beginPath()
  pen.roundRect(x - width / 2 - 4, y - 8, width + 8, 16, 4)
  pen.fill()
  pen.globalAlpha = 1
  pen.fillStyle = color
  pen.fillText(text, x, y)
}

/** Draws a cross, where a message is lost or a node stops. */
export const cross = ({ pen }: Scene, x: number, y: number, size: number, color: string): void => {
  pen.strokeStyle = color
  pen.lineWidth = 2
  pen.beginPath()
  pen.moveTo(x - size, y - size)
  pen.lineTo(x + size, y + size)
  pen.moveTo(x - size, y + size)
  pen.lineTo(x + size, y - size)
  pen.stroke()
}
