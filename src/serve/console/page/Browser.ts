/**
 * Lists the tables, and pages through the one that the URL's fragment names.
 *
 * @module
 */
import type { DataVersion, Description, Found, Page, Rest, TableInfo, Tables } from "../../../replicated/wire/rows.ts"
import { type Answer, type Api, pathOf, type Query } from "./Api.ts"
import { byId, type Element, make, on, show, type Window } from "./dom.ts"
import { Editor } from "./Editor.ts"
import { excerptOf, gridOf } from "./grid.ts"
import { amount, jsonOf, plain, sizeInWords, timeOfDay, whole } from "./text.ts"

export const fragmentOf = (kind: "table" | "state", name: string): string => `#${new URLSearchParams({ [kind]: name })}`

/** The selection that the search form describes. */
export const searched = (): Query => {
  const [index, key] = [byId("index").value, byId("key").value]
  return {
    ...index !== "" && { index },
    ...key !== "" && { [byId("relation").value]: key },
    ...byId("reverse").checked && { reverse: "true" },
  }
}

export class Browser {
  private listed: Tables = { tables: [], services: [] }
  private isCurrent = false
  private table: Description | undefined
  private selection: Query = {}
  /** The cursors that have led to this page, and the one that leads on. */
  private cursors: ReadonlyArray<string> = []
  private next: string | undefined
  /** Counts reads, so that a slow answer cannot replace a later one. */
  private reads = 0
  private isReading = false
  /** Ends the wait for changes, while there is one. */
  private watching: AbortController | undefined
  /** The rows on display. */
  private rows: ReadonlyArray<Found> | undefined
  private readonly api: Api
  private readonly window: Window
  private readonly editor: Editor

  constructor(api: Api, window: Window) {
    this.api = api
    this.window = window
    this.editor = new Editor(api, window)
    window.addEventListener("hashchange", () => this.choose())
    // A browser opens only six connections to a node, so a hidden tab must not hold one.
    window.addEventListener("visibilitychange", () => this.watching?.abort())
    on("search", "submit", () => this.search())
    on("reverse", "change", () => this.search())
    on("next", "click", () => this.next === undefined || this.turnTo([...this.cursors, this.next]))
    on("previous", "click", () => this.cursors.length === 0 || this.turnTo(this.cursors.slice(0, -1)))
    on("add", "click", () => this.edit(undefined))
  }

  /** Reads the list of tables. */
  async refresh(): Promise<Answer<Tables>> {
    const answer = await this.api.ask<Tables>("GET", "tables")
    this.isCurrent = answer.isOk
    if (answer.isOk) this.listed = answer.value
    const problems = answer.isOk
      ? answer.value.services.flatMap(({ name, problem }) => problem === undefined ? [] : [`${name}: ${problem}`])
      : [`The tables cannot be read: ${answer.status === 403 ? "they need the operator's token" : answer.detail}`]
    show("obstacles", ...problems.map((text) => make("p", { class: "note wary" }, plain(text))))
    this.showList()
    if (answer.isOk && byId("data").hidden) {
      this.begin(answer.value)
      await this.choose()
    }
    return answer
  }

  /** Repeats a read that has failed, and resumes a wait for changes that has ended. */
  async follow(): Promise<void> {
    if (!this.isCurrent || this.window.document.hidden) return
    if (this.watching?.signal.aborted !== false || byId("failure").textContent !== "") await this.readAgain()
    void this.watch()
  }

  /** Removes the sizes of the tables until they have been read again. */
  expire(): void {
    this.isCurrent = false
    this.showList()
  }

  /** The service whose state the URL names. */
  private get state(): string | null {
    return new URLSearchParams(this.window.location.hash.slice(1)).get("state")
  }

  /** Reads what is on display again, unless the reader has asked for something else. Returns whether it is new. */
  private async readAgain(): Promise<boolean> {
    if (this.isReading) return false
    if (this.table !== undefined) return await this.turnTo(this.cursors, "quietly") !== undefined
    if (this.state !== null) return this.openState(this.state, "quietly")
    if (byId("failure").textContent !== "") await this.choose()
    return false
  }

  /** Reads again after each change of the chosen service, at most ten times per second, until a request fails. */
  private async watch(): Promise<void> {
    const service = this.table?.service ?? this.state
    if (service === null || this.watching?.signal.aborted === false || this.window.document.hidden) return
    const watching = this.watching = new AbortController()
    for (let shown = -1; byId("failure").textContent === "";) {
      const options = { ...shown >= 0 && { query: { after: `${shown}` } }, timeoutMs: 35_000, until: watching.signal }
      const answer = await this.api.ask<DataVersion>("GET", pathOf(service, "/version"), options)
      if (!answer.isOk) break
      if (answer.value.version > shown && await this.readAgain()) shown = answer.value.version
      await new Promise<void>((resolve) => this.window.setTimeout(resolve, 100))
    }
    watching.abort()
  }

  /** Picks a table to start with, unless the URL names one. */
  private begin({ tables }: Tables): void {
    const first = tables.find(({ isProtected }) => !isProtected) ?? tables.find(({ rows }) => rows > 0)
    if (this.window.location.hash === "" && first !== undefined) {
      this.window.history.replaceState(null, "", fragmentOf("table", first.name))
    }
    if (tables.every(({ isProtected }) => isProtected)) byId("read-only").setAttribute("open", "")
    byId("data").hidden = false
  }

