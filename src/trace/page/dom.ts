/**
 * Types for the parts of the browser's DOM that the page uses. The package itself is compiled without the DOM library.
 *
 * @module
 */

export interface InputEvent {
  readonly key: string
  readonly clientX: number
  readonly clientY: number
  readonly deltaX: number
  readonly deltaY: number
  readonly pointerId: number
  readonly altKey: boolean
  readonly ctrlKey: boolean
  readonly metaKey: boolean
  readonly target: unknown
  preventDefault(): void
}

export interface Element {
  textContent: string | null
  className: string
  value: string
  max: string
  hidden: boolean
  scrollTop: number
  disabled: boolean
  readonly clientWidth: number
  readonly style: { setProperty(name: string, value: string): void }
  setAttribute(name: string, value: string): void
  getAttribute(name: string): string | null
  append(...children: ReadonlyArray<Element | string>): void
  replaceChildren(...children: ReadonlyArray<Element | string>): void
  addEventListener(type: string, listener: (input: InputEvent) => void, options?: { readonly passive: boolean }): void
  getBoundingClientRect(): { readonly left: number; readonly top: number }
  setPointerCapture(id: number): void
  focus(options: { readonly preventScroll: boolean }): void
}

/** A canvas context. Lengths are in CSS pixels. */
export interface Context2D {
  fillStyle: string
  strokeStyle: string
  lineWidth: number
  globalAlpha: number
  font: string
  textAlign: "left" | "center" | "right"
  textBaseline: "middle" | "alphabetic"
  setTransform(a: number, b: number, c: number, d: number, e: number, f: number): void
  clearRect(x: number, y: number, width: number, height: number): void
  fillRect(x: number, y: number, width: number, height: number): void
  beginPath(): void
  moveTo(x: number, y: number): void
  lineTo(x: number, y: number): void
  arc(x: number, y: number, radius: number, from: number, to: number): void
  roundRect(x: number, y: number, width: number, height: number, radius: number): void
  rect(x: number, y: number, width: number, height: number): void
  clip(): void
  save(): void
  restore(): void
  stroke(): void
  fill(): void
  fillText(text: string, x: number, y: number, maxWidth?: number): void
  measureText(text: string): { readonly width: number }
  setLineDash(dashes: ReadonlyArray<number>): void
}

export interface Canvas extends Element {
  width: number
  height: number
  getContext(kind: "2d"): Context2D | null
}

export interface Document {
  title: string
  readonly documentElement: Element
  readonly activeElement: Element | null
  getElementById(id: string): Element | null
  createElement(tag: "canvas"): Canvas
  createElement(tag: string): Element
  addEventListener(type: string, listener: (input: InputEvent) => void): void
}

export interface Window {
  readonly devicePixelRatio: number
  readonly location: { readonly hash: string; readonly href: string }
  readonly history: {
    replaceState(data: null, title: string, url: string): void
    pushState(data: null, title: string, url: string): void
  }
  readonly navigator: { readonly clipboard: { writeText(text: string): PromiseLike<void> } }
  setTimeout(callback: () => void, ms: number): number
  clearTimeout(timer: number): void
  requestAnimationFrame(callback: () => void): void
  getComputedStyle(element: Element): { getPropertyValue(name: string): string }
  matchMedia(query: string): {
    readonly matches: boolean
    addEventListener(type: "change", listener: () => void): void
  }
  addEventListener(type: string, listener: (event: InputEvent) => void): void
}
