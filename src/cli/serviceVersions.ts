/**
 * Shows which nodes run which version of each service.
 *
 * @module
 */
import { Array } from "effect"
import type { Status } from "../replicated/wire/messages.ts"

/** The rows of a table, with its head. Nodes that are too old to name their services share the last one. */
export const rowsOfVersions = (
  nodes: ReadonlyArray<Pick<Status, "node" | "services">>,
): ReadonlyArray<ReadonlyArray<string>> => {
  const names = Array.dedupe(nodes.flatMap(({ services = [] }) => services.map(({ name }) => name))).sort()
  const rows = names.flatMap((service) => {
    const running = nodes.flatMap(({ node, services }) =>
      services === undefined
        ? []
        : [{ node, version: services.find(({ name }) => name === service)?.version ?? "not installed" }]
    )
    return Array.dedupe(running.map(({ version }) => version)).map((version) => [
      service,
      version,
      running.flatMap((one) => one.version === version ? [one.node] : []).join(", "),
    ])
  })
  const older = nodes.flatMap(({ node, services }) => services === undefined ? [node] : [])
  const unknown = older.length === 0 ? [] : [["(all)", "unknown", older.join(", ")]]
  return rows.length === 0 ? [] : [["service", "version", "nodes"], ...rows, ...unknown]
}

/** The rows of a table of migrations and index builds, with its head. Each is shown as far as any node has seen it come. */
export const rowsOfProgress = (
  nodes: ReadonlyArray<Pick<Status, "progress">>,
): ReadonlyArray<ReadonlyArray<string>> => {
  const all = nodes.flatMap(({ progress = [] }) => progress).toSorted((a, b) => b.done - a.done)
  const rows = Array.dedupeWith(all, (a, b) => a.service === b.service && a.table === b.table && a.work === b.work)
    .map(({ done, rows, service, table, work }) => [service, table, work, `${done} of ${rows}`])
  return rows.length === 0 ? [] : [["service", "table", "under way", "rows done"], ...rows]
}

/** A warning for each service that the nodes run in different versions, given the rows of their table. */
export const warningsOfVersions = ([_head, ...rows]: ReadonlyArray<ReadonlyArray<string>>): ReadonlyArray<string> => {
  const names = rows.map(([service]) => service)
  return Array.dedupe(names.filter((name, at) => names.indexOf(name) < at)).map((name) =>
    `The nodes run different versions of service "${name}". Calls get the leader's version until you finish the deploy.`
  )
}
