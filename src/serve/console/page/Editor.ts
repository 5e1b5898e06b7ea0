/**
 * The dialog that shows, adds, changes and deletes a row. Each change is conditional on the row that it has shown.
 *
 * @module
 */
import type { Schema } from "effect"
import type { Changed, Description, Found } from "../../../replicated/wire/rows.ts"
import { type Answer, type Api, pathOf } from "./Api.ts"
import { byId, on, show, type Window } from "./dom.ts"
import { excerptOf, fieldsOf } from "./grid.ts"
import { isRecord, jsonOf, parseExactly, plain } from "./text.ts"

/** A value to fill in, with the fields that a JSON Schema requires. */
export const blankOf = (
  schema: Schema.Json | undefined,
  definitions: Schema.Json | undefined,
  depth = 0,
): Schema.Json => {
  if (!isRecord(schema) || depth > 8) return null
  const blank = (part: Schema.Json | undefined) => blankOf(part, definitions, depth + 1)
  const { $ref, anyOf = schema["oneOf"], enum: values, prefixItems, properties, required, type } = schema
  if (typeof $ref === "string" && isRecord(definitions)) return blank(definitions[$ref.replace("#/$defs/", "")])
  if (Array.isArray(values)) return values[0]
  if (Array.isArray(anyOf)) return anyOf.some((one) => one.type === "null") ? null : blank(anyOf[0])
  if (Array.isArray(prefixItems)) return prefixItems.map(blank)
  if (Array.isArray(required) && isRecord(properties)) {
    return Object.fromEntries(required.map((name) => [name, blank(properties[name])]))
  }
  return { string: "", number: 0, integer: 0, boolean: false, array: [], object: {} }[`${type}`] ?? null
}

/** Says what has become of a row, and in which fields. */
export const fateOf = (read: Found, now: Found | undefined): string => {
  if (now === undefined) return "The row has been deleted since you read it."
  const [before, after] = [fieldsOf(read), fieldsOf(now)]
  const names = [...new Set([...before.keys(), ...after.keys()])]
    .filter((name) => JSON.stringify(before.get(name)) !== JSON.stringify(after.get(name)))
  return `The row has changed since you read it${names.length === 0 ? "" : ` (${names.join(", ")})`}.`
}

interface Edit {
  readonly table: Description
  /** The row that a change expects; `undefined` if it expects none. */
  found: Found | undefined
  readonly onChanged: (changed: Changed) => void
}

export class Editor {
  private edit: Edit | undefined
  /** The text with which the draft began, while the dialog is open. */
  private original: string | undefined
  private isBusy = false
  /** Whether Ctrl+Enter saves. After a conflict, a repeated key must not overwrite the other change. */
  private hasShortcut = false
  private readonly api: Api

  constructor(api: Api, window: Window) {
    this.api = api
    on("save", "click", () => this.act((edit) => this.save(edit)))
    on("delete", "click", () => this.offer("confirmation"))
    on("keep", "click", () => this.offer("actions"))
    on("confirm", "click", () => this.act((edit) => this.delete(edit)))
    on("adopt", "click", () => this.act((edit) => this.open(edit)))
    // The dialog stays until the outcome of a change is known.
    on("close", "click", () => this.act(() => this.close()))
    on("editor", "cancel", () => this.act(() => this.close()))
    // Browsers close a dialog at the second Escape, whatever the page says.
    on("editor", "close", () => this.isDirty && byId("editor").showModal())
    on("go-on", "click", () => this.offer("actions"))
    on("discard", "click", () => this.discard())
    window.addEventListener("beforeunload", (event) => this.isDirty && event.preventDefault())
    byId("draft").addEventListener("keydown", ({ ctrlKey, key, metaKey }) => {
      if (key === "Enter" && (ctrlKey || metaKey) && this.hasShortcut) this.act((edit) => this.save(edit))
    })
  }

