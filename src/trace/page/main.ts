/**
 * Handles the user's input and updates the page. The last part of the page's script.
 *
 * @module
 */
import type { Trace } from "../Trace.ts"
import type { Canvas, Context2D, Document, Element, InputEvent, Window } from "./dom.ts"
import { byId } from "./elements.ts"
import { Outliner } from "./outline.ts"
import { colorOf, type Hotspot, paint, type Theme } from "./paint.ts"
import { showLegend, showMoment, showTags, showVerdict } from "./panels.ts"
import { pictureOf } from "./picture.ts"
import {
  type Axis,
  clampView,
  firstZoom,
  follow,
  type Layout,
  layoutOf,
  stepAt,
  stepNear,
  type View,
  xOfStep,
  zoomBy,
} from "./view.ts"

/** The page's colours in the current theme. */
export const themeOf = (page: Document, window: Window): Theme => {
  const style = window.getComputedStyle(page.documentElement)
  const color = (name: string) => style.getPropertyValue(`--${name}`).trim()
  return {
    card: color("card"),
    ink: color("ink"),
    faint: color("faint"),
    rule: color("rule"),
    accent: color("accent"),
    alarm: color("alarm"),
    series: [1, 2, 3, 4, 5, 6].map((index) => color(`series-${index}`)),
  }
}

/** The step to which a key leads, if any. */
export const stepByKey = (key: string, step: number, last: number): number | undefined => {
  switch (key) {
    case "ArrowLeft":
      return Math.max(0, step - 1)
    case "ArrowRight":
      return Math.min(last, step + 1)
    case "PageUp":
      return Math.max(0, step - 10)
    case "PageDown":
      return Math.min(last, step + 10)
    case "Home":
      return 0
    case "End":
      return last
  }
}

/** Keeps the chosen step in the page's URL. */
export interface HashUpdater {
  /** Writes the step once the reader has stopped at it. */
  schedule(): void
  /** Does at once what is scheduled. Call it when the page leaves an entry of the browser's history. */
  flush(): void
}

/** An updater that writes what `hashOf` gives. */
export const hashUpdater = (window: Window, hashOf: () => string): HashUpdater => {
  let scheduled: { readonly timer: number; readonly hash: string } | undefined
  const flush = () => {
    if (scheduled === undefined) return
    window.clearTimeout(scheduled.timer)
    // The reader may have gone back, or opened a link.
    if (window.location.hash === scheduled.hash) window.history.replaceState(null, "", hashOf())
    scheduled = undefined
  }
  const schedule = () => {
    // Safari throws if the URL changes more than 100 times in 30 seconds. So only a step where the user stops is kept.
    if (scheduled !== undefined) window.clearTimeout(scheduled.timer)
    scheduled = { timer: window.setTimeout(flush, 500), hash: window.location.hash }
  }
  return { schedule, flush }
}

/** Shows a trace on the page. */
export class Viewer {
  readonly view: View
  readonly canvas: Canvas
  readonly outliner: Outliner
  layout: Layout
  theme: Theme
  hotspots: ReadonlyArray<Hotspot> = []
  private readonly page: Document
  private readonly window: Window
  private readonly context: Context2D
  private readonly onMove: () => void
  private isDrawDue = false

  /** Calls `onMove` whenever the user goes to a step. */
  constructor(trace: Trace, page: Document, window: Window, onMove: () => void) {
    this.page = page
    this.outliner = new Outliner(page)
    this.window = window
    this.onMove = onMove
    this.canvas = page.createElement("canvas")
    byId(page, "stage").append(this.canvas)
    const context = this.canvas.getContext("2d")
    if (context === null) throw new Error("this browser cannot draw on a canvas")
    this.context = context
    const [picture, width] = [pictureOf(trace), byId(page, "stage").clientWidth]
    this.view = { picture, axis: "order", zoom: 30, left: 0, width, step: 0, hidden: new Set() }
    this.layout = layoutOf(picture, width)
    this.theme = themeOf(page, window)
    listenToPointer(this, byId(page, "tip"))
    listenToControls(this, page, window)
    this.present()
  }