  private showList(): void {
    const { isCurrent, listed: { services, tables }, window: { location: { hash: fragment } } } = this
    const link = (href: string, name: string, note: string): Element =>
      make("a", { href, "aria-current": `${href === fragment}` }, plain(name), make("small", {}, note))
    const toTable = ({ name, rows }: TableInfo) => link(fragmentOf("table", name), name, isCurrent ? whole(rows) : "–")
    show("tables", ...tables.filter(({ isProtected }) => !isProtected).map(toTable))
    show("protected", ...tables.filter(({ isProtected }) => isProtected).map(toTable))
    show("states", ...services.map(({ name }) => link(fragmentOf("state", name), name, "")))
    const chosen = tables.find(({ name }) => isCurrent && fragmentOf("table", name) === fragment)
    show("size", chosen === undefined ? "" : `${amount(chosen.rows, "row")}, about ${sizeInWords(chosen.bytes)}`)
  }

  private async choose(): Promise<void> {
    const named = new URLSearchParams(this.window.location.hash.slice(1))
    const [table, service] = [named.get("table"), named.get("state")]
    this.table = undefined
    this.watching?.abort()
    for (const id of ["search", "add", "page", "state"]) byId(id).hidden = true
    show("chosen", plain(table ?? service ?? "Choose a table", 120))
    this.showList()
    if (table !== null) await this.openTable(table)
    else if (service !== null) await this.openState(service)
    void this.watch()
  }

  private async openState(service: string, how?: "quietly"): Promise<boolean> {
    const rest = await this.read<Rest>(pathOf(service, "/state"), how)
    if (rest === undefined) return false
    show("state", jsonOf(rest.state))
    byId("state").hidden = false
    return true
  }

  private async openTable(name: string): Promise<void> {
    const table = await this.read<Description>(pathOf(name))
    if (table === undefined) return
    this.table = table
    const indexes = table.indexes.map(({ name }) => make("option", { value: name }, plain(`Index ${name}`)))
    show("index", make("option", { value: "" }, "Key"), ...indexes)
    byId("search").reset()
    byId("search").hidden = false
    byId("add").hidden = table.isProtected
    await this.search()
  }

  private async search(): Promise<void> {
    this.selection = searched()
    await this.turnTo([])
  }

  private async turnTo(cursors: ReadonlyArray<string>, how?: "quietly"): Promise<Page | undefined> {
    if (this.table === undefined) return undefined
    const after = cursors.at(-1)
    const query = { ...this.selection, limit: "25", ...after !== undefined && { after } }
    const page = await this.read<Page>(pathOf(this.table.name, "/rows"), how, query)
    // A click is lost if its button is replaced between press and release.
    if (page === undefined || (how === "quietly" && byId("rows").matches(":active"))) return undefined
    this.cursors = cursors
    this.next = page.next
    if (JSON.stringify(page.rows) !== JSON.stringify(this.rows)) this.showRows(page.rows)
    show("position", `Page ${cursors.length + 1} · ${amount(page.rows.length, "row")}`)
    // A button that became disabled would lose the focus.
    byId("previous").setAttribute("aria-disabled", `${cursors.length === 0}`)
    byId("next").setAttribute("aria-disabled", `${page.next === undefined}`)
    byId("page").hidden = false
    return page
  }

  /** The focus stays with its row, if that is still there. */
  private showRows(rows: ReadonlyArray<Found>): void {
    const focused = JSON.stringify(this.rows?.find((_, at) => byId(`row-${at}`).matches(":focus"))?.key)
    const grid = gridOf(this.rows = rows, (found, at) => this.edit(found, at))
    byId("rows").replaceChildren(...rows.length > 0 ? grid : [make("caption", {}, "No rows")])
    const at = rows.findIndex(({ key }) => JSON.stringify(key) === focused)
    if (at >= 0) byId(`row-${at}`).focus()
  }

  /** Returns `undefined` if the read has failed, or if a later one has begun. */
  private async read<A>(path: string, how?: "quietly", query?: Query): Promise<A | undefined> {
    const turn = ++this.reads
    if (how === undefined) show("outcome")
    if (how === undefined) show("read", "reading…")
    this.isReading = true
    const answer = await this.api.ask<A>("GET", path, query && { query })
    if (turn !== this.reads) return undefined
    this.isReading = false
    show("read", answer.isOk ? `read at ${timeOfDay()}` : "")
    show("failure", ...answer.isOk ? [] : [plain(`Nothing was read: ${answer.detail}`)])
    if (answer.isOk) return answer.value
    byId("page").hidden = true
    return undefined
  }

  private edit(found: Found | undefined, at?: number): void {
    if (this.table === undefined) return
    this.editor.open({
      table: this.table,
      found,
      onChanged: async ({ key, outcome }) => {
        const page = await this.turnTo(this.cursors)
        show("outcome", "The row ", excerptOf(key), ` was ${outcome}.`)
        // The button that had the focus is gone with the old rows.
        if (at !== undefined && page !== undefined) byId(at < page.rows.length ? `row-${at}` : "key").focus()
        await this.refresh()
      },
    })
  }
}