  open(edit: Edit): void {
    const { found, table: { isProtected, name, schema } } = this.edit = edit
    const draft = byId("draft")
    show("edited", found === undefined ? "New row" : excerptOf(found.key))
    show("edited-table", plain(name), isProtected ? " · only its service may change it" : "")
    show("save", "Save")
    this.hasShortcut = !isProtected
    draft.value = jsonOf(found === undefined ? blankOf(schema, schema["$defs"]) : found.row)
    this.original = draft.value
    draft.readOnly = byId("save").hidden = isProtected
    byId("delete").hidden = isProtected || found === undefined
    byId("adopt").hidden = true
    this.compare("It is stored with further fields, which a change keeps:", found?.stored)
    this.complain(found?.problem && `The Schema refuses this row: ${found.problem}`)
    this.offer("actions")
    draft.setSelectionRange(0, 0)
    byId("editor").showModal()
    draft.focus()
  }

  private get isDirty(): boolean {
    return this.original !== undefined && this.original !== byId("draft").value
  }

  private close(): void {
    if (this.isDirty) this.offer("discarding")
    else this.discard()
  }

  private discard(): void {
    this.original = undefined
    byId("editor").close()
  }

  /** Runs one action at a time. */
  private async act(action: (edit: Edit) => void | Promise<void>): Promise<void> {
    if (this.edit === undefined || this.isBusy) return
    byId("editor").setAttribute("aria-busy", `${this.isBusy = true}`)
    await action(this.edit)
    byId("editor").setAttribute("aria-busy", `${this.isBusy = false}`)
  }

  private async save(edit: Edit): Promise<void> {
    let row: Schema.Json
    try {
      row = parseExactly(byId("draft").value)
    } catch (error) {
      return this.complain(`The JSON cannot be read: ${error instanceof Error ? error.message : error}`)
    }
    const body = { row, ifVersion: edit.found?.version ?? null }
    await this.settle(edit, await this.api.ask("PUT", pathOf(edit.table.name, "/row"), { body }))
  }

  private async delete(edit: Edit): Promise<void> {
    if (edit.found === undefined) return
    this.offer("actions")
    const query = { key: JSON.stringify(edit.found.key), ifVersion: edit.found.version }
    await this.settle(edit, await this.api.ask("DELETE", pathOf(edit.table.name, "/row"), { query }))
  }

  private async settle(edit: Edit, answer: Answer<Changed>): Promise<void> {
    // Browsers close a dialog at the second Escape, and another row may be open by now.
    if (edit !== this.edit) return
    if (answer.isOk) {
      this.discard()
      return edit.onChanged(answer.value)
    }
    byId("editor").showModal()
    if (answer.status === 412) return this.complain(`Your change was refused. ${await this.meetConflict(edit)}`)
    this.complain(
      [0, 500, 502, 504].includes(answer.status)
        ? `The change may have taken effect: ${answer.detail}. It is safe to try again.`
        : `Your change was refused: ${answer.detail}`,
    )
  }

  /** Shows the present row beside the draft, makes the next change expect it, and says what has happened. */
  private async meetConflict(edit: Edit): Promise<string> {
    if (edit.found === undefined) return "Another row has this key."
    const query = { key: JSON.stringify(edit.found.key) }
    const now = await this.api.ask<Found>("GET", pathOf(edit.table.name, "/row"), { query })
    if (!now.isOk && now.status !== 404) return `The row is no longer as you read it, and ${now.detail}`
    if (now.isOk && now.value.version === edit.found.version) {
      return "An edit cannot change the key. Add a row with the new key, and delete this one."
    }
    const read = edit.found
    this.hasShortcut = false
    edit.found = now.isOk ? now.value : undefined
    this.compare("The row is now:", edit.found?.row)
    byId("adopt").hidden = byId("delete").hidden = !now.isOk
    show("save", now.isOk ? "Overwrite" : "Add again")
    byId("draft").focus()
    return fateOf(read, edit.found)
  }

  private compare(caption: string, row: Schema.Json | undefined): void {
    byId("other").hidden = row === undefined
    show("other-caption", caption)
    show("other-row", row === undefined ? "" : jsonOf(row))
  }

  private complain(problem: string | undefined): void {
    show("refusal", ...problem === undefined ? [] : [plain(problem.replace(/\n\s*/g, " "))])
  }

  /** Shows one bar of buttons, and puts the focus on a harmless one. */
  private offer(bar: "actions" | "confirmation" | "discarding"): void {
    const harmless = { actions: "close", confirmation: "keep", discarding: "go-on" }
    for (const id of Object.keys(harmless)) byId(id).hidden = id !== bar
    byId(harmless[bar]).focus()
  }
}
