/**
 * Makes and updates elements. No text is ever parsed as HTML.
 *
 * @module
 */
import type * as Dom from "../../../trace/page/dom.ts"

/** An element, with the members that only this page uses. */
export interface Element extends Dom.Element {
  checked: boolean
  readOnly: boolean
  readonly nodeName: string
  readonly childNodes: Iterable<Element>
  getAttributeNames(): ReadonlyArray<string>
  removeAttribute(name: string): void
  matches(selector: string): boolean
  isEqualNode(other: Element): boolean
  replaceWith(other: Element): void
  remove(): void
  focus(): void
  setSelectionRange(start: number, end: number): void
  showModal(): void
  close(): void
  reset(): void
}

/** The browser's window. */
export interface Window extends Dom.Window {
  readonly location: Dom.Window["location"] & { reload(): void }
  readonly document: { readonly hidden: boolean }
}

export type Child = Element | string

interface Attributes {
  readonly [name: string]: string
}

declare const document: {
  getElementById(id: string): Element | null
  createElement(tag: string): Element
}

/** An element that the page must have. */
export const byId = (id: string): Element => {
  const found = document.getElementById(id)
  if (found === null) throw new Error(`the page has no "${id}"`)
  return found
}

export const make = (tag: string, attributes: Attributes, ...children: ReadonlyArray<Child>): Element => {
  const made = document.createElement(tag)
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value)
  made.append(...children)
  return made
}

export const patchChildren = (parent: Element, wanted: Element): void => {
  const present = [...parent.childNodes]
  for (const child of [...wanted.childNodes]) {
    const old = present.shift()
    if (old === undefined) parent.append(child)
    else if (!old.isEqualNode(child)) patch(old, child)
  }
  for (const old of present) old.remove()
}

export const patch = (old: Element, wanted: Element): void => {
  if (old.nodeName !== wanted.nodeName || old.nodeName === "#text") return old.replaceWith(wanted)
  for (const name of [...old.getAttributeNames(), ...wanted.getAttributeNames()]) {
    const value = wanted.getAttribute(name)
    if (value === null) old.removeAttribute(name)
    else old.setAttribute(name, value)
  }
  patchChildren(old, wanted)
}

/** Changes only what differs, so the focus and selected text stay. The children must have no listeners. */
export const show = (id: string, ...children: ReadonlyArray<Child>): void =>
  patchChildren(byId(id), make("div", {}, ...children))

/** Handles an event in place of the browser. */
export const on = (id: string, type: string, handle: () => unknown): void =>
  byId(id).addEventListener(type, (event) => {
    event.preventDefault()
    handle()
  })