  get lastStep(): number {
    return Math.max(0, this.view.picture.steps.length - 1)
  }

  /** Shows another trace, at this step. */
  replace(trace: Trace, step: number): void {
    this.view.picture = pictureOf(trace)
    this.view.step = step
    this.present()
  }

  /** Goes to a step, as the user can. */
  go(step: number): void {
    this.view.step = Math.max(0, Math.min(this.lastStep, step))
    follow(this.view, this.layout)
    showMoment(this.outliner, this.view, (mode) => colorOf(this, mode))
    this.redraw()
    this.onMove()
  }

  scrollTo(left: number): void {
    this.view.left = left
    clampView(this.view, this.layout)
    this.redraw()
  }

  zoom(factor: number, x: number = xOfStep(this.view, this.layout, this.view.step)): void {
    zoomBy(this.view, this.layout, factor, x)
    this.redraw()
  }

  choose(axis: Axis): void {
    const { layout, page, view } = this
    view.axis = axis
    view.zoom = firstZoom(view, layout)
    for (const one of ["order", "time"]) byId(page, one).setAttribute("aria-pressed", String(one === axis))
    follow(view, layout)
    this.redraw()
  }

  retheme(): void {
    this.theme = themeOf(this.page, this.window)
    showLegend(this.page, this.view.picture, (mode) => colorOf(this, mode))
    showMoment(this.outliner, this.view, (mode) => colorOf(this, mode))
    this.redraw()
  }

  resize(): void {
    const { width } = this.view
    this.measure()
    // A phone changes the height whenever its address bar moves, and that must not undo the user's scrolling.
    if (this.view.width !== width) follow(this.view, this.layout)
  }

  private present(): void {
    const { page, view: { axis, hidden, picture } } = this
    byId(page, "slider").max = String(this.lastStep)
    byId(page, "axis").hidden = picture.trace.clock === "steps"
    showVerdict(page, picture.trace, (at) => this.go(stepAt(picture, at)))
    showTags(page, picture, hidden, () => this.redraw())
    this.measure()
    this.choose(axis)
    this.retheme()
  }

  private measure(): void {
    const { canvas, window: { devicePixelRatio: ratio }, view } = this
    view.width = byId(this.page, "stage").clientWidth
    this.layout = layoutOf(view.picture, view.width)
    canvas.width = Math.round(view.width * ratio)
    canvas.height = Math.round(this.layout.height * ratio)
    canvas.style.setProperty("height", `${this.layout.height}px`)
    this.context.setTransform(ratio, 0, 0, ratio, 0, 0)
    this.scrollTo(view.left)
  }

  private redraw(): void {
    if (this.isDrawDue) return
    this.isDrawDue = true
    this.window.requestAnimationFrame(() => {
      this.isDrawDue = false
      this.hotspots = paint(this.context, this.theme, this.view, this.layout)
    })
  }
}

