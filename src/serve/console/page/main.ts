/**
 * Keeps the page current, and asks for a token when a route wants one.
 *
 * @module
 */
import type { ClusterStatus } from "../../../services/http/status.ts"
import { type Answer, Api, needsToken } from "./Api.ts"
import { Browser } from "./Browser.ts"
import { byId, on, show, type Window } from "./dom.ts"
import { badge, showMembers } from "./members.ts"
import { showPartitions, withLoad } from "./partitions.ts"
import { Plots } from "./Plots.ts"
import { plain, timeOfDay } from "./text.ts"

export class ConsolePage {
  private latest: Required<Pick<ClusterStatus, "nodes" | "partitions">> & { readonly time: string } | undefined
  /** Resolves when the next token is entered. */
  private entered = Promise.withResolvers<void>()
  private readonly plots = new Plots()
  private readonly api: Api
  private readonly browser: Browser
  private readonly window: Window

  constructor(root: string, window: Window) {
    this.api = new Api(root)
    this.browser = new Browser(this.api, window)
    this.window = window
  }

  start(): void {
    on("sign-in", "submit", () => this.signIn())
    on("sign-out", "click", () => this.window.location.reload())
    this.poll(1000, () => this.refresh())
    this.poll(5000, () => this.browser.refresh())
  }

  /** Polling does not repeat a refused token, which the node would take for guessing. */
  private async poll(pauseMs: number, refresh: () => Promise<Answer<unknown>>): Promise<never> {
    while (true) {
      const { entered } = this
      const answer = await refresh()
      if (!needsToken(answer)) await new Promise<void>((resolve) => this.window.setTimeout(resolve, pauseMs))
      else if (entered === this.entered) await this.askForToken(!answer.isOk && answer.status === 403)
    }
  }

  private askForToken(isOfOperator: boolean): Promise<void> {
    const refusal = isOfOperator ? "That is not the operator's token." : "The node does not take that token."
    show("wanted", isOfOperator ? "Tables need the operator's token" : "This cluster needs a token")
    show("wrong", ...this.api.token === "" ? [] : [refusal])
    if (byId("sign-in").hidden) {
      byId("sign-in").hidden = false
      byId("token").focus()
    }
    return this.entered.promise
  }

  private signIn(): void {
    this.api.token = byId("token").value.trim()
    byId("token").value = ""
    byId("sign-in").hidden = true
    byId("sign-out").hidden = false
    this.entered.resolve()
    this.entered = Promise.withResolvers()
  }

  private async refresh(): Promise<Answer<ClusterStatus>> {
    const answer = await this.api.ask<ClusterStatus>("GET", "status", { timeoutMs: 4000 })
    byId("content").hidden = needsToken(answer)
    if (answer.isOk) this.showStatus(answer.value)
    else this.showOutage(answer.detail)
    // Rows need a leader, and the status must not wait for one.
    if (answer.isOk) void this.browser.follow()
    if (needsToken(answer)) show("pulse")
    return answer
  }

  private showStatus({ answeredBy, cluster, nodes, partition, partitions = [], protocol }: ClusterStatus): void {
    showPartitions(withLoad(this.latest?.partitions ?? partitions, partitions))
    show("members-title", partition === undefined ? "Members" : `Members of partition ${partition}`)
    this.latest = { nodes, partitions, time: timeOfDay() }
    show("cluster", plain(`cluster ${cluster} · ${protocol} · seen from ${answeredBy}`))
    show("pulse", badge("good", `as of ${this.latest.time}`))
    show("outage")
    showMembers(nodes, true)
    // The leader answers nearly all calls. Without its figures, a busy cluster would look idle.
    const isLeaderRead = nodes.some(({ node, status }) => status?.leader === node && status.traffic !== null)
    const own = isLeaderRead ? nodes.flatMap(({ status }) => status?.traffic ? [status.traffic] : []) : []
    this.plots.add(partitions.length > 1 ? partitions.flatMap(({ traffic }) => traffic) : own)
  }

  private showOutage(detail: string): void {
    const since = this.latest === undefined ? "" : ` since ${this.latest.time}`
    show("pulse", badge("bad", "no contact"))
    show("outage", plain(`No status${since}: ${detail}. This page keeps trying. Every other node has a console too.`))
    if (this.latest !== undefined) showMembers(this.latest.nodes, false)
    showPartitions([])
    this.plots.add([])
    this.browser.expire()
  }
}
