/**
 * Finds and makes elements. A text is never parsed as HTML. A part of the page's script.
 *
 * @module
 */
import type { Document, Element } from "./dom.ts"

export const byId = (page: Document, id: string): Element => {
  const found = page.getElementById(id)
  if (found === null) throw new Error(`the page has no "${id}"`)
  return found
}

/** Creates an element with a class and children. */
export const element = (
  page: Document,
  tag: string,
  className: string,
  ...children: ReadonlyArray<Element | string>
): Element => {
  const made = page.createElement(tag)
  made.className = className
  made.append(...children)
  return made
}

/** Cuts a long text. */
export const clip = (text: string, maxLength: number): string =>
  text.length <= maxLength ? text : `${text.slice(0, maxLength)}…`