/** Lets the pointer drag, zoom, choose a step, and show a tooltip. */
export const listenToPointer = (viewer: Viewer, tip: Element): void => {
  const { canvas, view } = viewer
  const place = ({ clientX, clientY }: InputEvent) => {
    const { left, top } = canvas.getBoundingClientRect()
    return { x: clientX - left, y: clientY - top }
  }
  const hotspotAt = (input: InputEvent): Hotspot | undefined => {
    const { x, y } = place(input)
    let best: { readonly hotspot: Hotspot; readonly far: number } | undefined
    for (const hotspot of viewer.hotspots) {
      const far = Math.hypot(hotspot.x - x, hotspot.y - y)
      if (far < 16 && far < (best?.far ?? Infinity)) best = { hotspot, far }
    }
    return best?.hotspot
  }
  let drag: { readonly x: number; readonly left: number; hasMoved: boolean } | undefined
  canvas.addEventListener("pointerdown", (input) => {
    canvas.setPointerCapture(input.pointerId)
    drag = { x: place(input).x, left: view.left, hasMoved: false }
  })
  canvas.addEventListener("pointermove", (input) => {
    const { x, y } = place(input)
    if (drag !== undefined) {
      drag.hasMoved ||= Math.abs(x - drag.x) > 4
      viewer.scrollTo(drag.left + drag.x - x)
    }
    const hotspot = drag === undefined ? hotspotAt(input) : undefined
    tip.hidden = hotspot === undefined
    if (hotspot === undefined) return
    tip.textContent = hotspot.what()
    tip.style.setProperty("left", `${Math.max(8, Math.min(x + 14, view.width - 330))}px`)
    tip.style.setProperty("top", `${y + 16}px`)
  })
  canvas.addEventListener("pointerup", (input) => {
    if (drag?.hasMoved === false && place(input).x > viewer.layout.gutter) {
      viewer.go(hotspotAt(input)?.step ?? stepNear(view, viewer.layout, place(input).x))
    }
    drag = undefined
  })
  canvas.addEventListener("pointercancel", () => drag = undefined)
  canvas.addEventListener("pointerleave", () => tip.hidden = true)
  canvas.addEventListener("wheel", (input) => {
    const isZoom = input.ctrlKey || input.metaKey
    if (!isZoom && Math.abs(input.deltaX) <= Math.abs(input.deltaY)) return
    input.preventDefault()
    if (isZoom) return viewer.zoom(Math.exp(-input.deltaY / 300), place(input).x)
    viewer.scrollTo(view.left + input.deltaX)
  }, { passive: false })
}

/** Follows the keys, the buttons, the slider and the window. */
export const listenToControls = (viewer: Viewer, page: Document, window: Window): void => {
  const { view } = viewer
  const slider = byId(page, "slider")
  page.addEventListener("keydown", (input) => {
    if (input.altKey || input.ctrlKey || input.metaKey) return
    const step = stepByKey(input.key, view.step, viewer.lastStep)
    if (step !== undefined) viewer.go(step)
    else if (input.key === "+" || input.key === "=") viewer.zoom(1.4)
    else if (input.key === "-") viewer.zoom(1 / 1.4)
    else return
    input.preventDefault()
  })
  const click = (id: string, act: () => void) => byId(page, id).addEventListener("click", act)
  slider.addEventListener("input", () => viewer.go(Number(slider.value)))
  click("first", () => viewer.go(0))
  click("previous", () => viewer.go(view.step - 1))
  click("next", () => viewer.go(view.step + 1))
  click("last", () => viewer.go(viewer.lastStep))
  click("closer", () => viewer.zoom(1.4))
  click("farther", () => viewer.zoom(1 / 1.4))
  click("order", () => viewer.choose("order"))
  click("time", () => viewer.choose("time"))
  click("theme", () => {
    const isDark = isThemeDark(page, window)
    page.documentElement.setAttribute("data-theme", isDark ? "light" : "dark")
    viewer.retheme()
  })
  window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => viewer.retheme())
  window.addEventListener("resize", () => viewer.resize())
}

/** Shows a recorded trace, at the step that the URL names. */
export const showRecorded = (trace: Trace, page: Document, window: Window): void => {
  const url = hashUpdater(window, () => `#${viewer.view.step}`)
  const viewer: Viewer = new Viewer(trace, page, window, url.schedule)
  const asked = Number(window.location.hash.slice(1))
  if (Number.isInteger(asked) && asked > 0) viewer.go(asked)
}

/** Whether the page is dark, by the user's choice or else by the system's setting. */
export const isThemeDark = (page: Document, window: Window): boolean => {
  const chosen = page.documentElement.getAttribute("data-theme")
  return chosen === null ? window.matchMedia("(prefers-color-scheme: dark)").matches : chosen === "dark"
}
