/**
 * Shows a state or a message by its fields, folds the large ones, and marks what has changed. A part of the page's script.
 *
 * @module
 */
import type { Schema } from "effect"
import { words } from "../words.ts"
import type { Document, Element } from "./dom.ts"
import { clip, element } from "./elements.ts"
import { type Field, fieldsIn, isBrief, isChanged, keepsShape, partsOf } from "./fields.ts"

/** Draws outlines, and remembers from step to step which folds the reader has opened or closed. */
export class Outliner {
  readonly page: Document
  /** By the path of each fold. */
  private readonly isOpen = new Map<string, boolean>()

  constructor(page: Document) {
    this.page = page
  }

  /** The outline of a state. No other outline on the page may have its name. */
  state(field: Field): Element {
    const fields = partsOf(field.is)?.title === "" ? fieldsIn(field) : [{ ...field, name: "" }]
    return element(this.page, "div", "outline", ...fields.map((one) => this.field(one, [field.name])))
  }

  /** The outline of a message, without its tag. Short fields stand side by side. */
  message(name: string, message: Schema.Json): Element {
    const fields = fieldsIn({ name, is: message, was: message })
    return element(this.page, "div", "outline message", ...fields.flatMap((one) => [" ", this.field(one, [name])]))
  }

  /** Runs a function that replaces outlines, and keeps the keyboard on the same fold. */
  keepingFocus(redraw: () => void): void {
    const id = this.page.activeElement?.getAttribute("id")
    redraw()
    if (id?.startsWith("fold:")) this.page.getElementById(id)?.focus({ preventScroll: true })
  }

  private field(field: Field, outer: ReadonlyArray<string>): Element {
    const { page } = this
    const [path, isNew] = [[...outer, field.name], isChanged(field)]
    const name = element(page, "span", "name", field.name)
    const line = (tag: string, mark: string, value: ReadonlyArray<Element | string>) =>
      element(page, tag, isNew ? `field ${mark}` : "field", name, " ", element(page, "span", "value", ...value))
    const [parts, fields] = [partsOf(field.is), fieldsIn(field)]
    const isSmall = isBrief(field.is) && (isBrief(field.was) || !keepsShape(field))
    if (parts === undefined || fields.length === 0 || isSmall) {
      return line("div", "new", isNew ? this.change(field, this.text(field.is)) : [this.text(field.is)])
    }
    const first = [...parts.byName].slice(0, 30).map(([name, part]) => `${name} ${this.text(part)}`)
    const preview = element(page, "span", "preview", parts.isRecord ? ` {${clip(first.join(", "), 120)}}` : "")
    const summary = keepsShape(field)
      ? line("summary", "around", [parts.title, preview])
      : line("summary", "new", [...this.change(field, parts.title), preview])
    const fitsPreview = parts.isRecord && first.join().length < 50 && fields.every(({ is }) => isBrief(is))
    const opens = isNew ? path.length <= 8 : path.length <= 2 && !fitsPreview
    return this.fold(path, opens, summary, () => this.fields(fields, path, parts.isRecord ? 24 : 8))
  }

  /** Of many fields, it shows the last ones and the last that have changed. The others wait in a fold above them. */
  private fields(all: ReadonlyArray<Field>, path: ReadonlyArray<string>, count: number): ReadonlyArray<Element> {
    const chosen = new Set([...all.slice(-count), ...all.filter(isChanged).slice(-count)])
    const shown = all.filter((one) => chosen.has(one)).map((one) => this.field(one, path))
    const others = all.filter((one) => !chosen.has(one))
    if (others.length === 0) return shown
    const name = element(this.page, "span", "name", `${others.length} more`)
    const summary = element(this.page, "summary", others.some(isChanged) ? "field around" : "field", name)
    return [
      this.fold([...path, `over ${count}`], false, summary, () => this.fields(others, path, 10 * count)),
      ...shown,
    ]
  }

  /** The fold's content is made only when it opens. */
  private fold(
    path: ReadonlyArray<string>,
    opens: boolean,
    summary: Element,
    content: () => ReadonlyArray<Element>,
  ): Element {
    const id = `fold:${encodeURIComponent(JSON.stringify(path))}`
    const body = element(this.page, "div", "within")
    const fold = element(this.page, "details", "", summary, body)
    summary.setAttribute("id", id)
    summary.addEventListener("click", () => {
      const willOpen = fold.getAttribute("open") === null
      this.isOpen.set(id, willOpen)
      if (willOpen) body.replaceChildren(...content())
    })
    if (this.isOpen.get(id) ?? opens) {
      fold.setAttribute("open", "")
      body.append(...content())
    }
    return fold
  }

  /** The old value and the new one, so that colour is not the only sign of a change. */
  private change({ was }: Field, text: string): ReadonlyArray<Element | string> {
    const now = element(this.page, "ins", "", text)
    if (was === undefined) return [element(this.page, "small", "", "new"), " ", now]
    return [element(this.page, "del", "", this.text(was)), " → ", now]
  }

  /** A value on one line. A large one has only its title, if it has one. */
  private text(json: Schema.Json | undefined): string {
    if (json === undefined) return "gone"
    return isBrief(json) ? clip(words(json), 400) : partsOf(json)?.title || clip(words(json), 80)
  }
}
